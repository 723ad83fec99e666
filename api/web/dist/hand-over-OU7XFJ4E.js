/* Built from api/web/src. The licences of the libraries in it are in licences.txt. */
import{a as o,b as r}from"./chunk-FSTZCVEX.js";import"./chunk-BYDFYW24.js";import"./chunk-RBEB6WYT.js";export{r as arrive,o as moveTo};

/* Built from api/web/src. The licences of the libraries in it are in licences.txt. */
import{a as o,b as r}from"./chunk-VJ6LHRSL.js";import"./chunk-NFHRE4LJ.js";import"./chunk-FVIONXKL.js";import"./chunk-RBEB6WYT.js";export{r as Confirm,o as confirmed};

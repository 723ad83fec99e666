/* Built from api/web/src. The licences of the libraries in it are in licences.txt. */
import{a as o,b as r}from"./chunk-QDBZKSE4.js";import"./chunk-MNXLHNQB.js";import"./chunk-CUTZMVKO.js";import"./chunk-RBEB6WYT.js";export{r as Confirm,o as confirmed};

/* Built from api/web/src. The licences of the libraries in it are in licences.txt. */
import{b as o,c as r}from"./chunk-GTOWPVND.js";import"./chunk-67IXRQQ4.js";import"./chunk-UHUQRHN4.js";import"./chunk-PGRPCFUT.js";import"./chunk-FH7WHNR2.js";import"./chunk-RBEB6WYT.js";export{r as Help,o as Settings};

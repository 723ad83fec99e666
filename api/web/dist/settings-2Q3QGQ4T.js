/* Built from api/web/src. The licences of the libraries in it are in licences.txt. */
import{b as o,c as r}from"./chunk-VBOW22J3.js";import"./chunk-IC425CBJ.js";import"./chunk-RIERLYH4.js";import"./chunk-LDSB5LDY.js";import"./chunk-DSMJUU4P.js";import"./chunk-RBEB6WYT.js";export{r as Help,o as Settings};

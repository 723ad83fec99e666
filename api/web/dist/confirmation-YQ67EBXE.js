/* Built from api/web/src. The licences of the libraries in it are in licences.txt. */
import{a as o,b as r}from"./chunk-MUAZDDUE.js";import"./chunk-MLMR2FQ5.js";import"./chunk-DSMJUU4P.js";import"./chunk-RBEB6WYT.js";export{r as Confirm,o as confirmed};

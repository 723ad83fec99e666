/* Built from api/web/src. The licences of the libraries in it are in licences.txt. */
import{b as o,c as r}from"./chunk-ZBVQBZN6.js";import"./chunk-KRJX2WXV.js";import"./chunk-ZROJBKSX.js";import"./chunk-62GIPS4K.js";import"./chunk-FVIONXKL.js";import"./chunk-RBEB6WYT.js";export{r as Help,o as Settings};

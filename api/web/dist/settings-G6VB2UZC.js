/* Built from api/web/src. The licences of the libraries in it are in licences.txt. */
import{b as o,c as r}from"./chunk-DC5XCUC6.js";import"./chunk-CFRJCACO.js";import"./chunk-3M5QHL3D.js";import"./chunk-O4VPYHJE.js";import"./chunk-LMDFFCOT.js";import"./chunk-RBEB6WYT.js";export{r as Help,o as Settings};

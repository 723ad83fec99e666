/* Built from api/web/src. The licences of the libraries in it are in licences.txt. */
import{a as o,b as r}from"./chunk-E2K3GT6S.js";import"./chunk-L7XM6A2C.js";import"./chunk-BYDFYW24.js";import"./chunk-RBEB6WYT.js";export{r as Confirm,o as confirmed};

/* Built from api/web/src. The licences of the libraries in it are in licences.txt. */
import{a as o,b as r}from"./chunk-M57DVTI7.js";import"./chunk-R7G7DMZX.js";import"./chunk-2NKAETDX.js";import"./chunk-RBEB6WYT.js";export{r as Confirm,o as confirmed};

/* Built from api/web/src. The licences of the libraries in it are in licences.txt. */
import{a as o,b as r}from"./chunk-6QO2JX4F.js";import"./chunk-6HIGYIWB.js";import"./chunk-LMDFFCOT.js";import"./chunk-RBEB6WYT.js";export{r as Confirm,o as confirmed};

/* Built from api/web/src. The licences of the libraries in it are in licences.txt. */
import{a as o,b as r}from"./chunk-7RIX37CE.js";import"./chunk-VCKDBAFB.js";import"./chunk-6TYOGJQT.js";import"./chunk-RBEB6WYT.js";export{r as Confirm,o as confirmed};

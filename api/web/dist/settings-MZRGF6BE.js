/* Built from api/web/src. The licences of the libraries in it are in licences.txt. */
import{b as o,c as r}from"./chunk-RNFWY3FK.js";import"./chunk-RKEV7FSE.js";import"./chunk-WBB2A4MP.js";import"./chunk-SUY7PFQ2.js";import"./chunk-6XPB5BLV.js";import"./chunk-RBEB6WYT.js";export{r as Help,o as Settings};

/* Built from api/web/src. The licences of the libraries in it are in licences.txt. */
import{b as o,c as r}from"./chunk-TDP55WV6.js";import"./chunk-OXBNFX2C.js";import"./chunk-GDAAAHYA.js";import"./chunk-VKCMUSQL.js";import"./chunk-CUTZMVKO.js";import"./chunk-RBEB6WYT.js";export{r as Help,o as Settings};

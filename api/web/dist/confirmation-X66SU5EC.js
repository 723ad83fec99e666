/* Built from api/web/src. The licences of the libraries in it are in licences.txt. */
import{a as o,b as r}from"./chunk-SNDJJGVC.js";import"./chunk-OQAYN3FA.js";import"./chunk-FH7WHNR2.js";import"./chunk-RBEB6WYT.js";export{r as Confirm,o as confirmed};

/* Built from api/web/src. The licences of the libraries in it are in licences.txt. */
import{b as o,c as r}from"./chunk-NXTOMAY6.js";import"./chunk-7L25N46P.js";import"./chunk-ZIAD444I.js";import"./chunk-OKB44TOJ.js";import"./chunk-2NKAETDX.js";import"./chunk-RBEB6WYT.js";export{r as Help,o as Settings};

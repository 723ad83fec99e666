/* Built from api/web/src. The licences of the libraries in it are in licences.txt. */
import{b as o,c as r}from"./chunk-OLUBTPOQ.js";import"./chunk-LYGIV5HI.js";import"./chunk-NTLCGSO3.js";import"./chunk-RR4ZDU5M.js";import"./chunk-7SL7UWTD.js";import"./chunk-RBEB6WYT.js";export{r as Help,o as Settings};

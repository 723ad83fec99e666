/* Built from api/web/src. The licences of the libraries in it are in licences.txt. */
import{a as o,b as r}from"./chunk-HUHPMMAD.js";import"./chunk-F5B6D2NU.js";import"./chunk-KSWGISYB.js";import"./chunk-RBEB6WYT.js";export{r as Confirm,o as confirmed};

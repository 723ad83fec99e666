/* Built from api/web/src. The licences of the libraries in it are in licences.txt. */
import{a as o,b as r}from"./chunk-VYYEH5ZN.js";import"./chunk-WKQUZRNY.js";import"./chunk-7SL7UWTD.js";import"./chunk-RBEB6WYT.js";export{r as Confirm,o as confirmed};

/* Built from api/web/src. The licences of the libraries in it are in licences.txt. */
import{a as o,b as r}from"./chunk-KUVMWFFC.js";import"./chunk-M7SEAZUL.js";import"./chunk-ALT6ZPRC.js";import"./chunk-RBEB6WYT.js";export{r as Confirm,o as confirmed};

/* Built from api/web/src. The licences of the libraries in it are in licences.txt. */
import{b as o,c as r}from"./chunk-4HSFYOFK.js";import"./chunk-WHXQ5PEE.js";import"./chunk-XAV677KK.js";import"./chunk-5UZOMA4J.js";import"./chunk-ALT6ZPRC.js";import"./chunk-RBEB6WYT.js";export{r as Help,o as Settings};

/* Built from api/web/src. The licences of the libraries in it are in licences.txt. */
import{b as o,c as r}from"./chunk-B2WMYT3H.js";import"./chunk-C2XO5LI6.js";import"./chunk-XDZ3SZMG.js";import"./chunk-7E7PIF2Y.js";import"./chunk-KSWGISYB.js";import"./chunk-RBEB6WYT.js";export{r as Help,o as Settings};

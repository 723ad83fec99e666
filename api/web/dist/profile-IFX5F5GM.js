/* Built from api/web/src. The licences of the libraries in it are in licences.txt. */
import{a as o,b as r}from"./chunk-7E7PIF2Y.js";import"./chunk-KSWGISYB.js";import"./chunk-RBEB6WYT.js";export{o as Profile,r as StatusButton};

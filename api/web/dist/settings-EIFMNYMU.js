/* Built from api/web/src. The licences of the libraries in it are in licences.txt. */
import{b as o,c as r}from"./chunk-23HMIKMK.js";import"./chunk-B2LWSP25.js";import"./chunk-X3I77SC4.js";import"./chunk-QNZWUTRM.js";import"./chunk-6TYOGJQT.js";import"./chunk-RBEB6WYT.js";export{r as Help,o as Settings};

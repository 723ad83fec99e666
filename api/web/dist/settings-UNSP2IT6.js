/* Built from api/web/src. The licences of the libraries in it are in licences.txt. */
import{b as o,c as r}from"./chunk-QOIVEQNX.js";import"./chunk-FCKX5UQ3.js";import"./chunk-POG3TSJX.js";import"./chunk-N5QWHA5M.js";import"./chunk-BYDFYW24.js";import"./chunk-RBEB6WYT.js";export{r as Help,o as Settings};

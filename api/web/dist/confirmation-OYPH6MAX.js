/* Built from api/web/src. The licences of the libraries in it are in licences.txt. */
import{a as o,b as r}from"./chunk-X5BWAS2D.js";import"./chunk-R5POR26M.js";import"./chunk-6XPB5BLV.js";import"./chunk-RBEB6WYT.js";export{r as Confirm,o as confirmed};

/* Built from api/web/src. The licences of the libraries in it are in licences.txt. */
import{a as o,b as r}from"./chunk-RR4ZDU5M.js";import"./chunk-7SL7UWTD.js";import"./chunk-RBEB6WYT.js";export{o as Profile,r as StatusButton};

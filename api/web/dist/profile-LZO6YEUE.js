/* Built from api/web/src. The licences of the libraries in it are in licences.txt. */
import{a as o,b as r}from"./chunk-SUY7PFQ2.js";import"./chunk-6XPB5BLV.js";import"./chunk-RBEB6WYT.js";export{o as Profile,r as StatusButton};

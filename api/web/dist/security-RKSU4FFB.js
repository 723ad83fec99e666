/* Built from api/web/src. The licences of the libraries in it are in licences.txt. */
import{b as o}from"./chunk-GBS5LZWA.js";import"./chunk-L7XM6A2C.js";import"./chunk-BYDFYW24.js";import"./chunk-RBEB6WYT.js";export{o as Security};

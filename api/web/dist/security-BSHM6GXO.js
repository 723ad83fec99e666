/* Built from api/web/src. The licences of the libraries in it are in licences.txt. */
import{b as o}from"./chunk-5MNBTMYD.js";import"./chunk-6HIGYIWB.js";import"./chunk-LMDFFCOT.js";import"./chunk-RBEB6WYT.js";export{o as Security};

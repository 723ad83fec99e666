/* Built from api/web/src. The licences of the libraries in it are in licences.txt. */
import{b as o}from"./chunk-ZVZZCSA2.js";import"./chunk-WKQUZRNY.js";import"./chunk-7SL7UWTD.js";import"./chunk-RBEB6WYT.js";export{o as Security};

/* Built from api/web/src. The licences of the libraries in it are in licences.txt. */
import{b as o}from"./chunk-U6A7GVED.js";import"./chunk-F5B6D2NU.js";import"./chunk-KSWGISYB.js";import"./chunk-RBEB6WYT.js";export{o as Security};

/* Built from api/web/src. The licences of the libraries in it are in licences.txt. */
import{b as o}from"./chunk-LISAVXGN.js";import"./chunk-R5POR26M.js";import"./chunk-6XPB5BLV.js";import"./chunk-RBEB6WYT.js";export{o as Security};

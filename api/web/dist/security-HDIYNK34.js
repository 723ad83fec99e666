/* Built from api/web/src. The licences of the libraries in it are in licences.txt. */
import{b as o}from"./chunk-AS66ZMLV.js";import"./chunk-MLMR2FQ5.js";import"./chunk-DSMJUU4P.js";import"./chunk-RBEB6WYT.js";export{o as Security};

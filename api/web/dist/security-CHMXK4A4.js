/* Built from api/web/src. The licences of the libraries in it are in licences.txt. */
import{b as o}from"./chunk-CWRI25X4.js";import"./chunk-NFHRE4LJ.js";import"./chunk-FVIONXKL.js";import"./chunk-RBEB6WYT.js";export{o as Security};

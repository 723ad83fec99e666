/* Built from api/web/src. The licences of the libraries in it are in licences.txt. */
import{b as o}from"./chunk-WRATACMW.js";import"./chunk-OQAYN3FA.js";import"./chunk-FH7WHNR2.js";import"./chunk-RBEB6WYT.js";export{o as Security};

/* Built from api/web/src. The licences of the libraries in it are in licences.txt. */
import{b as o}from"./chunk-LSKYI4QN.js";import"./chunk-R7G7DMZX.js";import"./chunk-2NKAETDX.js";import"./chunk-RBEB6WYT.js";export{o as Security};

/* Built from api/web/src. The licences of the libraries in it are in licences.txt. */
import{b as o}from"./chunk-NUNJ67I7.js";import"./chunk-VCKDBAFB.js";import"./chunk-6TYOGJQT.js";import"./chunk-RBEB6WYT.js";export{o as Security};

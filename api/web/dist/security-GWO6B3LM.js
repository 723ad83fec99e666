/* Built from api/web/src. The licences of the libraries in it are in licences.txt. */
import{b as o}from"./chunk-XCD26UFW.js";import"./chunk-M7SEAZUL.js";import"./chunk-ALT6ZPRC.js";import"./chunk-RBEB6WYT.js";export{o as Security};

/* Built from api/web/src. The licences of the libraries in it are in licences.txt. */
import{b as o}from"./chunk-5DJQIAW6.js";import"./chunk-SY76UKSA.js";import"./chunk-HMJVCMW7.js";import"./chunk-DSMJUU4P.js";import"./chunk-RBEB6WYT.js";export{o as EmojiManager};

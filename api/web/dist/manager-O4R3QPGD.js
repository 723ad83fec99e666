/* Built from api/web/src. The licences of the libraries in it are in licences.txt. */
import{b as o}from"./chunk-ML7ZMRS3.js";import"./chunk-SY76UKSA.js";import"./chunk-S4O3WOWT.js";import"./chunk-BYDFYW24.js";import"./chunk-RBEB6WYT.js";export{o as EmojiManager};

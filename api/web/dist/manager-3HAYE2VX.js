/* Built from api/web/src. The licences of the libraries in it are in licences.txt. */
import{b as o}from"./chunk-SIJQKZXA.js";import"./chunk-SY76UKSA.js";import"./chunk-2J3MEA2G.js";import"./chunk-FVIONXKL.js";import"./chunk-RBEB6WYT.js";export{o as EmojiManager};

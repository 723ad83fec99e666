/* Built from api/web/src. The licences of the libraries in it are in licences.txt. */
import{b as o}from"./chunk-NJ3X4T5N.js";import"./chunk-SY76UKSA.js";import"./chunk-GL6G2WYC.js";import"./chunk-FH7WHNR2.js";import"./chunk-RBEB6WYT.js";export{o as EmojiManager};

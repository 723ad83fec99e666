/* Built from api/web/src. The licences of the libraries in it are in licences.txt. */
import{b as o}from"./chunk-HTXGFLK7.js";import"./chunk-SY76UKSA.js";import"./chunk-SG4IWZ7K.js";import"./chunk-LMDFFCOT.js";import"./chunk-RBEB6WYT.js";export{o as EmojiManager};

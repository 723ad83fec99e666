/* Built from api/web/src. The licences of the libraries in it are in licences.txt. */
import{b as o}from"./chunk-GOGLWXNR.js";import"./chunk-SY76UKSA.js";import"./chunk-E7MVSDFB.js";import"./chunk-CUTZMVKO.js";import"./chunk-RBEB6WYT.js";export{o as EmojiManager};

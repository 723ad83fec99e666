/* Built from api/web/src. The licences of the libraries in it are in licences.txt. */
import{b as o}from"./chunk-YR4FDJUA.js";import"./chunk-SY76UKSA.js";import"./chunk-MJA3CI2X.js";import"./chunk-6XPB5BLV.js";import"./chunk-RBEB6WYT.js";export{o as EmojiManager};

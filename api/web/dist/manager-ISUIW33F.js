/* Built from api/web/src. The licences of the libraries in it are in licences.txt. */
import{b as o}from"./chunk-CFTAWDJ3.js";import"./chunk-SY76UKSA.js";import"./chunk-2BSW6SRP.js";import"./chunk-7SL7UWTD.js";import"./chunk-RBEB6WYT.js";export{o as EmojiManager};

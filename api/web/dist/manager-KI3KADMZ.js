/* Built from api/web/src. The licences of the libraries in it are in licences.txt. */
import{b as o}from"./chunk-CWUDAY2E.js";import"./chunk-SY76UKSA.js";import"./chunk-5BVBGCWC.js";import"./chunk-KSWGISYB.js";import"./chunk-RBEB6WYT.js";export{o as EmojiManager};

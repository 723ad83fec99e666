/* Built from api/web/src. The licences of the libraries in it are in licences.txt. */
import{b as o}from"./chunk-GTQFPSGX.js";import"./chunk-SY76UKSA.js";import"./chunk-CHSZFQN6.js";import"./chunk-6TYOGJQT.js";import"./chunk-RBEB6WYT.js";export{o as EmojiManager};

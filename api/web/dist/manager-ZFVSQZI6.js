/* Built from api/web/src. The licences of the libraries in it are in licences.txt. */
import{b as o}from"./chunk-P6FK7I3X.js";import"./chunk-SY76UKSA.js";import"./chunk-XVPJFPFT.js";import"./chunk-ALT6ZPRC.js";import"./chunk-RBEB6WYT.js";export{o as EmojiManager};

/* Built from api/web/src. The licences of the libraries in it are in licences.txt. */
import{b as o}from"./chunk-TMWDXJDM.js";import"./chunk-SY76UKSA.js";import"./chunk-KALXY3DR.js";import"./chunk-2NKAETDX.js";import"./chunk-RBEB6WYT.js";export{o as EmojiManager};

/* Built from api/web/src. The licences of the libraries in it are in licences.txt. */
import{a as o,b as r,c as m,d as p}from"./chunk-5BVBGCWC.js";import"./chunk-KSWGISYB.js";import"./chunk-RBEB6WYT.js";export{m as Catalogue,o as NAME_BYTES_MAX,p as findEmoji,r as of};

/* Built from api/web/src. The licences of the libraries in it are in licences.txt. */
import{b as o}from"./chunk-Z473PTDP.js";import"./chunk-MNXLHNQB.js";import"./chunk-CUTZMVKO.js";import"./chunk-RBEB6WYT.js";export{o as Security};

/* Built from api/web/src. The licences of the libraries in it are in licences.txt. */
import{a as o,b as r,c as m}from"./chunk-ZISAEEEG.js";import"./chunk-KSWGISYB.js";import"./chunk-RBEB6WYT.js";export{r as Entry,o as ScheduleDialog,m as localTimeOf};

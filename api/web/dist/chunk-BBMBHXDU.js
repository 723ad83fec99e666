/* Built from api/web/src. The licences of the libraries in it are in licences.txt. */
import{U as m}from"./chunk-U7CR2IRH.js";import{e,m as r}from"./chunk-L5S7A5GD.js";function u(t,n){let[o,l]=e(n),a=t.length>o&&r("p",{class:"qr-hint",children:r("button",{class:"qr-link",type:"button",onClick:()=>{l(o+n)},children:m.moreRooms(Math.min(t.length-o,n))})});return[t.slice(0,o),a]}export{u as a};

/* Built from api/web/src. The licences of the libraries in it are in licences.txt. */
var d=Object.defineProperty;var e=(c,a)=>{for(var b in a)d(c,b,{get:a[b],enumerable:!0})};export{e as a};

/* Built from api/web/src. The licences of the libraries in it are in licences.txt. */
import{U as e}from"./chunk-U7CR2IRH.js";import{m as o}from"./chunk-L5S7A5GD.js";function i({of:{further_texts:t=[]}}){return t.length===0?null:o("figure",{class:"further-texts",children:[o("figcaption",{children:e.shownBeside}),o("blockquote",{dir:"auto",tabIndex:0,children:t.join(`
`)})]})}export{i as a};

// The globals of Node.js that Element's dependencies expect.

export { Buffer } from "buffer";
export { default as process } from "process/browser.js";

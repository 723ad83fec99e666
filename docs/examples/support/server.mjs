// The shop's back end. It serves the page, and issues tokens that identify its visitors to Quorate.

import { createHash, createHmac, randomUUID } from "node:crypto";
import { readFileSync, readdirSync } from "node:fs";
import { createServer } from "node:http";
import { extname } from "node:path";
import { createRoom } from "./rooms.mjs";

const secret = readFileSync("secret", "utf8").trim();
const types = { ".html": "text/html", ".js": "text/javascript", ".css": "text/css" };
const files = new Map(readdirSync("dist/assets").map((name) => [`/assets/${name}`, `dist/assets/${name}`]));
files.set("/", "dist/index.html");

/** Returns a JSON Web Token for the visitor with this cookie. The nodes verify its signature with the shared secret. */
function jwtOf(cookie) {
  // The cookie is the visitor's only credential, so the nodes get a hash of it.
  const sub = createHash("sha256").update(cookie).digest("hex");
  const exp = Math.floor(Date.now() / 1000) + 600;
  const claims = { iss: "tea-shop", aud: "quorate", sub, preferred_username: `visitor-${sub.slice(0, 6)}`, exp };
  const content = [{ alg: "HS256", typ: "JWT" }, claims]
    .map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"))
    .join(".");
  return `${content}.${createHmac("sha256", secret).update(content).digest("base64url")}`;
}

async function handle(request, response) {
  const file = files.get(request.url.split("?")[0]);
  if (request.method === "POST" && request.url === "/jwt") {
    const [, cookie = randomUUID()] = /\bvisitor=([\w-]{36})/.exec(request.headers.cookie) ?? [];
    const jwt = jwtOf(cookie);
    await createRoom(jwt);
    response.writeHead(200, { "set-cookie": `visitor=${cookie}; Max-Age=2592000; HttpOnly; SameSite=Strict` }).end(jwt);
  } else if (file) {
    response.writeHead(200, { "content-type": `${types[extname(file)]}; charset=utf-8` }).end(readFileSync(file));
  } else {
    response.writeHead(404).end();
  }
}

createServer((request, response) => {
  handle(request, response).catch((error) => {
    console.error(error);
    response.writeHead(503).end();
  });
}).listen(3000, "127.0.0.1", () => console.log("http://127.0.0.1:3000"));

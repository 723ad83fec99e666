// The back end of an app that has its own users. It signs them in, and issues tokens that identify them to Quorate.

import { createHmac, randomUUID } from "node:crypto";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";

/** A real app keeps its users in a database, with hashes instead of passwords. */
const users = [
  { id: 17, user: "ada", name: "Ada L.", password: "green" },
  { id: 18, user: "ben", name: "Ben <b>", password: "black" },
];
const signedIn = new Map();
const secret = readFileSync("secret", "utf8").trim();

/** Returns a JSON Web Token for the user. The nodes verify its signature with the shared secret. */
function jwtOf({ id, user, name }) {
  const exp = Math.floor(Date.now() / 1000) + 600;
  const claims = { iss: "tea-shop", aud: "quorate", sub: String(id), preferred_username: user, name, exp };
  const content = [{ alg: "HS256", typ: "JWT" }, claims]
    .map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"))
    .join(".");
  return `${content}.${createHmac("sha256", secret).update(content).digest("base64url")}`;
}

const routes = {
  "GET /": () => file("index.html", "text/html"),
  "GET /page.js": () => file("page.js", "text/javascript"),
  "GET /client.mjs": () => file("client.mjs", "text/javascript"),
  "POST /sign-in": (_, form) => {
    const user = users.find(({ user, password }) => user === form.get("user") && password === form.get("password"));
    if (!user) return { status: 401 };
    const id = randomUUID();
    signedIn.set(id, user);
    return { status: 204, headers: { "set-cookie": `session=${id}; HttpOnly; SameSite=Strict` } };
  },
  "POST /jwt": (session) => (signedIn.has(session) ? { body: jwtOf(signedIn.get(session)) } : { status: 401 }),
};

function file(name, type) {
  return { body: readFileSync(name), headers: { "content-type": `${type}; charset=utf-8` } };
}

createServer(async (request, response) => {
  const body = (await request.toArray()).join("");
  const [, session] = /\bsession=([\w-]+)/.exec(request.headers.cookie) ?? [];
  const route = routes[`${request.method} ${request.url}`] ?? (() => ({ status: 404 }));
  const answer = route(session, new URLSearchParams(body));
  response.writeHead(answer.status ?? 200, answer.headers).end(answer.body);
}).listen(3000, "127.0.0.1", () => console.log("http://127.0.0.1:3000"));

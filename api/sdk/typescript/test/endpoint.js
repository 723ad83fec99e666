import { createDecipheriv, createECDH, hkdfSync, randomBytes } from "node:crypto";
import { createServer } from "node:http";
import { buffer } from "node:stream/consumers";
import { eventually } from "./until.js";

/**
 * Starts a webhook receiver at `url` and a fake push service for `subscription`, on loopback. `next()` returns the next
 * notification.
 */
export async function startEndpoint(t) {
  const keys = createECDH("prime256v1");
  const [own, auth] = [keys.generateKeys(), randomBytes(16)];

  /** Decrypts a single-record message (RFC 8291). */
  const decrypt = (body) => {
    const [salt, theirs] = [body.subarray(0, 16), body.subarray(21, 86)];
    const info = Buffer.concat([Buffer.from("WebPush: info\0"), own, theirs]);
    const secret = hkdfSync("sha256", keys.computeSecret(theirs), auth, info, 32);
    const derive = (name, bytes) => Buffer.from(hkdfSync("sha256", secret, salt, `Content-Encoding: ${name}\0`, bytes));
    const cipher = createDecipheriv("aes-128-gcm", derive("aes128gcm", 16), derive("nonce", 12));
    cipher.setAuthTag(body.subarray(-16));
    const padded = Buffer.concat([cipher.update(body.subarray(86, -16)), cipher.final()]);
    return padded.subarray(0, padded.lastIndexOf(2));
  };

  const received = [];
  const server = createServer(async (request, response) => {
    const body = await buffer(request);
    received.push(JSON.parse(request.url === "/push" ? decrypt(body) : body));
    response.writeHead(201).end();
  });
  await new Promise((done) => server.listen(0, "127.0.0.1", done));
  t.after(() => server.close().closeAllConnections());
  const origin = `http://127.0.0.1:${server.address().port}`;
  return {
    url: `${origin}/hook`,
    subscription: {
      endpoint: `${origin}/push`,
      expirationTime: null,
      keys: { p256dh: own.toString("base64url"), auth: auth.toString("base64url") },
    },
    next: () => eventually(() => received.shift(), "a request arrives"),
  };
}

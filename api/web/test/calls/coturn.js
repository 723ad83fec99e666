// Runs coturn on loopback, and asks it for permissions (RFC 8656). A permission sends nothing to its address.

import { createHash, createHmac, randomBytes } from "node:crypto";
import { createSocket } from "node:dgram";
import { on, once } from "node:events";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { connect, isIPv4 } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { startProcess } from "../client.js";

export const SECRET = "0123456789abcdef0123456789abcdef";
export const SHIPPED = await readFile(
  new URL("../../../../cluster-scripts/deploy/turnserver.conf", import.meta.url),
  "utf8",
);

/** Starts coturn with this configuration, but with its listeners and relays on loopback. Returns how to kill it. */
export async function startCoturn(t, port, configuration, args = []) {
  const folder = await mkdtemp(join(tmpdir(), "quorate-coturn-"));
  await writeFile(
    join(folder, "turnserver.conf"),
    configuration.replace("#static-auth-secret=", `$&\nstatic-auth-secret=${SECRET}`),
  );
  const loopback = ["--listening-ip=127.0.0.1", `--listening-port=${port}`, "--relay-ip=127.0.0.1", "--relay-ip=::1"];
  const files = ["-c", join(folder, "turnserver.conf"), "--pidfile=", `--db=${join(folder, "db")}`];
  const command = ["turnserver", ...files, ...loopback, "--relay-threads=0", ...args];
  const coturn = startProcess(command, join(folder, "log"));
  const kill = async () => {
    await coturn.kill();
    await rm(folder, { recursive: true, force: true });
  };
  t.after(kill);
  const isListening = () => {
    const socket = connect(port, "127.0.0.1");
    return once(socket, "connect").then(
      () => socket.destroy(),
      () => false,
    );
  };
  await coturn.eventually(isListening, "coturn listens");
  return kill;
}

const [ALLOCATE, CREATE_PERMISSION] = [3, 8];
const [USERNAME, INTEGRITY, ERROR, PEER, REALM, NONCE, FAMILY, TRANSPORT] = [6, 8, 9, 0x12, 0x14, 0x15, 0x17, 0x19];
export const [UDP, TCP] = [17, 6];
const RETRANSMISSION_MS = 500;
const withinLimit = () => ({ signal: globalThis.AbortSignal.timeout(30_000) });

async function overTcp(socket, message) {
  const answered = once(socket, "data", withinLimit());
  socket.write(message);
  return (await answered)[0];
}

/** A STUN client must retransmit over UDP (RFC 8489, 6.2.1). A coturn that has just started loses some datagrams. */
async function overUdp(socket, port, message) {
  const transactionOf = (bytes) => bytes.subarray(8, 20);
  const answers = on(socket, "message", withinLimit());
  const send = () => socket.send(message, port, "127.0.0.1");
  const timer = globalThis.setInterval(send, RETRANSMISSION_MS);
  try {
    send();
    for await (const [answer] of answers) {
      if (transactionOf(answer).equals(transactionOf(message))) {
        return answer;
      }
    }
  } finally {
    globalThis.clearInterval(timer);
  }
}

/** Allocates a relay. Returns coturn's error code, or 0, and a function that returns the same for a permission. */
export async function allocate(t, port, { username, credential }, { family = 4, transport = UDP } = {}) {
  // coturn relays TCP only for a client that uses TCP.
  const socket = transport === TCP ? connect(port, "127.0.0.1") : createSocket("udp4");
  // Killing coturn resets the connection. An error during a request still rejects that request.
  socket.on("error", () => undefined);
  t.after(() => (transport === TCP ? socket.destroy() : socket.close()));
  const exchange = (message) => (transport === TCP ? overTcp(socket, message) : overUdp(socket, port, message));
  const challenge = [];
  const request = async (method, attributesOf) => {
    const header = Buffer.concat([Buffer.from([0, method, 0, 0, 0x21, 0x12, 0xa4, 0x42]), randomBytes(12)]);
    let message = Buffer.concat([header, ...[...attributesOf(header), ...challenge].map(encode)]);
    message.writeUInt16BE(message.length - 20 + (challenge.length > 0 ? 24 : 0), 2);
    if (challenge.length > 0) {
      const key = createHash("md5").update(`${username}:${challenge[1][1]}:${credential}`).digest();
      message = Buffer.concat([message, encode([INTEGRITY, createHmac("sha1", key).update(message).digest()])]);
    }
    const answer = decode(await exchange(message));
    const error = answer.get(ERROR);
    if (challenge.length === 0) {
      challenge.push([USERNAME, username], [REALM, answer.get(REALM)], [NONCE, answer.get(NONCE)]);
      return request(method, attributesOf);
    }
    return error ? 100 * error[2] + error[3] : 0;
  };
  const code = await request(ALLOCATE, () => [
    [TRANSPORT, [transport, 0, 0, 0]],
    [FAMILY, [family === 4 ? 1 : 2, 0, 0, 0]],
  ]);
  const permit = (address) =>
    request(CREATE_PERMISSION, (header) => {
      const masked = bytesOf(address).map((byte, index) => byte ^ header[4 + index]);
      return [[PEER, [0, isIPv4(address) ? 1 : 2, 0, 0, ...masked]]];
    });
  return { code, permit };
}

function encode([type, content]) {
  const value = Buffer.from(content);
  return Buffer.concat([Buffer.from([0, type, 0, value.length]), value, Buffer.alloc(-value.length & 3)]);
}

function decode(message) {
  const attributes = new Map();
  for (let at = 20; at < message.length;) {
    const length = message.readUInt16BE(at + 2);
    attributes.set(message.readUInt16BE(at), message.subarray(at + 4, at + 4 + length));
    at += 4 + length + (-length & 3);
  }
  return attributes;
}

function bytesOf(address) {
  if (isIPv4(address)) {
    return address.split(".").map(Number);
  }
  const [head, tail = []] = address.split("::").map((half) => half.split(":").filter(Boolean));
  const groups = [...head, ...Array(8 - head.length - tail.length).fill("0"), ...tail];
  return [...Buffer.from(groups.map((group) => group.padStart(4, "0")).join(""), "hex")];
}

// Repeats the send of a message over a WebSocket, while its request is stalled. docs/api/websocket.md has the protocol.

import type { Request } from "../transport.js";

/** A longer message may itself be what holds up a slow line, and a second copy would slow it down further. */
const BODY_LENGTH_MAX = 4096;

/** Opens a WebSocket to a node. Returns `undefined` if the page may not, or if a subprotocol cannot carry the token. */
export function openSocket(nodeUrl: string, token: string): WebSocket | undefined {
  try {
    return new WebSocket(`${nodeUrl.replace(/^http/, "ws")}/v1/ws`, ["quorate.v1", `bearer.${token}`]);
  } catch {
    return undefined;
  }
}

/**
 * Sends the request's message, if it has one that may be sent twice. Resolves with the response that the request would
 * get. Stays pending after any failure, because the request is still running and reports its own.
 *
 * `maySend` is asked when the socket is ready. The socket closes when `signal` aborts.
 */
export function sendOverSocket(
  nodeUrl: string,
  { sendsTo: room, headers, body = "" }: Request,
  signal: AbortSignal,
  maySend: () => boolean,
): Promise<Response> {
  return new Promise((resolve) => {
    const token = headers.authorization?.replace("Bearer ", "");
    const socket = room !== undefined && token && body.length <= BODY_LENGTH_MAX && openSocket(nodeUrl, token);
    if (!socket) {
      return;
    }
    signal.addEventListener("abort", () => {
      socket.close();
    });
    socket.onmessage = ({ data }) => {
      const { type, position, ...answer } = JSON.parse(String(data)) as Record<string, unknown>;
      if (type === "hello" && maySend()) {
        socket.send(JSON.stringify({ ...(JSON.parse(body) as object), id: "send", type: "send", room }));
      } else if (type === "sent") {
        const sent = { ...answer, id: undefined, replayed: undefined };
        resolve(new Response(JSON.stringify(sent), { headers: { "x-quorate-position": String(position) } }));
      }
    };
  });
}

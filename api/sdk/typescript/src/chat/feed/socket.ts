// The feed over a WebSocket. docs/api/websocket.md has the protocol.

import type { Quorate } from "../../client/quorate.js";
import { openSocket } from "../../client/stall/socket.js";
import { QuorateError } from "../../error.js";
import type { FeedEvent } from "../../events.js";
import type { Problem } from "../../types.js";
import type { FeedRequest, FeedStream } from "./stream.js";
import { throwIfAborted } from "../../util/abort.js";

/** A browser opens its WebSockets to a host one after another, and pauses for up to 5 s after failed ones. */
const OPEN_MS_MAX = 10_000;

type Frame = ({ type: "event" } & FeedEvent) | { type: "error"; problem: Problem } | { type: "following" | "hello" };

/** Returns `undefined` if a node answers requests, but a WebSocket does not work. */
export async function openFeedSocket(
  quorate: Quorate,
  request: FeedRequest,
  signal: AbortSignal,
): Promise<FeedStream | undefined> {
  // A browser does not say why a WebSocket fails. So a request first finds a running node and renews the session.
  await quorate.get("/v1/me", { signal });
  return followOverSocket(quorate, request, signal);
}

/** Like `openFeedSocket`, but makes no request first. */
export async function followOverSocket(
  quorate: Quorate,
  request: FeedRequest,
  signal: AbortSignal,
): Promise<FeedStream | undefined> {
  throwIfAborted(signal);
  const socket = openSocket(quorate.readNode, quorate.sessions.token ?? "");
  if (!socket) {
    return undefined;
  }

  // Each frame arrives in a task of its own, and the feed reads it before the next one. So at most one frame waits.
  const frames: Frame[] = [];
  let wake: () => void = () => undefined;
  let isClosed = false;
  const close = () => {
    isClosed = true;
    signal.removeEventListener("abort", close);
    tracked.forget();
    socket.close();
    wake();
  };
  const next = async () => {
    if (frames.length === 0 && !isClosed) {
      await new Promise<void>((resolve) => (wake = resolve));
    }
    return frames.shift();
  };
  const tracked = quorate.trackStream(close);
  signal.addEventListener("abort", close);
  socket.onopen = () => {
    socket.send(JSON.stringify({ id: "feed", type: "follow", ...request }));
  };
  socket.onmessage = ({ data }) => {
    frames.push(JSON.parse(String(data)) as Frame);
    wake();
  };
  socket.onclose = socket.onerror = close;

  const timer = setTimeout(close, OPEN_MS_MAX);
  let answer = await next();
  const isNode = answer?.type === "hello";
  answer = isNode ? await next() : undefined;
  clearTimeout(timer);
  if (answer?.type === "following") {
    const read = async () => {
      const frame = await next();
      return frame?.type === "event" ? [frame] : frame && frame.type !== "error" ? [] : undefined;
    };
    return { isConfirmed: true, isSocket: true, read, close, lost: tracked.lost };
  }
  close();
  const problem = answer?.type === "error" ? answer.problem : { detail: "the node did not start the feed" };
  const error = new QuorateError(problem);
  // Nodes of an earlier release refuse `with`.
  if (!isNode || error.code === "bad_request") {
    return undefined;
  }
  if (error.retryable) {
    tracked.lost();
  }
  throw error;
}

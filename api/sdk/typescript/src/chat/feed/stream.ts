// Opens one connection of the feed. Over HTTP/1.1, all tabs of a browser share six connections to a node, and an event
// stream occupies one of them. A WebSocket does not, but some proxies and content security policies block it. So the
// first tabs use event streams, and further tabs use WebSockets where they can. So does a client whose `fetch` has no
// streams.

import { pathOf } from "../../client/path.js";
import type { Quorate } from "../../client/quorate.js";
import { type Frame, SseDecoder } from "../../client/sse.js";
import { hasCode } from "../../error.js";
import type { FeedEvent } from "../../events.js";
import { openFeedSocket } from "./socket.js";

/** The Web Locks that the tabs with an event stream hold. The other four connections stay free for requests. */
const SLOTS = ["quorate.stream.1", "quorate.stream.2"];

export interface FeedRequest {
  readonly position: string;
  readonly presence: readonly string[];
  readonly with: readonly string[];
}

export interface FeedStream {
  /** Whether the node has confirmed the feed. Otherwise its first event does. */
  readonly isConfirmed: boolean;
  readonly isSocket?: boolean;
  /** Waits for data, and returns the events that it completes. Returns `undefined` when the connection has ended. */
  read(): Promise<readonly FeedEvent[] | undefined>;
  close(): void;
  /** Reports that the connection broke, so that the next one opens on another node if there is one. */
  lost(): void;
}

export async function openFeedStream(quorate: Quorate, request: FeedRequest, signal: AbortSignal): Promise<FeedStream> {
  const release = quorate.canStream ? await takeSlot() : undefined;
  try {
    // A WebSocket whose node dies while it opens looks like a blocked one. So try twice, or all tabs that were
    // connecting would take event streams, and leave no connection for requests.
    const openSocket = () => openFeedSocket(quorate, request, signal);
    const socket = release ? undefined : ((await openSocket()) ?? (await openSocket()));
    return socket ?? (await openEventStream(quorate, request, signal, release));
  } catch (error) {
    release?.();
    throw error;
  }
}

/** Returns the function that frees the slot. Pages without https have no Web Locks, and so get no slot. */
async function takeSlot(): Promise<(() => void) | undefined> {
  const page: Partial<Pick<typeof globalThis, "location" | "WebSocket">> & { navigator?: Partial<Navigator> } =
    globalThis;
  if (!page.location || !page.WebSocket) {
    return () => undefined;
  }
  const locks = page.navigator?.locks;
  for (const slot of locks ? SLOTS : []) {
    const release = await new Promise<(() => void) | undefined>((taken) => {
      const hold = (lock: Lock | null) =>
        new Promise<void>((release) => {
          taken(lock ? release : undefined);
          if (!lock) {
            release();
          }
        });
      // A page that may not use storage may not use locks either.
      locks?.request(slot, { ifAvailable: true }, hold).catch(() => {
        taken(undefined);
      });
    });
    if (release) {
      return release;
    }
  }
  return undefined;
}

async function openEventStream(
  quorate: Quorate,
  { position, presence, with: extras }: FeedRequest,
  signal: AbortSignal,
  closed: (() => void) | undefined,
): Promise<FeedStream> {
  const open = (extras?: string) =>
    quorate.openStream(pathOf("/v1/stream", {}, { position, presence, with: extras }), signal);
  const stream = await open(extras.join()).catch((error: unknown) => {
    if (!hasCode(error, "bad_request")) {
      throw error;
    }
    // Nodes of an earlier release refuse `with`. The next connection asks again, because it may reach a newer node.
    return open();
  });
  const frames = new SseDecoder();
  return {
    isConfirmed: false,
    async read() {
      const text = await stream.readText();
      const toEvent = ({ event, id, data }: Frame) =>
        ({ event, position: id, data: JSON.parse(data) as unknown }) as FeedEvent;
      return text === undefined ? undefined : frames.push(text).map(toEvent);
    },
    close() {
      stream.close();
      closed?.();
    },
    lost() {
      stream.lost();
    },
  };
}

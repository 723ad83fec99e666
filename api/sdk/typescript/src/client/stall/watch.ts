// Notices that the browser's connection to a name has gone silent. A browser sends all requests to a name over one
// HTTP/2 connection, and Chromium keeps a dead one for 20 s. A page cannot close it. But a WebSocket gets a connection
// of its own, which may reach another address of the name. So sends and the feed also try a WebSocket during a stall.
//
// Browsers also keep requests with and without credentials on separate connections. The client needs no credentials,
// so the other connection is a spare. Nodes close it when it is idle, and a new one may reach another address too.
//
// A slow line can look like a stall. That is why a stall alone ends no request and no stream.

import { sleep } from "../../util/time.js";

/** How long a request may wait before the connection is probed, and then the probe. A slow line gets longer. */
const ANSWER_MS_MIN = 1000;
/** A probe that hung for a while looks like a slow line. This limits how much it delays the next stall. */
const ANSWER_MS_MAX = 4000;
/** Probes are repeated, because Chromium only tests a connection when a request starts after 10 s of silence. */
const PROBE_MS_MAX = 5000;
/** After this many probes the stall ends. The next slow request starts another. */
const PROBES_MAX = 12;

export class StallWatch {
  readonly #url: string;
  readonly #listeners = new Set<() => void>();
  #probing: AbortController | undefined;
  #since: number | undefined;
  #hasSpare = false;
  /** The time that the last answered probe took, or that of a faster request since then. */
  #roundTripMs = 0;

  private constructor(url: string) {
    this.#url = url;
  }

  /** Only browsers with a single https URL need a watch. A client with several URLs turns to another one. */
  static forNodes([url, ...others]: readonly string[]): StallWatch | undefined {
    const page: Partial<Pick<typeof globalThis, "location" | "WebSocket">> = globalThis;
    const isNeeded = page.location && page.WebSocket && others.length === 0;
    return isNeeded && url?.startsWith("https:") ? new StallWatch(url) : undefined;
  }

  isFor(urls: readonly string[]): boolean {
    return urls.every((url) => url === this.#url);
  }

  /** The wall-clock time of the first unanswered probe, or `undefined` if there is no stall. */
  get since(): number | undefined {
    return this.#since;
  }

  /** The mode for the next `fetch`. It selects the spare connection if that has answered during this stall. */
  get credentials(): "omit" | "same-origin" {
    return this.#hasSpare ? "same-origin" : "omit";
  }

  /** Calls the listener when a stall begins, and at once if there is one. Ends when `signal` aborts. */
  onStall(listener: () => void, signal: AbortSignal): void {
    if (!signal.aborted) {
      this.#listeners.add(listener);
      signal.addEventListener("abort", () => this.#listeners.delete(listener));
      if (this.#since !== undefined) {
        listener();
      }
    }
  }

  /** Probes the connection, unless `answered` aborts soon. */
  expectAnswer(answered: AbortSignal): void {
    void sleep(this.#answerMs, answered).then(
      () => this.probe(),
      () => undefined,
    );
  }

  /** Reports that a response has arrived after `ms`, so the connection works. */
  answered(ms: number): void {
    this.#roundTripMs = Math.min(this.#roundTripMs, ms);
    this.#endStall();
  }

  get #answerMs(): number {
    return Math.min(Math.max(ANSWER_MS_MIN, 2 * this.#roundTripMs), ANSWER_MS_MAX);
  }

  #endStall(): void {
    this.#probing?.abort();
    this.#probing = this.#since = undefined;
    this.#hasSpare = false;
  }

  /** Asks for something that a node answers at once. This tells a silent connection from a slow request. */
  async probe(): Promise<void> {
    if (this.#probing) {
      return;
    }
    const probing = (this.#probing = new AbortController());
    const began = Date.now();
    const timer = setTimeout(() => {
      if (!probing.signal.aborted) {
        this.#since = began;
        void this.#probeSpare(probing.signal);
        for (const listener of [...this.#listeners]) {
          listener();
        }
      }
    }, this.#answerMs);
    let probes = 0;
    while (probes++ < PROBES_MAX && !probing.signal.aborted && (await this.#timesOut(probing.signal))) {
      // Ask again.
    }
    clearTimeout(timer);
    if (!probing.signal.aborted) {
      this.#endStall();
    }
  }

  /** Only the page's own origin has a spare. It gets the page's cookies anyway, and no other origin should. */
  async #probeSpare(signal: AbortSignal): Promise<void> {
    if (new URL(this.#url).origin === location.origin) {
      const probe = fetch(`${this.#url}/livez`, { cache: "no-store", credentials: "same-origin", signal });
      const response = await probe.catch(() => undefined);
      if (response?.ok && !signal.aborted) {
        this.#hasSpare = true;
      }
    }
  }

  /** A network error is no stall: the browser has dropped the connection, and the next request gets a new one. */
  async #timesOut(probing: AbortSignal): Promise<boolean> {
    const abort = new AbortController();
    const timer = setTimeout(() => {
      abort.abort();
    }, PROBE_MS_MAX);
    const began = performance.now();
    await fetch(`${this.#url}/livez`, { cache: "no-store", credentials: "omit", signal: abort.signal })
      .then((response) => {
        // A probe that outlasts its stall may have measured the outage instead of the line.
        if (!probing.aborted) {
          this.#roundTripMs = performance.now() - began;
        }
        return response.text();
      })
      .catch(() => undefined);
    clearTimeout(timer);
    return abort.signal.aborted;
  }
}

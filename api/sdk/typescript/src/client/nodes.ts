/** The back-off after a node's first failure. A cluster replaces its leader within a few hundred milliseconds. */
const PAUSE_MIN_MS = 10;
const PAUSE_GROWTH = 1.5;
/** The maximum back-off. It is short, so that a restarted node is soon used again. */
const PAUSE_MAX_MS = 1000;

export interface Node {
  readonly url: string;
  /** The number of failures since the node's last response. */
  failures: number;
  /** The time before which the node gets no requests. */
  notBefore: number;
  /** The node's id, if its last response said that it leads the cluster. */
  leaderId?: string | undefined;
}

/** Chooses the node for the next request. The time and random numbers are passed in as arguments. */
export class Nodes {
  readonly #nodes: readonly Node[];
  #preferred: Node;

  /** Puts the nodes in a random order, so that clients spread evenly, at first and when their node dies. */
  constructor(urls: readonly string[], random: number) {
    const nodes = shuffled([...new Set(urls.map(parse))], random).map((url) => ({ url, failures: 0, notBefore: 0 }));
    const [preferred] = nodes;
    if (!preferred) {
      throw new TypeError("nodes: name the URL of at least one node");
    }
    this.#nodes = nodes;
    this.#preferred = preferred;
  }

  get preferred(): string {
    return this.#preferred.url;
  }

  get urls(): string[] {
    return this.#nodes.map(({ url }) => url);
  }

  get preferredNode(): Node {
    return this.#preferred;
  }

  /**
   * Returns the next node and how long to wait for it: the node that responded last, else the first to leave back-off.
   */
  choose(now: number): { node: Node; waitMs: number } {
    const start = this.#nodes.indexOf(this.#preferred);
    const rotated = [...this.#nodes.slice(start), ...this.#nodes.slice(0, start)];
    const node = rotated.reduce((best, other) => (Math.max(other.notBefore, now) < best.notBefore ? other : best));
    return { node, waitMs: Math.max(0, node.notBefore - now) };
  }

  except(node: Node): Node[] {
    return this.#nodes.filter((other) => other !== node);
  }

  succeeded(node: Node): void {
    node.failures = 0;
    node.notBefore = 0;
    this.#preferred = node;
  }

  failed(node: Node, now: number, retryAfterMs: number, random: number): void {
    const pauseMs = Math.max(retryAfterMs, backoffMs(node.failures, random));
    node.failures += 1;
    // Concurrent requests fail together, so keep the longest back-off.
    node.notBefore = Math.max(node.notBefore, now + pauseMs);
  }
}

/** Returns an exponential back-off. Jitter shortens it by up to half, so that clients do not all retry at once. */
export function backoffMs(failures: number, random: number, maxMs = PAUSE_MAX_MS): number {
  return Math.min(PAUSE_MIN_MS * PAUSE_GROWTH ** failures, maxMs) * (0.5 + random / 2);
}

/** Orders the items by one random number from 0 to 1. Each draw uses up its leading digits, and 0 keeps the order. */
function shuffled<T>(items: T[], random: number): T[] {
  const drawn: T[] = [];
  for (let rest = random; items.length > 0; rest %= 1) {
    rest *= items.length;
    drawn.push(...items.splice(Math.min(Math.floor(rest), items.length - 1), 1));
  }
  return drawn;
}

function parse(text: string): string {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url?.protocol !== "http:" && url?.protocol !== "https:") {
    throw new TypeError(`nodes: ${JSON.stringify(text)} is not the URL of a node, such as https://chat.example.org`);
  }
  return url.origin + url.pathname.replace(/\/+$/, "");
}

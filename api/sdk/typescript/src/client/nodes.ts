import { normalUrl, originOf } from "./cluster/urls.js";

/** The back-off after a node's first failure. A cluster replaces its leader within a few hundred milliseconds. */
const PAUSE_MIN_MS = 10;
const PAUSE_GROWTH = 1.5;
/** The maximum back-off. It is short, so that a restarted node is soon used again. */
const PAUSE_MAX_MS = 1000;
/** The shortest time between two searches for the leader. Meanwhile a follower forwards the writes. */
const SEARCH_INTERVAL_MS = 30_000;

export interface Node {
  readonly url: string;
  /** The number of failures since the node's last response. */
  failures: number;
  /** The time before which the node gets no requests. */
  notBefore: number;
  /** The node's id, if its last response said that it leads, or if it was since chosen while it was the leader. */
  leaderId?: string | undefined;
  /** The id of the node that last responded at this URL. A failure clears it, so that writes avoid the URL. */
  id?: string | undefined;
  /** Whether several nodes have responded at this URL. */
  isBalancer: boolean;
}

/** Chooses the node for the next request. The time and random numbers are passed in as arguments. */
export class Nodes {
  #nodes: readonly Node[];
  readonly #pageOrigin: string | undefined;
  #preferred: Node;
  #respondedLast: Node;
  #namedLeaderId: string | null = null;
  #searchNotBefore = 0;

  /** Puts the nodes in a random order, so that clients spread evenly, at first and when their node dies. */
  constructor(urls: readonly string[], random: number, pageOrigin?: string) {
    const ordered = shuffled([...new Set(urls.map(parse))], random);
    const nodes = ordered.map(newNode);
    const [preferred] = nodes;
    if (!preferred) {
      throw new TypeError("nodes: name the URL of at least one node");
    }
    this.#nodes = nodes;
    this.#pageOrigin = pageOrigin;
    this.#preferred = this.#respondedLast = preferred;
  }

  get respondedLast(): string {
    return this.#respondedLast.url;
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

  /** The node that the last response named as the leader, if the client has reached it and may send writes there. */
  get leader(): Node | undefined {
    const leader = this.#nodes.find(({ id, isBalancer }) => id === this.#namedLeaderId && !isBalancer);
    return leader && this.#wantsLeader() ? leader : undefined;
  }

  /**
   * Returns the next node and how long to wait for it: the leader if asked, else the preferred node, else the first to
   * leave back-off.
   */
  choose(now: number, prefersLeader = false): { node: Node; waitMs: number } {
    const leader = prefersLeader ? this.leader : undefined;
    if (leader && leader.notBefore <= now) {
      return { node: leader, waitMs: 0 };
    }
    const start = this.#nodes.indexOf(this.#preferred);
    const rotated = [...this.#nodes.slice(start), ...this.#nodes.slice(0, start)];
    const node = rotated.reduce((best, other) => (Math.max(other.notBefore, now) < best.notBefore ? other : best));
    return { node, waitMs: Math.max(0, node.notBefore - now) };
  }

  add(url: string): void {
    this.#nodes = [...this.#nodes, newNode(url)];
  }

  /** Returns false for the last node, which stays. */
  remove(url: string): boolean {
    const others = this.#nodes.filter((node) => node.url !== url);
    // A random one takes over, so that the clients of the former node spread evenly.
    const next = others[Math.floor(Math.random() * others.length)];
    if (next) {
      this.#nodes = others;
      this.#preferred = others.includes(this.#preferred) ? this.#preferred : next;
    }
    return next !== undefined;
  }

  except(node: Node): Node[] {
    return this.#nodes.filter((other) => other !== node);
  }

  /** Lets an attempt watch for a silent leader, even if only another node has said that this one leads. */
  recordAttempt(node: Node): void {
    if (node === this.leader) {
      node.leaderId = node.id;
    }
  }

  /** Records which node has responded at this URL, and which leader it names. */
  recordRoles(node: Node, headers: Headers): void {
    const [id, leaderId] = [headers.get("x-quorate-node"), headers.get("x-quorate-leader")];
    node.leaderId = id !== null && id === leaderId ? id : undefined;
    if (id !== null) {
      node.isBalancer ||= node.id !== undefined && node.id !== id;
      node.id = id;
      this.#namedLeaderId = leaderId;
    }
  }

  succeeded(node: Node, wasChosenAsLeader = false): void {
    node.failures = 0;
    node.notBefore = 0;
    this.#respondedLast = node;
    // Reads and feeds do not follow the writes, so that they stay spread over the nodes.
    if (!wasChosenAsLeader && this.#nodes.includes(node)) {
      this.#preferred = node;
    }
  }

  failed(node: Node, now: number, retryAfterMs: number, random: number): void {
    const pauseMs = Math.max(retryAfterMs, backoffMs(node.failures, random));
    node.failures += 1;
    node.id = undefined;
    // Concurrent requests fail together, so keep the longest back-off.
    node.notBefore = Math.max(node.notBefore, now + pauseMs);
  }

  /** Returns the nodes to ask for their ids. There are none unless the leader's URL is missing. */
  beginSearch(now: number): Node[] {
    if (this.leader || now < this.#searchNotBefore || !this.#wantsLeader()) {
      return [];
    }
    this.#searchNotBefore = now + SEARCH_INTERVAL_MS;
    return this.except(this.#respondedLast);
  }

  /**
   * A client stays with a load balancer that works. A page also stays with its own origin, because any other needs a
   * CORS preflight for each new path. That takes longer than forwarding the write.
   */
  #wantsLeader(): boolean {
    const { url, isBalancer } = this.#preferred;
    const isPageOrigin = this.#pageOrigin !== undefined && originOf(url) === this.#pageOrigin;
    return Boolean(this.#namedLeaderId) && !isBalancer && !isPageOrigin;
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

function newNode(url: string): Node {
  return { url, failures: 0, notBefore: 0, isBalancer: false };
}

function parse(text: string): string {
  const url = normalUrl(text);
  if (url === undefined) {
    throw new TypeError(`nodes: ${JSON.stringify(text)} is not the URL of a node, such as https://chat.example.org`);
  }
  return url;
}

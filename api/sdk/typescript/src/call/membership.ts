import type { ResponseOf } from "../client/calls.js";
import { pathOf } from "../client/path.js";
import type { Quorate } from "../client/quorate.js";
import { type ErrorCode, QuorateError } from "../error.js";
import { coalesce } from "../util/coalesce.js";
import { randomId } from "../util/random.js";
import { sleep } from "../util/time.js";
import { throwIfAborted } from "../util/abort.js";

export type Member = ResponseOf<"get", "/v1/rooms/{room}/calls/{seq}">["participants"][number];

export interface MembershipHandlers {
  /** Receives the participants, in the order of joining. This device may no longer be among them. */
  listed(members: readonly Member[]): void;
  /** Called when the call has ended, or the user may no longer be in it. */
  refused(error: QuorateError): void;
}

/** Nodes remove a participant who has not renewed for 60 s. */
const RENEW_MS = 15_000;
/** The pause after a request has failed on all nodes. */
const RETRY_MS = 1000;
/** The answers that end the call. Others may come from a proxy that has no node at the moment. */
const FINAL_CODES: ErrorCode[] = ["conflict", "forbidden", "not_found", "not_a_member", "banned", "unauthenticated"];

/** This device's entry in the list of participants that the cluster keeps. */
export class Membership {
  /** Identifies this device in this call. */
  readonly peer = randomId();
  /** Loads the participants. Requests run one at a time, so that an old list never replaces a newer one. */
  readonly refresh = coalesce(() => this.#refresh());
  seq: number | undefined;
  readonly #quorate: Quorate;
  readonly #room: string;
  readonly #handlers: MembershipHandlers;
  readonly #stopped = new AbortController();
  #hasAsked = false;
  #hasJoined = false;
  #isRenewalDue = false;

  constructor(quorate: Quorate, room: string, seq: number | undefined, handlers: MembershipHandlers) {
    this.#quorate = quorate;
    this.#room = room;
    this.seq = seq;
    this.#handlers = handlers;
  }

  /** Joins the call, or starts one if there is no `seq`. The request is not aborted, because it may be applied anyway. */
  async enter(video: boolean): Promise<void> {
    const [quorate, room, { seq, peer }] = [this.#quorate, this.#room, this];
    this.#hasAsked = true;
    const call = await (seq === undefined
      ? quorate.post("/v1/rooms/{room}/calls", { path: { room }, body: { peer, video }, withoutKey: true })
      : quorate.post("/v1/rooms/{room}/calls/{seq}/join", this.#input(seq)));
    this.seq = call.seq;
    if (this.#stopped.signal.aborted) {
      this.leave();
      return;
    }
    this.#hasJoined = true;
    this.#handlers.listed(call.participants);
    // The event of a later change may have arrived before the answer.
    void this.refresh();
    this.#renewRegularly().catch(() => undefined);
  }

  /** Stops renewing, and tells the cluster. If that fails, the cluster removes the participant by itself. */
  leave({ isUnloading = false } = {}): void {
    this.#stopped.abort();
    if (!this.#hasAsked || this.seq === undefined) {
      return;
    }
    const input = this.#input(this.seq);
    const route = "/v1/rooms/{room}/calls/{seq}/leave";
    const { node, session } = this.#quorate;
    // Only a request with `keepalive` outlives its page.
    const request =
      isUnloading && session
        ? fetch(node + pathOf(route, input.path), {
            method: "POST",
            headers: { authorization: `Bearer ${session.token}`, "content-type": "application/json" },
            body: JSON.stringify(input.body),
            credentials: "omit",
            keepalive: true,
          })
        : this.#quorate.post(route, input);
    request.catch(() => undefined);
  }

  /** Each timer starts after a response. Browsers slow down only chains of timers in a hidden page. */
  async #renewRegularly(): Promise<void> {
    for (;;) {
      await sleep(RENEW_MS, this.#stopped.signal);
      this.#isRenewalDue = true;
      await this.refresh();
    }
  }

  /** Tries until a node answers. The call goes on meanwhile, however long that takes. */
  async #refresh(): Promise<void> {
    const { signal } = this.#stopped;
    while (this.#hasJoined && this.seq !== undefined && !signal.aborted) {
      try {
        const members = await this.#load(this.seq, signal);
        throwIfAborted(signal);
        this.#handlers.listed(members);
        return;
      } catch (error) {
        if (error instanceof QuorateError && FINAL_CODES.includes(error.code)) {
          this.#handlers.refused(error);
          return;
        }
        await sleep(RETRY_MS, signal).catch(() => undefined);
      }
    }
  }

  async #load(seq: number, signal: AbortSignal): Promise<readonly Member[]> {
    const input = { ...this.#input(seq), signal };
    if (this.#isRenewalDue) {
      try {
        const { participants } = await this.#quorate.post("/v1/rooms/{room}/calls/{seq}/renew", input);
        this.#isRenewalDue = false;
        return participants;
      } catch (error) {
        // The list shows whether another device of the user has replaced this one.
        if (!(error instanceof QuorateError && error.cause === "not_in_call")) {
          throw error;
        }
      }
    }
    return (await this.#quorate.get("/v1/rooms/{room}/calls/{seq}", { path: input.path, signal })).participants;
  }

  #input(seq: number) {
    return { path: { room: this.#room, seq }, body: { peer: this.peer }, withoutKey: true };
  }
}

import type { Chat } from "../chat/chat.js";
import type { Signal } from "../types.js";
import type { Packet } from "./channel.js";
import { Connection, type ConnectionState, type Negotiation } from "./connection.js";
import type { DeviceError } from "./device-error.js";
import { Devices } from "./devices.js";
import { type Member, Membership } from "./membership.js";
import { callRecordOf } from "./record.js";

/** A call is `starting` until the browser has granted the microphone, and `joining` until a node has answered. */
export type CallState = "starting" | "joining" | "joined" | "ended";

/**
 * Why a call has ended on this device. `replaced`: the user has joined on another device. `lost`: the cluster has
 * removed the user. `failed`: `start()` or `join()` has rejected.
 */
export type CallEnd = "left" | "completed" | "declined" | "missed" | "replaced" | "lost" | "failed";

/** Another person in the call. */
export interface Participant {
  readonly user: string;
  readonly userId: number;
  /** Identifies the person's device in this call. It changes when they join again. */
  readonly peer: string;
  readonly state: ConnectionState;
  readonly isMuted: boolean;
  /** The sound, for an `<audio>` element. */
  readonly audio: MediaStream | undefined;
  /** The picture, for a `<video>` element, while the camera is on or the screen is shared. */
  readonly video: MediaStream | undefined;
  /** Whether `video` shows the person's screen. */
  readonly isSharingScreen?: boolean;
}

/** The `data` of a signal. `from` and `to` are peers. */
type SignalData = Packet<Negotiation> & { from: string; to: string };

const SIGNAL_TYPE = "call";
/** The time limit for sending a signal. It is short, because the channel repeats what is not acknowledged. */
const SIGNAL_MS = 4000;

/** This device's part in a call. It has one connection to each other participant that the cluster lists. */
export class Call {
  readonly room: string;
  readonly #chat: Chat;
  readonly #userId: number | undefined;
  readonly #notify: () => void;
  readonly #devices: Devices;
  readonly #membership: Membership;
  /** The other participants, in the order of joining. */
  #others: readonly { member: Member; connection: Connection }[] = [];
  readonly #unsubscribe: (() => void)[];
  #state: CallState = "starting";
  #end: CallEnd | undefined;
  /** How the call ended, if its message says that nobody joined. */
  #outcome: "declined" | "missed" | undefined;
  #participants: readonly Participant[] = [];
  #connectedAt: number | undefined;

  /** @internal */
  constructor(chat: Chat, room: string, seq: number | undefined, notify: () => void) {
    this.room = room;
    this.#chat = chat;
    this.#userId = chat.me?.id;
    this.#notify = notify;
    this.#devices = new Devices(() => {
      for (const { connection } of this.#others) {
        connection.devicesChanged();
      }
      notify();
    });
    this.#membership = new Membership(chat.quorate, room, seq, {
      listed: (members) => {
        this.#listed(members);
      },
      refused: ({ cause }) => {
        this.#close(cause === "call_ended" ? (this.#outcome ?? "completed") : "lost");
      },
    });
    this.#unsubscribe = this.#subscribe();
  }

  /** The seq of the call's message. A new call has none until it is `joined`. */
  get seq(): number | undefined {
    return this.#membership.seq;
  }

  get state(): CallState {
    return this.#state;
  }

  /** Set when the state is `ended`. */
  get end(): CallEnd | undefined {
    return this.#end;
  }

  /** The others in the call. Returns a new array whenever any of them has changed. */
  get participants(): readonly Participant[] {
    return this.#participants;
  }

  /** The value of `Date.now()` when the first participant was connected. */
  get connectedAt(): number | undefined {
    return this.#connectedAt;
  }

  get isMuted(): boolean {
    return this.#devices.isMuted;
  }

  /** This device's picture, while its camera is on. */
  get video(): MediaStream | undefined {
    return this.#devices.camera;
  }

  /** This device's screen, while it is shared. */
  get screen(): MediaStream | undefined {
    return this.#devices.screen;
  }

  /** False in the browsers of phones. */
  get canShareScreen(): boolean {
    return "navigator" in globalThis && "mediaDevices" in navigator && "getDisplayMedia" in navigator.mediaDevices;
  }

  /** The reason why the camera or the microphone is off against the user's wish. The call goes on without it. */
  get deviceError(): DeviceError | undefined {
    return this.#devices.error;
  }

  /** Rejects with a `DeviceError` if the microphone was unplugged and there is no other. */
  setMuted(isMuted: boolean): Promise<void> {
    return this.#devices.setMuted(isMuted);
  }

  /** Turns the camera on or off, also in a voice call. Rejects with a `DeviceError` if it cannot be used. */
  setCamera(isOn: boolean): Promise<void> {
    return this.#devices.setCamera(isOn);
  }

  /**
   * Shows a screen, window or tab in place of the camera. Call it from a click. Rejects with the browser's error if the
   * user chooses nothing.
   */
  setScreenSharing(isOn: boolean): Promise<void> {
    return this.#devices.setScreen(isOn);
  }

  /** Hangs up, and releases the microphone and the camera at once. */
  leave(): void {
    this.#close("left");
  }

  /** @internal The devices come first, so that nobody's phone rings for a caller without a microphone. */
  async enter(video: boolean): Promise<void> {
    try {
      await this.#devices.open(video);
      if (this.#state === "starting") {
        this.#state = "joining";
        const entered = this.#membership.enter(video);
        this.#notify();
        await entered;
      }
    } catch (error) {
      if (this.#state !== "ended") {
        this.#close("failed");
        throw error;
      }
    }
  }

  #subscribe(): (() => void)[] {
    const chat = this.#chat;
    const refreshIf = (condition: boolean) => {
      if (condition) {
        void this.#membership.refresh();
      }
    };
    const unload = () => {
      this.#close("left", { isUnloading: true });
    };
    const page: Partial<Pick<Window, "addEventListener" | "removeEventListener">> = globalThis;
    page.addEventListener?.("pagehide", unload);
    return [
      () => page.removeEventListener?.("pagehide", unload),
      chat.subscribe(() => {
        if (chat.me?.id !== this.#userId) {
          this.leave();
        }
      }),
      chat.on("signal", (signal) => {
        this.#receive(signal);
      }),
      chat.on("edit", ({ room, seq, attributes }) => {
        if (room === this.room && seq === this.seq) {
          const state = callRecordOf({ kind: "call", attributes })?.state;
          this.#outcome = state === "declined" || state === "missed" ? state : undefined;
          void this.#membership.refresh();
        }
      }),
      chat.on("redact", ({ room, seq }) => {
        refreshIf(room === this.room && seq === this.seq);
      }),
      chat.on("member", ({ room, user }) => {
        refreshIf(room === this.room && this.#participants.some((one) => one.user === user));
      }),
      chat.on("left", ({ room }) => {
        refreshIf(room === this.room);
      }),
    ];
  }

  #listed(members: readonly Member[]): void {
    const own = members.findIndex(({ user_id }) => user_id === this.#userId);
    if (members[own]?.peer !== this.#membership.peer) {
      this.#close(own < 0 ? "lost" : "replaced");
      return;
    }
    const before = this.#others;
    this.#others = members.flatMap((member, index) => {
      const known = before.find((one) => one.member.user_id === member.user_id && one.member.peer === member.peer);
      // The one who joined earlier makes the offers, because the later one already knows of both.
      return index === own ? [] : { member, connection: known?.connection ?? this.#connect(own < index) };
    });
    for (const { connection } of before) {
      if (!this.#memberOf(connection)) {
        connection.close();
      }
    }
    this.#state = "joined";
    this.#publish();
  }

  #memberOf(connection: Connection): Member | undefined {
    return this.#others.find((one) => one.connection === connection)?.member;
  }

  #connect(isOfferer: boolean): Connection {
    const { quorate } = this.#chat;
    const { room } = this;
    const connection: Connection = new Connection({
      isOfferer,
      devices: this.#devices,
      configuration: async () => {
        const { ice_servers, relay_only } = await quorate.get("/v1/calls/ice", { query: { room } });
        return { iceServers: ice_servers, iceTransportPolicy: relay_only ? "relay" : "all" };
      },
      signal: (packet) => {
        const member = this.#memberOf(connection);
        if (member) {
          const data: SignalData = { ...packet, from: this.#membership.peer, to: member.peer };
          const body = { type: SIGNAL_TYPE, to: member.user, data };
          quorate
            .post("/v1/rooms/{room}/signals", { path: { room }, body, deadlineMs: SIGNAL_MS })
            .catch(() => undefined);
        }
      },
      changed: () => {
        if (connection.state === "closed") {
          void this.#hungUp(connection);
        }
        this.#publish();
      },
    });
    return connection;
  }

  /** Accepts a signal only from a listed participant's user and device. */
  #receive({ room, type, sender, data }: Signal): void {
    const packet = (data ?? {}) as Partial<SignalData>;
    if (room === this.room && type === SIGNAL_TYPE && packet.to === this.#membership.peer) {
      const other = this.#others.find(({ member }) => member.user === sender && member.peer === packet.from);
      other?.connection.channel.receive(packet);
    }
  }

  /** Ends a direct call whose other side has hung up but could not tell the cluster, as after a sign-out. */
  async #hungUp(connection: Connection): Promise<void> {
    await this.#membership.refresh();
    if (this.#memberOf(connection) && this.#chat.room(this.room)?.summary.kind === "direct") {
      this.#close("completed");
    }
  }

  #close(end: CallEnd, options?: { isUnloading: boolean }): void {
    if (this.#state === "ended") {
      return;
    }
    this.#state = "ended";
    this.#end = end;
    this.#devices.close();
    this.#membership.leave(options);
    for (const { connection } of this.#others) {
      connection.close();
    }
    this.#others = [];
    for (const unsubscribe of this.#unsubscribe) {
      unsubscribe();
    }
    this.#publish();
  }

  #publish(): void {
    this.#participants = this.#others
      .filter(({ connection }) => connection.state !== "closed")
      .map(({ member: { user, user_id, peer }, connection: { state, isMuted, audio, video, isSharingScreen } }) => {
        return { user, userId: user_id, peer, state, isMuted, audio, video, isSharingScreen };
      });
    if (this.#participants.some(({ state }) => state === "connected")) {
      this.#connectedAt ??= Date.now();
    }
    this.#notify();
  }
}

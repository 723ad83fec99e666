import { sleep } from "../util/time.js";
import { Channel, type Packet } from "./channel.js";
import type { Devices } from "./devices.js";
import { isCount } from "./record.js";

/** A connection keeps trying while it is `failed`. It is `closed` when the other side has hung up. */
export type ConnectionState = "connecting" | "connected" | "reconnecting" | "failed" | "closed";

export interface Negotiation {
  /** How often the `RTCPeerConnection` has been replaced. A higher number makes the receiver replace its own. */
  generation: number;
  sdp?: string;
  candidate?: RTCIceCandidateInit;
}

export interface ConnectionContext {
  /** Whether this side makes the offers. The other side only answers, so offers never collide. */
  readonly isOfferer: boolean;
  readonly devices: Devices;
  /** Returns the ICE servers with fresh credentials. */
  configuration(): Promise<RTCConfiguration>;
  signal(packet: Packet<Negotiation>): void;
  changed(): void;
}

/** The time for one attempt to connect. Browsers do not report a failure if they have found no candidates to try. */
const CONNECT_MS = 10_000;
/** A connection often recovers by itself within this time. */
const RECOVER_MS = 2000;
const RETRY_MS = 2000;
const VIDEO_BITS_PER_S_MAX = 800_000;
/** The maximum number of received messages that wait for their turn. Further ones are dropped. */
const STEPS_MAX = 200;

/**
 * The WebRTC connection to one other participant. The first offer has audio, video and a data channel in both
 * directions. So muting and the camera need no negotiation, and work while the cluster is unreachable.
 *
 * An ICE restart repairs a broken connection. If it cannot, both sides replace their `RTCPeerConnection`.
 */
export class Connection {
  state: ConnectionState = "connecting";
  /** Whether the other side has muted its microphone. */
  isMuted = false;
  /** Whether the other side's picture is its screen. */
  isSharingScreen = false;
  audio: MediaStream | undefined;
  readonly channel: Channel<Negotiation>;
  readonly #context: ConnectionContext;
  #generation = 0;
  #rtc!: RTCPeerConnection;
  /** Carries the state of microphone and camera. */
  #data!: RTCDataChannel;
  #video: MediaStream | undefined;
  #hasCamera = false;
  #isOffering = false;
  #lastStep = Promise.resolve();
  #steps = 0;
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(context: ConnectionContext) {
    this.#context = context;
    this.channel = new Channel(
      (packet) => {
        context.signal(packet);
      },
      (message) => {
        this.#enqueue(() => this.#receive(message));
      },
    );
    this.#open();
    this.#restartAfter(CONNECT_MS, "failed");
    this.#offer();
  }

  /** The other side's picture, while its camera is on. */
  get video(): MediaStream | undefined {
    return this.#hasCamera ? this.#video : undefined;
  }

  /** Sends the current tracks of microphone and camera, and their state. */
  devicesChanged(): void {
    if (this.state === "closed") {
      return;
    }
    const { microphone, camera, screen, isMuted } = this.#context.devices;
    const picture = screen ?? camera;
    for (const { sender, receiver } of this.#rtc.getTransceivers()) {
      const track = receiver.track.kind === "audio" ? microphone : picture?.getTracks()[0];
      sender.replaceTrack(track ?? null).catch(() => undefined);
    }
    if (this.#data.readyState === "open") {
      // Earlier releases read two words, and so show a screen as a camera.
      this.#data.send(`${isMuted ? "muted" : ""} ${picture ? "camera" : ""} ${screen ? "screen" : ""}`);
    }
  }

  close(): void {
    this.state = "closed";
    clearTimeout(this.#timer);
    this.channel.close();
    this.#rtc.close();
  }

  #open(): void {
    const generation = this.#generation;
    const rtc = (this.#rtc = new RTCPeerConnection({ bundlePolicy: "max-bundle" }));
    this.#data = rtc.createDataChannel("state", { negotiated: true, id: 0 });
    if (this.#context.isOfferer) {
      rtc.addTransceiver("audio");
      rtc.addTransceiver("video");
    }
    rtc.onicecandidate = ({ candidate }) => {
      if (candidate?.candidate) {
        // Wait for the running step, so that the candidate follows its description.
        this.#enqueue(() => {
          this.channel.send({ generation, candidate: candidate.toJSON() });
        });
      }
    };
    // Sound has a stream of its own, because a media element stays silent until its video track has a frame.
    rtc.ontrack = ({ track }) => {
      if (track.kind === "audio") {
        this.audio = new MediaStream([track]);
      } else {
        this.#video = new MediaStream([track]);
      }
      this.#context.changed();
    };
    rtc.onconnectionstatechange = () => {
      if (rtc.connectionState === "connected") {
        clearTimeout(this.#timer);
        this.#setState("connected");
      } else if (this.state === "connected") {
        this.#setState("reconnecting");
        this.#restartAfter(RECOVER_MS, "reconnecting");
      }
    };
    this.#data.onopen = () => {
      this.devicesChanged();
      this.#limitBitrate();
    };
    this.#data.onmessage = ({ data }) => {
      const words = String(data).split(" ", 3);
      this.isMuted = words.includes("muted");
      this.#hasCamera = words.includes("camera");
      this.isSharingScreen = words.includes("screen");
      this.#context.changed();
    };
    this.#data.onclose = () => {
      if (this.state === "connected") {
        this.close();
        this.#context.changed();
      } else {
        // This is no hang-up. Firefox closes the channel when ICE fails, and a restart does not open it again.
        this.#enqueue(() => {
          this.#replace(generation + 1);
        });
      }
    };
  }

  /** Goes on with a new `RTCPeerConnection`. Call it only in a step, because closing leaves promises pending. */
  #replace(generation: number): void {
    if (generation <= this.#generation || this.state === "closed") {
      return;
    }
    this.#data.onclose = null;
    this.#rtc.close();
    this.#generation = generation;
    this.#isOffering = false;
    this.#open();
    this.channel.send({ generation });
    this.#setState("failed");
    // The offer waits, so that a connection that fails at once is not replaced in a tight loop.
    this.#restartAfter(RETRY_MS, "failed");
  }

  /** Restarts ICE and shows `state`, unless the connection is established in time. */
  #restartAfter(ms: number, state: ConnectionState): void {
    clearTimeout(this.#timer);
    if (this.state !== "closed") {
      this.#timer = setTimeout(() => {
        this.#restartAfter(CONNECT_MS, "failed");
        this.#offer();
        this.#setState(state);
      }, ms);
    }
  }

  /** Makes an offer, unless the last one still waits for its answer. The channel repeats that one. */
  #offer(): void {
    if (!this.#context.isOfferer || this.#isOffering) {
      return;
    }
    this.#isOffering = true;
    this.#enqueue(async () => {
      try {
        await this.#configure();
        this.#rtc.restartIce();
        await this.#describe();
      } catch (error) {
        this.#isOffering = false;
        throw error;
      }
    });
  }

  async #receive({ generation, sdp, candidate }: Negotiation): Promise<void> {
    if (!isCount(generation) || generation < this.#generation) {
      return;
    }
    this.#replace(generation);
    if (candidate) {
      await this.#rtc.addIceCandidate(candidate);
    } else if (sdp !== undefined) {
      await this.#accept(sdp).catch(() => {
        // Start over, because no side repeats a description. A live connection stays, because closing it hangs up.
        if (this.state !== "connected") {
          this.#replace(generation + 1);
        }
      });
    }
  }

  /** Takes the answer, or takes the offer and answers it. */
  async #accept(sdp: string): Promise<void> {
    const rtc = this.#rtc;
    if (this.#context.isOfferer) {
      this.#isOffering = false;
      await rtc.setRemoteDescription({ type: "answer", sdp });
    } else {
      await this.#configure();
      await rtc.setRemoteDescription({ type: "offer", sdp });
      for (const transceiver of rtc.getTransceivers()) {
        transceiver.direction = "sendrecv";
      }
      await this.#describe();
    }
    if (rtc.connectionState !== "connected") {
      this.#restartAfter(CONNECT_MS, "failed");
    }
  }

  /** Tries until the connection is closed, because the other side waits for this step and does not repeat it. */
  async #configure(): Promise<void> {
    let configuration: RTCConfiguration | undefined;
    while (!configuration && this.state !== "closed") {
      configuration = await this.#context.configuration().catch(() => sleep(RETRY_MS).then(() => undefined));
    }
    this.#rtc.setConfiguration({ ...this.#rtc.getConfiguration(), ...configuration });
  }

  /** Creates the offer or the answer, and sends it. */
  async #describe(): Promise<void> {
    this.devicesChanged();
    await this.#rtc.setLocalDescription();
    this.channel.send({ generation: this.#generation, sdp: this.#rtc.localDescription?.sdp ?? "" });
  }

  #limitBitrate(): void {
    for (const { sender, receiver } of this.#rtc.getTransceivers()) {
      const parameters = sender.getParameters();
      if (receiver.track.kind === "video" && parameters.encodings[0]) {
        parameters.encodings[0].maxBitrate = VIDEO_BITS_PER_S_MAX;
        sender.setParameters(parameters).catch(() => undefined);
      }
    }
  }

  /** Runs the steps of the negotiation one at a time. If a step fails, the connection times out and restarts. */
  #enqueue(step: () => Promise<void> | void): void {
    if (this.#steps < STEPS_MAX) {
      this.#steps += 1;
      const done = () => {
        this.#steps -= 1;
      };
      this.#lastStep = this.#lastStep.then(step).then(done, done);
    }
  }

  #setState(state: ConnectionState): void {
    if (this.state !== "closed") {
      this.state = state;
      this.#context.changed();
    }
  }
}

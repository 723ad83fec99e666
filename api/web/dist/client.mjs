/* @quorate/client for browsers and Node. Licence: Apache-2.0. How to use it: api/sdk/typescript/README.md */
var __defProp = Object.defineProperty;
var __getOwnPropNames = Object.getOwnPropertyNames;
var __esm = (fn, res, err) => function __init() {
  if (err) throw err[0];
  try {
    return fn && (res = (0, fn[__getOwnPropNames(fn)[0]])(fn = 0)), res;
  } catch (e) {
    throw err = [e], e;
  }
};
var __export = (target, all) => {
  for (var name in all)
    __defProp(target, name, { get: all[name], enumerable: true });
};

// ../sdk/typescript/src/error.ts
function hasCode(error, code) {
  return error instanceof QuorateError && error.code === code;
}
function isRefusal(error) {
  return error instanceof QuorateError && (!error.retryable || error.cause !== void 0);
}
function isFromElsewhere(error) {
  return error.code === "bad_request" && error.requestId === "";
}
function sessionError(sessionFault, detail) {
  return new QuorateError({ code: "unauthenticated", status: 401, retryable: false, detail, sessionFault });
}
function isUserChange(error) {
  return error instanceof QuorateError && error.sessionFault === "user_changed";
}
function withOutcome(error, outcome) {
  if (!(error instanceof QuorateError)) {
    return error;
  }
  const { code, status, detail, requestId, retryable, cause, search: search2, sessionFault } = error;
  const problem = { code, status, detail, request_id: requestId, retryable, cause, search: search2, outcome };
  return new QuorateError({ ...problem, sessionFault }, error.retryAfterMs);
}
var QuorateError;
var init_error = __esm({
  "../sdk/typescript/src/error.ts"() {
    "use strict";
    QuorateError = class extends Error {
      name = "QuorateError";
      code;
      /** The HTTP status, or 0 if no node responded. */
      status;
      detail;
      /** The id of the request in the node's log. Empty if no node responded. */
      requestId;
      /** Whether the same request may succeed later. */
      retryable;
      /** `unknown`: the write may have been applied. Repeating it with the same key or `client_id` is safe. */
      outcome;
      /**
       * Tells apart errors with the same code: `quota`, `slow_mode`, `suspended`, `read_only`, `check`, `second_factor`,
       * `confirmation`, `guesses`, `encrypted`, `call_ended`, `call_full` or `not_in_call`.
       */
      cause;
      /** For `quota`, `slow_mode` and `guesses`, how long to wait before the request can succeed. */
      retryAfterMs;
      /**
       * `user_changed`: the call's user is no longer signed in, or `getJwt` gave another user's token. `jwt_unavailable`:
       * `getJwt` failed.
       */
      sessionFault;
      /** For a wrong operator of a search: the `reason`, and what was typed. With it, an app can word the error itself. */
      search;
      constructor(problem, retryAfterMs) {
        super(problem.detail === "" ? problem.title : problem.detail);
        this.code = problem.code ?? "unreachable";
        this.status = problem.status ?? 0;
        this.detail = problem.detail;
        this.requestId = problem.request_id ?? "";
        this.retryable = problem.retryable ?? true;
        this.outcome = problem.outcome === "unknown" ? "unknown" : "not_applied";
        this.cause = problem.cause ?? void 0;
        this.retryAfterMs = retryAfterMs;
        this.sessionFault = problem.sessionFault;
        this.search = problem.search;
      }
    };
  }
});

// ../sdk/typescript/src/util/abort.ts
function abortWith(controller, reason) {
  const signal = controller.signal;
  if (!signal.aborted && !("reason" in signal)) {
    Object.defineProperty(signal, "reason", { value: reason });
  }
  controller.abort(reason);
}
function abortReason(signal) {
  if (!signal?.aborted || signal.reason !== void 0) {
    return signal?.reason;
  }
  const reason = defaultReasons.get(signal) ?? namedError("AbortError", "the call was aborted");
  defaultReasons.set(signal, reason);
  return reason;
}
function throwIfAborted(signal) {
  if (signal?.aborted) {
    throw abortReason(signal);
  }
}
async function withTimeLimit(ms, work) {
  const limit = new AbortController();
  const timer = setTimeout(() => {
    limit.abort();
  }, ms);
  timer.unref?.();
  try {
    return await work(limit.signal);
  } finally {
    clearTimeout(timer);
  }
}
function namedError(name, message) {
  return typeof DOMException === "function" ? new DOMException(message, name) : Object.assign(new Error(message), { name });
}
var defaultReasons;
var init_abort = __esm({
  "../sdk/typescript/src/util/abort.ts"() {
    "use strict";
    defaultReasons = /* @__PURE__ */ new WeakMap();
  }
});

// ../sdk/typescript/src/util/time.ts
function sleep(ms, ...signals) {
  return wait(ms, signals, false);
}
function sleepInBackground(ms, ...signals) {
  return wait(ms, signals, true);
}
async function wait(ms, signals, isInBackground) {
  signals.forEach(throwIfAborted);
  await new Promise((resolve) => {
    const done = () => {
      clearTimeout(timer);
      signals.forEach((signal) => signal?.removeEventListener("abort", done));
      resolve();
    };
    const timer = setTimeout(done, Math.min(ms, TIMER_MAX_MS));
    if (isInBackground) {
      timer.unref?.();
    }
    signals.forEach((signal) => signal?.addEventListener("abort", done));
  });
  signals.forEach(throwIfAborted);
}
function onOnline(listener) {
  const page = globalThis;
  page.addEventListener?.("online", listener);
  return () => page.removeEventListener?.("online", listener);
}
function onFreezeChange(listener) {
  const page = globalThis;
  const listening = new AbortController();
  for (const name of ["freeze", "resume"]) {
    page.document?.addEventListener(
      name,
      () => {
        listener(name === "freeze");
      },
      { signal: listening.signal }
    );
  }
  return () => {
    listening.abort();
  };
}
var TIMER_MAX_MS;
var init_time = __esm({
  "../sdk/typescript/src/util/time.ts"() {
    "use strict";
    init_abort();
    TIMER_MAX_MS = 2 ** 31 - 1;
  }
});

// ../sdk/typescript/src/client/path.ts
function pathOf(template, names = {}, query = {}) {
  const path = template.replace(/\{(\w+)\}/g, (_, key) => {
    const name = String(names[key] ?? "");
    if (name === "" || name === "." || name === "..") {
      throw new TypeError(`${key}: ${JSON.stringify(name)} cannot be used in a path`);
    }
    return encodeURIComponent(name);
  });
  const parameters = Object.entries(query).flatMap(
    ([key, value = []]) => [value].flat().map((one) => `${encodeURIComponent(key)}=${encodeURIComponent(one)}`)
  );
  return parameters.length === 0 ? path : `${path}?${parameters.join("&")}`;
}
var init_path = __esm({
  "../sdk/typescript/src/client/path.ts"() {
    "use strict";
  }
});

// ../sdk/typescript/src/util/coalesce.ts
function coalesce(work) {
  let running;
  let queued;
  const run = () => {
    queued = void 0;
    running = work().finally(() => {
      running = void 0;
    });
    return running;
  };
  return () => queued ?? (running ? queued = running.then(run, run) : run());
}
var init_coalesce = __esm({
  "../sdk/typescript/src/util/coalesce.ts"() {
    "use strict";
  }
});

// ../sdk/typescript/src/util/utf8.ts
function toUtf8(text) {
  if (typeof TextEncoder === "function") {
    return new TextEncoder().encode(text);
  }
  const whole = text.replace(/[\ud800-\udbff][\udc00-\udfff]|[\ud800-\udfff]/g, (unit) => unit[1] ? unit : "�");
  const bytes = encodeURIComponent(whole).match(/%..|./g) ?? [];
  return Uint8Array.from(bytes, (byte) => byte[1] ? parseInt(byte.slice(1), 16) : byte.charCodeAt(0));
}
function fromUtf8(bytes) {
  if (typeof TextDecoder === "function") {
    return new TextDecoder("utf-8", { ignoreBOM: true }).decode(bytes);
  }
  return decodeURIComponent(Array.from(bytes, (byte) => `%${byte.toString(16).padStart(2, "0")}`).join(""));
}
function boundaryAt(bytes, byte) {
  let offset = Math.min(byte, bytes.length);
  while (((bytes[offset] ?? 0) & 192) === 128) {
    offset -= 1;
  }
  return offset;
}
var init_utf8 = __esm({
  "../sdk/typescript/src/util/utf8.ts"() {
    "use strict";
  }
});

// ../sdk/typescript/src/util/random.ts
function randomId() {
  const runtime = globalThis;
  const bytes = runtime.crypto?.getRandomValues?.(new Uint8Array(16)) ?? uniqueBytes();
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");
}
function uniqueBytes() {
  const now = Date.now();
  return Uint8Array.from({ length: 16 }, (_, index) => index < 5 ? now / 256 ** index : Math.random() * 256);
}
var init_random = __esm({
  "../sdk/typescript/src/util/random.ts"() {
    "use strict";
  }
});

// ../sdk/typescript/src/call/record.ts
function callRecordOf({ kind, attributes }) {
  const call = attributes?.call;
  const state = STATES.find((one) => one === call?.state);
  if (kind !== "call" || !call || !state) {
    return void 0;
  }
  return {
    video: call.video === true,
    state,
    isRunning: state === "waiting" || state === "active",
    present: idsOf(call.present),
    joined: idsOf(call.joined),
    durationMs: isCount(call.duration_ms) ? call.duration_ms : 0
  };
}
function idsOf(value) {
  return Array.isArray(value) ? value.filter(isCount) : [];
}
function isCount(value) {
  return typeof value === "number" && Number.isSafeInteger(value) && value >= 0;
}
var STATES;
var init_record = __esm({
  "../sdk/typescript/src/call/record.ts"() {
    "use strict";
    STATES = ["waiting", "active", "completed", "missed", "declined"];
  }
});

// ../sdk/typescript/src/call/channel.ts
var BATCH_MS, RESEND_MIN_MS, RESEND_MAX_MS, PACKET_BYTES_MAX, QUEUE_MAX, Channel;
var init_channel = __esm({
  "../sdk/typescript/src/call/channel.ts"() {
    "use strict";
    init_utf8();
    init_record();
    BATCH_MS = 20;
    RESEND_MIN_MS = 1e3;
    RESEND_MAX_MS = 4e3;
    PACKET_BYTES_MAX = 15e3;
    QUEUE_MAX = 200;
    Channel = class {
      #transmit;
      #deliver;
      #queue = [];
      /** The number of the first message in the queue. */
      #first = 0;
      #received = 0;
      #resendMs = RESEND_MIN_MS;
      #timer;
      #isClosed = false;
      constructor(transmit, deliver) {
        this.#transmit = transmit;
        this.#deliver = deliver;
      }
      send(message) {
        if (this.#queue.length < QUEUE_MAX) {
          this.#queue.push(message);
          this.#schedule(BATCH_MS);
        }
      }
      /** Takes a packet of the other side, and ignores a malformed one. */
      receive({ received, first, messages }) {
        if (this.#isClosed || !isCount(received) || !isCount(first) || !Array.isArray(messages) || first > this.#received) {
          return;
        }
        const acknowledged = this.#queue.splice(0, Math.max(received - this.#first, 0)).length;
        this.#first += acknowledged;
        if (acknowledged > 0) {
          this.#resendMs = RESEND_MIN_MS;
        }
        const fresh = messages.slice(this.#received - first);
        this.#received += fresh.length;
        if (fresh.length > 0 || acknowledged > 0 && this.#queue.length > 0) {
          this.#schedule(BATCH_MS);
        } else if (messages.length > 0) {
          this.#transmit({ received: this.#received, first: this.#first, messages: [] });
        }
        fresh.forEach((message) => {
          this.#deliver(message);
        });
      }
      close() {
        this.#isClosed = true;
        clearTimeout(this.#timer);
      }
      #schedule(ms, isResend = false) {
        clearTimeout(this.#timer);
        if (!this.#isClosed) {
          this.#timer = setTimeout(() => {
            if (!isResend || this.#queue.length > 0) {
              this.#flush();
            }
          }, ms);
        }
      }
      #flush() {
        let bytes = 0;
        const messages = this.#queue.filter((message, index) => {
          bytes += toUtf8(JSON.stringify(message)).length + ",".length;
          return index === 0 || bytes <= PACKET_BYTES_MAX;
        });
        if (messages.length > 0) {
          this.#schedule(this.#resendMs, true);
          this.#resendMs = Math.min(1.5 * this.#resendMs, RESEND_MAX_MS);
        }
        this.#transmit({ received: this.#received, first: this.#first, messages });
      }
    };
  }
});

// ../sdk/typescript/src/call/connection.ts
var CONNECT_MS, RECOVER_MS, RETRY_MS, VIDEO_BITS_PER_S_MAX, STEPS_MAX, Connection2;
var init_connection = __esm({
  "../sdk/typescript/src/call/connection.ts"() {
    "use strict";
    init_time();
    init_channel();
    init_record();
    CONNECT_MS = 1e4;
    RECOVER_MS = 2e3;
    RETRY_MS = 2e3;
    VIDEO_BITS_PER_S_MAX = 8e5;
    STEPS_MAX = 200;
    Connection2 = class {
      state = "connecting";
      /** Whether the other side has muted its microphone. */
      isMuted = false;
      /** Whether the other side's picture is its screen. */
      isSharingScreen = false;
      audio;
      channel;
      #context;
      #generation = 0;
      #rtc;
      /** Carries the state of microphone and camera. */
      #data;
      #video;
      #hasCamera = false;
      #isOffering = false;
      #lastStep = Promise.resolve();
      #steps = 0;
      #timer;
      constructor(context) {
        this.#context = context;
        this.channel = new Channel(
          (packet) => {
            context.signal(packet);
          },
          (message) => {
            this.#enqueue(() => this.#receive(message));
          }
        );
        this.#open();
        this.#restartAfter(CONNECT_MS, "failed");
        this.#offer();
      }
      /** The other side's picture, while its camera is on. */
      get video() {
        return this.#hasCamera ? this.#video : void 0;
      }
      /** Sends the current tracks of microphone and camera, and their state. */
      devicesChanged() {
        if (this.state === "closed") {
          return;
        }
        const { microphone, camera, screen, isMuted } = this.#context.devices;
        const picture = screen ?? camera;
        for (const { sender, receiver } of this.#rtc.getTransceivers()) {
          const track = receiver.track.kind === "audio" ? microphone : picture?.getTracks()[0];
          sender.replaceTrack(track ?? null).catch(() => void 0);
        }
        if (this.#data.readyState === "open") {
          this.#data.send(`${isMuted ? "muted" : ""} ${picture ? "camera" : ""} ${screen ? "screen" : ""}`);
        }
      }
      close() {
        this.state = "closed";
        clearTimeout(this.#timer);
        this.channel.close();
        this.#rtc.close();
      }
      #open() {
        const generation = this.#generation;
        const rtc = this.#rtc = new RTCPeerConnection({ bundlePolicy: "max-bundle" });
        this.#data = rtc.createDataChannel("state", { negotiated: true, id: 0 });
        if (this.#context.isOfferer) {
          rtc.addTransceiver("audio");
          rtc.addTransceiver("video");
        }
        rtc.onicecandidate = ({ candidate }) => {
          if (candidate?.candidate) {
            this.#enqueue(() => {
              this.channel.send({ generation, candidate: candidate.toJSON() });
            });
          }
        };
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
            this.#enqueue(() => {
              this.#replace(generation + 1);
            });
          }
        };
      }
      /** Goes on with a new `RTCPeerConnection`. Call it only in a step, because closing leaves promises pending. */
      #replace(generation) {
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
        this.#restartAfter(RETRY_MS, "failed");
      }
      /** Restarts ICE and shows `state`, unless the connection is established in time. */
      #restartAfter(ms, state) {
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
      #offer() {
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
      async #receive({ generation, sdp, candidate }) {
        if (!isCount(generation) || generation < this.#generation) {
          return;
        }
        this.#replace(generation);
        if (candidate) {
          await this.#rtc.addIceCandidate(candidate);
        } else if (sdp !== void 0) {
          await this.#accept(sdp).catch(() => {
            if (this.state !== "connected") {
              this.#replace(generation + 1);
            }
          });
        }
      }
      /** Takes the answer, or takes the offer and answers it. */
      async #accept(sdp) {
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
      async #configure() {
        let configuration;
        while (!configuration && this.state !== "closed") {
          configuration = await this.#context.configuration().catch(() => sleep(RETRY_MS).then(() => void 0));
        }
        this.#rtc.setConfiguration({ ...this.#rtc.getConfiguration(), ...configuration });
      }
      /** Creates the offer or the answer, and sends it. */
      async #describe() {
        this.devicesChanged();
        await this.#rtc.setLocalDescription();
        this.channel.send({ generation: this.#generation, sdp: this.#rtc.localDescription?.sdp ?? "" });
      }
      #limitBitrate() {
        for (const { sender, receiver } of this.#rtc.getTransceivers()) {
          const parameters = sender.getParameters();
          if (receiver.track.kind === "video" && parameters.encodings[0]) {
            parameters.encodings[0].maxBitrate = VIDEO_BITS_PER_S_MAX;
            sender.setParameters(parameters).catch(() => void 0);
          }
        }
      }
      /** Runs the steps of the negotiation one at a time. If a step fails, the connection times out and restarts. */
      #enqueue(step) {
        if (this.#steps < STEPS_MAX) {
          this.#steps += 1;
          const done = () => {
            this.#steps -= 1;
          };
          this.#lastStep = this.#lastStep.then(step).then(done, done);
        }
      }
      #setState(state) {
        if (this.state !== "closed") {
          this.state = state;
          this.#context.changed();
        }
      }
    };
  }
});

// ../sdk/typescript/src/call/device-error.ts
var MESSAGES, DeviceError;
var init_device_error = __esm({
  "../sdk/typescript/src/call/device-error.ts"() {
    "use strict";
    MESSAGES = {
      insecure_origin: "browsers offer it only to pages on https or localhost",
      unsupported: "this runtime has no WebRTC",
      denied: "the user or the browser has denied the permission",
      missing: "there is none",
      busy: "it does not start, and may be in use by another program"
    };
    DeviceError = class extends Error {
      constructor(device, reason, cause) {
        super(`cannot use the ${device}: ${MESSAGES[reason]}`, { cause });
        this.device = device;
        this.reason = reason;
      }
      device;
      reason;
      name = "DeviceError";
    };
  }
});

// ../sdk/typescript/src/call/devices.ts
function reasonOf2(error) {
  const { name } = error;
  if (name === "NotAllowedError" || name === "SecurityError") {
    return "denied";
  }
  return name === "NotFoundError" || name === "OverconstrainedError" ? "missing" : "busy";
}
var MICROPHONE, CAMERA, SCREEN, Devices;
var init_devices = __esm({
  "../sdk/typescript/src/call/devices.ts"() {
    "use strict";
    init_device_error();
    MICROPHONE = { echoCancellation: true, noiseSuppression: true, autoGainControl: true };
    CAMERA = { width: 640, height: 360, frameRate: 24, facingMode: "user" };
    SCREEN = { width: { max: 1920 }, height: { max: 1080 }, frameRate: { max: 10 } };
    Devices = class {
      microphone;
      /** The camera's picture, while it is on. */
      camera;
      /** The shared screen. It is sent in place of the camera's picture. */
      screen;
      /** The reason why a device is off although the user did not turn it off. */
      error;
      #changed;
      #wantsMicrophone = true;
      #wantsCamera = false;
      #wantsScreen = false;
      #isClosed = false;
      constructor(changed) {
        this.#changed = changed;
      }
      get isMuted() {
        return !this.#wantsMicrophone;
      }
      /** Opens the microphone, or throws. A camera that cannot be used only sets `error`. */
      async open(withCamera) {
        if (!("isSecureContext" in globalThis) || !("RTCPeerConnection" in globalThis)) {
          throw new DeviceError("microphone", "unsupported");
        }
        if (!isSecureContext) {
          throw new DeviceError("microphone", "insecure_origin");
        }
        this.#wantsCamera = withCamera;
        if (withCamera) {
          await this.#capture("camera", { audio: MICROPHONE, video: CAMERA }).catch(() => void 0);
        }
        if (!this.microphone) {
          await this.#capture("microphone", { audio: MICROPHONE });
        }
      }
      async setMuted(isMuted) {
        this.#wantsMicrophone = !isMuted;
        this.#apply();
        if (!isMuted && !this.microphone) {
          await this.#capture("microphone", { audio: MICROPHONE });
        }
      }
      async setCamera(isOn) {
        this.#wantsCamera = isOn;
        this.#apply();
        if (isOn && !this.camera) {
          await this.#capture("camera", { video: CAMERA });
        }
      }
      async setScreen(isOn) {
        this.#wantsScreen = isOn && !this.#isClosed;
        if (this.#wantsScreen && !this.screen) {
          const stream = await navigator.mediaDevices.getDisplayMedia({ video: SCREEN });
          this.#stopScreen();
          this.screen = stream;
          for (const track of stream.getTracks()) {
            track.contentHint = "detail";
            track.onended = () => void this.setScreen(false);
          }
        }
        this.#apply();
      }
      /** Releases the devices, and also those that the browser grants later. */
      close() {
        this.#isClosed = true;
        this.#wantsCamera = this.#wantsScreen = false;
        this.microphone?.stop();
        this.microphone = void 0;
        this.#stopCamera();
        this.#stopScreen();
      }
      async #capture(device, constraints) {
        if (this.#isClosed) {
          return;
        }
        try {
          const stream = await navigator.mediaDevices.getUserMedia(constraints);
          for (const track of stream.getTracks()) {
            this.#keepOrStop(track);
          }
          if (this.error?.device === device) {
            this.error = void 0;
          }
        } catch (cause) {
          this.error = new DeviceError(device, reasonOf2(cause), cause);
          if (device === "camera") {
            this.#wantsCamera = false;
          } else {
            this.#wantsMicrophone = false;
          }
          throw this.error;
        } finally {
          this.#apply();
        }
      }
      /** The user may have changed their mind while the browser was asking. A track ends if its device is unplugged. */
      #keepOrStop(track) {
        if (!this.#isClosed && track.kind === "audio" && !this.microphone) {
          this.microphone = track;
          track.onended = () => {
            this.microphone = void 0;
            this.setMuted(this.isMuted).catch(() => void 0);
          };
        } else if (!this.#isClosed && track.kind === "video" && !this.camera) {
          this.camera = new MediaStream([track]);
          track.onended = () => {
            this.error = new DeviceError("camera", "missing");
            void this.setCamera(false);
          };
        } else {
          track.stop();
        }
      }
      #apply() {
        if (this.microphone) {
          this.microphone.enabled = this.#wantsMicrophone;
        }
        if (!this.#wantsCamera) {
          this.#stopCamera();
        }
        if (!this.#wantsScreen) {
          this.#stopScreen();
        }
        this.#changed();
      }
      #stopScreen() {
        this.screen?.getTracks()[0]?.stop();
        this.screen = void 0;
      }
      /** Stops the track, because a track that is only disabled can keep the camera's light on. */
      #stopCamera() {
        this.camera?.getTracks()[0]?.stop();
        this.camera = void 0;
      }
    };
  }
});

// ../sdk/typescript/src/call/membership.ts
var RENEW_MS, RETRY_MS2, FINAL_CODES, Membership;
var init_membership = __esm({
  "../sdk/typescript/src/call/membership.ts"() {
    "use strict";
    init_path();
    init_error();
    init_coalesce();
    init_random();
    init_time();
    init_abort();
    RENEW_MS = 15e3;
    RETRY_MS2 = 1e3;
    FINAL_CODES = ["conflict", "forbidden", "not_found", "not_a_member", "banned", "unauthenticated"];
    Membership = class {
      /** Identifies this device in this call. */
      peer = randomId();
      /** Loads the participants. Requests run one at a time, so that an old list never replaces a newer one. */
      refresh = coalesce(() => this.#refresh());
      seq;
      #quorate;
      #room;
      #handlers;
      #stopped = new AbortController();
      #hasAsked = false;
      #hasJoined = false;
      #isRenewalDue = false;
      constructor(quorate, room, seq, handlers) {
        this.#quorate = quorate;
        this.#room = room;
        this.seq = seq;
        this.#handlers = handlers;
      }
      /** Joins the call, or starts one if there is no `seq`. The request is not aborted, because it may be applied anyway. */
      async enter(video) {
        const [quorate, room, { seq, peer }] = [this.#quorate, this.#room, this];
        this.#hasAsked = true;
        const call = await (seq === void 0 ? quorate.post("/v1/rooms/{room}/calls", { path: { room }, body: { peer, video }, withoutKey: true }) : quorate.post("/v1/rooms/{room}/calls/{seq}/join", this.#input(seq)));
        this.seq = call.seq;
        if (this.#stopped.signal.aborted) {
          this.leave();
          return;
        }
        this.#hasJoined = true;
        this.#handlers.listed(call.participants);
        void this.refresh();
        this.#renewRegularly().catch(() => void 0);
      }
      /** Stops renewing, and tells the cluster. If that fails, the cluster removes the participant by itself. */
      leave({ isUnloading = false } = {}) {
        this.#stopped.abort();
        if (!this.#hasAsked || this.seq === void 0) {
          return;
        }
        const input = this.#input(this.seq);
        const route = "/v1/rooms/{room}/calls/{seq}/leave";
        const { node, session } = this.#quorate;
        const request = isUnloading && session ? fetch(node + pathOf(route, input.path), {
          method: "POST",
          headers: { authorization: `Bearer ${session.token}`, "content-type": "application/json" },
          body: JSON.stringify(input.body),
          credentials: "omit",
          keepalive: true
        }) : this.#quorate.post(route, input);
        request.catch(() => void 0);
      }
      /** Each timer starts after a response. Browsers slow down only chains of timers in a hidden page. */
      async #renewRegularly() {
        for (; ; ) {
          await sleep(RENEW_MS, this.#stopped.signal);
          this.#isRenewalDue = true;
          await this.refresh();
        }
      }
      /** Tries until a node answers. The call goes on meanwhile, however long that takes. */
      async #refresh() {
        const { signal } = this.#stopped;
        while (this.#hasJoined && this.seq !== void 0 && !signal.aborted) {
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
            await sleep(RETRY_MS2, signal).catch(() => void 0);
          }
        }
      }
      async #load(seq, signal) {
        const input = { ...this.#input(seq), signal };
        if (this.#isRenewalDue) {
          try {
            const { participants } = await this.#quorate.post("/v1/rooms/{room}/calls/{seq}/renew", input);
            this.#isRenewalDue = false;
            return participants;
          } catch (error) {
            if (!(error instanceof QuorateError && error.cause === "not_in_call")) {
              throw error;
            }
          }
        }
        return (await this.#quorate.get("/v1/rooms/{room}/calls/{seq}", { path: input.path, signal })).participants;
      }
      #input(seq) {
        return { path: { room: this.#room, seq }, body: { peer: this.peer }, withoutKey: true };
      }
    };
  }
});

// ../sdk/typescript/src/call/call.ts
var call_exports = {};
__export(call_exports, {
  Call: () => Call
});
var SIGNAL_TYPE, SIGNAL_MS, Call;
var init_call = __esm({
  "../sdk/typescript/src/call/call.ts"() {
    "use strict";
    init_connection();
    init_devices();
    init_membership();
    init_record();
    SIGNAL_TYPE = "call";
    SIGNAL_MS = 4e3;
    Call = class {
      room;
      #chat;
      #userId;
      #notify;
      #devices;
      #membership;
      /** The other participants, in the order of joining. */
      #others = [];
      #unsubscribe;
      #state = "starting";
      #end;
      /** How the call ended, if its message says that nobody joined. */
      #outcome;
      #participants = [];
      #connectedAt;
      /** @internal */
      constructor(chat, room, seq, notify) {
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
            this.#close(cause === "call_ended" ? this.#outcome ?? "completed" : "lost");
          }
        });
        this.#unsubscribe = this.#subscribe();
      }
      /** The seq of the call's message. A new call has none until it is `joined`. */
      get seq() {
        return this.#membership.seq;
      }
      get state() {
        return this.#state;
      }
      /** Set when the state is `ended`. */
      get end() {
        return this.#end;
      }
      /** The others in the call. Returns a new array whenever any of them has changed. */
      get participants() {
        return this.#participants;
      }
      /** The value of `Date.now()` when the first participant was connected. */
      get connectedAt() {
        return this.#connectedAt;
      }
      get isMuted() {
        return this.#devices.isMuted;
      }
      /** This device's picture, while its camera is on. */
      get video() {
        return this.#devices.camera;
      }
      /** This device's screen, while it is shared. */
      get screen() {
        return this.#devices.screen;
      }
      /** False in the browsers of phones. */
      get canShareScreen() {
        return "navigator" in globalThis && "mediaDevices" in navigator && "getDisplayMedia" in navigator.mediaDevices;
      }
      /** The reason why the camera or the microphone is off against the user's wish. The call goes on without it. */
      get deviceError() {
        return this.#devices.error;
      }
      /** Rejects with a `DeviceError` if the microphone was unplugged and there is no other. */
      setMuted(isMuted) {
        return this.#devices.setMuted(isMuted);
      }
      /** Turns the camera on or off, also in a voice call. Rejects with a `DeviceError` if it cannot be used. */
      setCamera(isOn) {
        return this.#devices.setCamera(isOn);
      }
      /**
       * Shows a screen, window or tab in place of the camera. Call it from a click. Rejects with the browser's error if the
       * user chooses nothing.
       */
      setScreenSharing(isOn) {
        return this.#devices.setScreen(isOn);
      }
      /** Hangs up, and releases the microphone and the camera at once. */
      leave() {
        this.#close("left");
      }
      /** @internal The devices come first, so that nobody's phone rings for a caller without a microphone. */
      async enter(video) {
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
      #subscribe() {
        const chat = this.#chat;
        const refreshIf = (condition) => {
          if (condition) {
            void this.#membership.refresh();
          }
        };
        const unload = () => {
          this.#close("left", { isUnloading: true });
        };
        const page = globalThis;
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
              this.#outcome = state === "declined" || state === "missed" ? state : void 0;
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
          })
        ];
      }
      #listed(members) {
        const own = members.findIndex(({ user_id }) => user_id === this.#userId);
        if (members[own]?.peer !== this.#membership.peer) {
          this.#close(own < 0 ? "lost" : "replaced");
          return;
        }
        const before = this.#others;
        this.#others = members.flatMap((member, index) => {
          const known = before.find((one) => one.member.user_id === member.user_id && one.member.peer === member.peer);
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
      #memberOf(connection) {
        return this.#others.find((one) => one.connection === connection)?.member;
      }
      #connect(isOfferer) {
        const { quorate } = this.#chat;
        const { room } = this;
        const connection = new Connection2({
          isOfferer,
          devices: this.#devices,
          configuration: async () => {
            const { ice_servers, relay_only } = await quorate.get("/v1/calls/ice", { query: { room } });
            return { iceServers: ice_servers, iceTransportPolicy: relay_only ? "relay" : "all" };
          },
          signal: (packet) => {
            const member = this.#memberOf(connection);
            if (member) {
              const data = { ...packet, from: this.#membership.peer, to: member.peer };
              const body = { type: SIGNAL_TYPE, to: member.user, data };
              quorate.post("/v1/rooms/{room}/signals", { path: { room }, body, deadlineMs: SIGNAL_MS }).catch(() => void 0);
            }
          },
          changed: () => {
            if (connection.state === "closed") {
              void this.#hungUp(connection);
            }
            this.#publish();
          }
        });
        return connection;
      }
      /** Accepts a signal only from a listed participant's user and device. */
      #receive({ room, type, sender, data }) {
        const packet = data ?? {};
        if (room === this.room && type === SIGNAL_TYPE && packet.to === this.#membership.peer) {
          const other = this.#others.find(({ member }) => member.user === sender && member.peer === packet.from);
          other?.connection.channel.receive(packet);
        }
      }
      /** Ends a direct call whose other side has hung up but could not tell the cluster, as after a sign-out. */
      async #hungUp(connection) {
        await this.#membership.refresh();
        if (this.#memberOf(connection) && this.#chat.room(this.room)?.summary.kind === "direct") {
          this.#close("completed");
        }
      }
      #close(end, options) {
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
      #publish() {
        this.#participants = this.#others.filter(({ connection }) => connection.state !== "closed").map(({ member: { user, user_id, peer }, connection: { state, isMuted, audio, video, isSharingScreen } }) => {
          return { user, userId: user_id, peer, state, isMuted, audio, video, isSharingScreen };
        });
        if (this.#participants.some(({ state }) => state === "connected")) {
          this.#connectedAt ??= Date.now();
        }
        this.#notify();
      }
    };
  }
});

// ../sdk/typescript/src/attributes.ts
function topicOf({ attributes }) {
  return textOf(attributes?.topic);
}
function userStatusOf({ attributes }, now = Date.now()) {
  const text = textOf(attributes?.status_text);
  const end = Date.parse(textOf(attributes?.status_until) ?? "");
  return text === void 0 || end <= now ? void 0 : { text, until: Number.isNaN(end) ? void 0 : new Date(end) };
}
function hasAttribute({ attributes }, pair) {
  return Object.entries(attributes ?? {}).some(
    ([key, value]) => pair.startsWith(`${key}:`) && isSpelled(value, pair.slice(key.length + 1))
  );
}
function isSpelled(value, text) {
  return typeof value === "number" ? /^-?(0|[1-9]\d*)(\.\d+)?(e[+-]?\d+)?$/i.test(text) && Number(text) === value : (typeof value === "string" || typeof value === "boolean") && String(value) === text;
}
function textOf(value) {
  return typeof value === "string" && value.trim() !== "" ? value.trim() : void 0;
}

// ../sdk/typescript/src/client/session.ts
init_error();

// ../sdk/typescript/src/util/store.ts
var Store = class {
  #listeners = /* @__PURE__ */ new Set();
  /** Calls the listener after every change, until the returned function is called. */
  subscribe = (listener) => {
    const entry = { callback: listener };
    this.#listeners.add(entry);
    return () => {
      this.#listeners.delete(entry);
    };
  };
  /** @internal */
  get isWatched() {
    return this.#listeners.size > 0;
  }
  /** @internal */
  notify() {
    for (const { callback } of [...this.#listeners]) {
      runCallback(callback);
    }
  }
};
var ChangeBatcher = class {
  #changed = /* @__PURE__ */ new Set();
  #depth = 0;
  add(store) {
    this.#changed.add(store);
    this.#flush();
  }
  batch(work) {
    this.#depth += 1;
    try {
      return work();
    } finally {
      this.#depth -= 1;
      this.#flush();
    }
  }
  #flush() {
    if (this.#depth > 0) {
      return;
    }
    const changed = [...this.#changed];
    this.#changed.clear();
    for (const store of changed) {
      store.notify();
    }
  }
};
function evictUnwatched(stores, max, kept) {
  const newest = [...stores.keys()].at(-1);
  for (const [key, store] of stores) {
    if (stores.size <= max) {
      return;
    }
    if (!store.isWatched && key !== newest && !kept?.has(store)) {
      stores.delete(key);
    }
  }
}
function runCallback(call) {
  try {
    call();
  } catch (error) {
    queueMicrotask(() => {
      throw error;
    });
  }
}

// ../sdk/typescript/src/client/session.ts
init_time();

// ../sdk/typescript/src/client/jwt.ts
init_error();
init_time();
init_abort();
var JWT = /^[\w=-]+\.[\w=-]+\.[\w=-]+$/;
async function askForJwt({ getJwt, getJwtMs = 1e4 }, signal, { wrapsErrors = false } = {}) {
  const sessionFault = "jwt_unavailable";
  throwIfAborted(signal);
  const answered = new AbortController();
  const timeOut = sleep(getJwtMs, signal, answered.signal).then(() => {
    throw new QuorateError({ detail: `getJwt gave no answer within ${getJwtMs / 1e3} s`, sessionFault });
  });
  const answer = Promise.resolve().then(getJwt).catch((error) => {
    throw wrapsErrors ? new QuorateError({ detail: `getJwt failed: ${String(error)}`, sessionFault }) : error;
  });
  const jwt = await Promise.race([answer, timeOut]).finally(() => {
    answered.abort();
  });
  const refusal = { code: "unauthenticated", status: 401 };
  if (!jwt) {
    throw new QuorateError({ ...refusal, detail: "getJwt returned no token", retryable: false });
  }
  if (typeof jwt !== "string" || !JWT.test(jwt.trim())) {
    throw new QuorateError({ ...refusal, detail: "what getJwt returned is not a JSON Web Token", sessionFault });
  }
  return jwt.trim();
}

// ../sdk/typescript/src/client/cluster/urls.ts
function normalUrl(text) {
  const runtime = globalThis;
  const url = runtime.URL?.canParse?.(text) ? new URL(text) : void 0;
  const [, origin, path = ""] = /^(https?:\/\/(?:\[[\da-f:.]+\]|[^\s/?#@:[\]\\]+)(?::(?:[0-5]?\d{1,4}|6[0-5]\d{3}))?)(\/[^\s?#]*)?(?:[?#]|$)/i.exec(
    url ? url.origin + url.pathname : text
  ) ?? [];
  return origin?.toLowerCase().replace(/^(http:.*):80$|^(https:.*):443$/, "$1$2").concat(path.replace(/\/+$/, ""));
}
function originOf(url) {
  return url.split("/", 3).join("/");
}
function isSameUrl(one, other) {
  const numeric = (url) => url.replace("//localhost:", "//127.0.0.1:");
  return numeric(one) === numeric(other);
}

// ../sdk/typescript/src/client/nodes.ts
var PAUSE_MIN_MS = 10;
var PAUSE_GROWTH = 1.5;
var PAUSE_MAX_MS = 1e3;
var SEARCH_INTERVAL_MS = 3e4;
var Nodes = class {
  #nodes;
  #pageOrigin;
  #preferred;
  #respondedLast;
  #namedLeaderId = null;
  #searchNotBefore = 0;
  /** Puts the nodes in a random order, so that clients spread evenly, at first and when their node dies. */
  constructor(urls, random, pageOrigin) {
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
  get respondedLast() {
    return this.#respondedLast.url;
  }
  get preferred() {
    return this.#preferred.url;
  }
  get urls() {
    return this.#nodes.map(({ url }) => url);
  }
  get preferredNode() {
    return this.#preferred;
  }
  /** The node that the last response named as the leader, if the client has reached it and may send writes there. */
  get leader() {
    const leader = this.#nodes.find(({ id, isBalancer }) => id === this.#namedLeaderId && !isBalancer);
    return leader && this.#wantsLeader() ? leader : void 0;
  }
  /**
   * Returns the next node and how long to wait for it: the leader if asked, else the preferred node, else the first to
   * leave back-off.
   */
  choose(now, prefersLeader = false) {
    const leader = prefersLeader ? this.leader : void 0;
    if (leader && leader.notBefore <= now) {
      return { node: leader, waitMs: 0 };
    }
    const start = this.#nodes.indexOf(this.#preferred);
    const rotated = [...this.#nodes.slice(start), ...this.#nodes.slice(0, start)];
    const node = rotated.reduce((best, other) => Math.max(other.notBefore, now) < best.notBefore ? other : best);
    return { node, waitMs: Math.max(0, node.notBefore - now) };
  }
  add(url) {
    this.#nodes = [...this.#nodes, newNode(url)];
  }
  /** Returns false for the last node, which stays. */
  remove(url) {
    const others = this.#nodes.filter((node) => node.url !== url);
    const next = others[Math.floor(Math.random() * others.length)];
    if (next) {
      this.#nodes = others;
      this.#preferred = others.includes(this.#preferred) ? this.#preferred : next;
    }
    return next !== void 0;
  }
  except(node) {
    return this.#nodes.filter((other) => other !== node);
  }
  /** Lets an attempt watch for a silent leader, even if only another node has said that this one leads. */
  recordAttempt(node) {
    if (node === this.leader) {
      node.leaderId = node.id;
    }
  }
  /** Records which node has responded at this URL, and which leader it names. */
  recordRoles(node, headers) {
    const [id, leaderId] = [headers.get("x-quorate-node"), headers.get("x-quorate-leader")];
    node.leaderId = id !== null && id === leaderId ? id : void 0;
    if (id !== null) {
      node.isBalancer ||= node.id !== void 0 && node.id !== id;
      node.id = id;
      this.#namedLeaderId = leaderId;
    }
  }
  succeeded(node, wasChosenAsLeader = false) {
    node.failures = 0;
    node.notBefore = 0;
    this.#respondedLast = node;
    if (!wasChosenAsLeader && this.#nodes.includes(node)) {
      this.#preferred = node;
    }
  }
  failed(node, now, retryAfterMs, random) {
    const pauseMs = Math.max(retryAfterMs, backoffMs(node.failures, random));
    node.failures += 1;
    node.id = void 0;
    node.notBefore = Math.max(node.notBefore, now + pauseMs);
  }
  /** Returns the nodes to ask for their ids. There are none unless the leader's URL is missing. */
  beginSearch(now) {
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
  #wantsLeader() {
    const { url, isBalancer } = this.#preferred;
    const isPageOrigin = this.#pageOrigin !== void 0 && originOf(url) === this.#pageOrigin;
    return Boolean(this.#namedLeaderId) && !isBalancer && !isPageOrigin;
  }
};
function backoffMs(failures, random, maxMs = PAUSE_MAX_MS) {
  return Math.min(PAUSE_MIN_MS * PAUSE_GROWTH ** failures, maxMs) * (0.5 + random / 2);
}
function shuffled(items, random) {
  const drawn = [];
  for (let rest = random; items.length > 0; rest %= 1) {
    rest *= items.length;
    drawn.push(...items.splice(Math.min(Math.floor(rest), items.length - 1), 1));
  }
  return drawn;
}
function newNode(url) {
  return { url, failures: 0, notBefore: 0, isBalancer: false };
}
function parse(text) {
  const url = normalUrl(text);
  if (url === void 0) {
    throw new TypeError(`nodes: ${JSON.stringify(text)} is not the URL of a node, such as https://chat.example.org`);
  }
  return url;
}

// ../sdk/typescript/src/util/limit.ts
function limitConcurrency(max) {
  const lanes = Array.from({ length: max }, () => Promise.resolve());
  return (work) => {
    const result = (lanes.shift() ?? Promise.resolve()).then(work);
    lanes.push(result.catch(() => void 0));
    return result;
  };
}

// ../sdk/typescript/src/client/stored-session.ts
var KEY = "quorate.session";
var StoredSession = class {
  #storage;
  #inOrder = limitConcurrency(1);
  constructor(storage) {
    this.#storage = storage;
  }
  load() {
    return this.#inOrder(() => this.#read());
  }
  save(session) {
    return this.#inOrder(async () => this.#storage?.setItem(KEY, JSON.stringify(session)));
  }
  /** Removes only this session. Another tab may have stored a newer one. */
  remove(session) {
    return this.#inOrder(async () => {
      if ((await this.#read())?.token === session?.token) {
        await this.#storage?.removeItem(KEY);
      }
    });
  }
  async #read() {
    const text = await this.#storage?.getItem(KEY);
    try {
      const session = JSON.parse(text ?? "null");
      return typeof session?.token === "string" ? session : void 0;
    } catch {
      return void 0;
    }
  }
};

// ../sdk/typescript/src/client/session.ts
init_abort();
var EXTEND_AFTER = 0.8;
var EXTEND_PAUSE_MIN_MS = 1e3;
var RENEW_PAUSE_MAX_MS = 5e3;
var RENEWALS_MAX = 80;
var LEARN_USER_MS = 5e3;
var Owner = class {
  constructor(source) {
    this.source = source;
    this.isVacant = source === "nothing";
  }
  source;
  /** The user's id, once it is known. Names do not tell users apart, because they can change hands. */
  id;
  /** The request for `id` that is running or was refused. */
  idRequest;
  /** The calls that are running. */
  calls = /* @__PURE__ */ new Set();
  /** A vacant owner has had no token yet, and becomes the first user who signs in. */
  isVacant;
  /** Returns whether both are known to be the same user, also across a sign-out. */
  isSameUser(other) {
    return this.id !== void 0 && this.id === other.id || this.source === "token" && other.source === "token";
  }
};
var Sessions = class extends Store {
  #options;
  #requests;
  #stored;
  #sessionChanged;
  #state = { name: "none" };
  #owner;
  /** The renewal or extension that runs for the current state. A transition aborts it. */
  #work;
  /** The calls of `resume()` that wait for `getJwt` or a node. */
  #resumes = /* @__PURE__ */ new Set();
  #isPaused = false;
  /** Sign-ins and sign-outs are numbered as they start. One is dropped if a later one has already taken effect. */
  #lastStarted = 0;
  #lastApplied = 0;
  constructor(options, requests, sessionChanged) {
    super();
    this.#options = options;
    this.#requests = requests;
    this.#stored = new StoredSession(options.getJwt ? void 0 : options.storage);
    this.#sessionChanged = sessionChanged;
    this.#owner = this.#ownerWithoutSession();
  }
  get state() {
    return this.#state;
  }
  get owner() {
    return this.#owner;
  }
  get session() {
    return this.#state.name === "active" ? this.#state.session : void 0;
  }
  get token() {
    return this.session?.token ?? this.#options.token;
  }
  get #canRenew() {
    return this.#options.getJwt !== void 0 && this.#options.token === void 0;
  }
  /** Goes on with the current or the stored session. Otherwise it asks `getJwt` once, and accepts any user. */
  async resume() {
    this.#isPaused = false;
    const { session } = this;
    const turn = ++this.#lastStarted;
    this.#set(session || this.#state.name === "renewing" ? this.#state : { name: "none" });
    if (session) {
      return;
    }
    if (!this.#canRenew) {
      const stored = await this.#stored.load();
      if (stored && turn > this.#lastApplied && !this.session) {
        this.#set({ name: "active", session: stored }, this.#ownerFor(void 0));
      }
      return;
    }
    const resuming = new AbortController();
    this.#resumes.add(resuming);
    try {
      const jwt = await askForJwt(this.#options, resuming.signal);
      await this.#apply(turn, await this.#requests.signIn({ jwt }, resuming.signal));
    } catch (error) {
      if (!resuming.signal.aborted) {
        throw error;
      }
    } finally {
      this.#resumes.delete(resuming);
    }
  }
  async signIn(request) {
    this.#isPaused = false;
    const turn = ++this.#lastStarted;
    const grant = await request();
    const { owner, token } = this;
    if (owner.id === void 0 && token !== void 0) {
      owner.id = await this.#requests.userId(token, { deadlineMs: LEARN_USER_MS }).catch(() => owner.id);
    }
    await this.#apply(turn, grant);
    if (this.session && this.#owner.id !== grant.userId) {
      throw userChanged();
    }
    return this.session ?? grant.session;
  }
  async signOut() {
    const { session } = this;
    this.#lastApplied = ++this.#lastStarted;
    abortAll(this.#resumes, userChanged());
    const removed = this.#stored.remove(session);
    this.#owner.idRequest?.abort();
    this.#set({ name: "signed-out" }, this.#owner.source === "token" ? this.#owner : this.#ownerWithoutSession());
    await Promise.all([removed, session && this.#requests.end(session)]);
  }
  /** Ends all timers until the next `resume()` or sign-in. A call that needs a session still renews it. */
  pause() {
    this.#isPaused = true;
    this.#owner.idRequest?.abort();
    abortAll(this.#resumes, new QuorateError({ detail: "the client was closed" }));
    this.#set(this.#state);
  }
  /** Lets a renewal go on that `pause()` has interrupted. Returns false if there is none. */
  continueRenewal() {
    const isRenewing = this.#state.name === "renewing" && !this.#owner.isVacant;
    this.#isPaused &&= !isRenewing;
    return isRenewing;
  }
  /**
   * Makes a call with its owner's token. After a 401, it renews the session if possible, and tries once more. When the
   * user changes, `until` aborts, and the answer to a read is dropped. A write that is on its way gets its answer.
   */
  async call(terms, send) {
    const { owner = this.#owner, calls, needsUserId } = terms.scope ?? {};
    if (needsUserId) {
      void this.#learnUser(terms.signal);
    }
    const stop = new AbortController();
    const checkOwner = () => {
      if (owner !== this.#owner) {
        throw userChanged();
      }
    };
    let refusal;
    owner.calls.add(stop);
    calls?.add(stop);
    try {
      for (; ; ) {
        if (owner === this.#owner && this.#state.name === "renewing") {
          await this.#awaitRenewal(terms, stop.signal);
        }
        checkOwner();
        const { token } = this;
        try {
          const result = await send(token, stop.signal);
          if (terms.isRead) {
            checkOwner();
          }
          return result;
        } catch (error) {
          if (refusal || !hasCode(error, "unauthenticated") || stop.signal.aborted) {
            throw error;
          }
          refusal = error;
          await this.#refused(token, refusal, terms.signal, stop.signal);
          const hasOtherToken = owner === this.#owner && owner.source === "token" && token !== this.token;
          if (!hasOtherToken && !["active", "renewing"].includes(this.#state.name)) {
            throw error;
          }
        }
      }
    } catch (error) {
      throw refusal?.outcome === "unknown" ? withOutcome(error, "unknown") : error;
    } finally {
      owner.calls.delete(stop);
      calls?.delete(stop);
    }
  }
  /** Asks for the user of a `token` or a stored session. After a temporary error, the next call asks again. */
  async #learnUser(signal) {
    const { owner, token } = this;
    if (owner.id === void 0 && token !== void 0 && !owner.idRequest) {
      owner.idRequest = new AbortController();
      const options = { signal, deadlineMs: LEARN_USER_MS };
      try {
        owner.id = await this.#requests.userId(token, options, owner.idRequest.signal);
      } catch (error) {
        if (isRefusal(error)) {
          return;
        }
      }
      owner.idRequest = void 0;
    }
  }
  /** Makes the transition for a token that a node has refused, unless the token is valid or was replaced meanwhile. */
  async #refused(token, error, signal, until) {
    const isCurrent = () => token === this.token && this.#state.name !== "renewing";
    if (!isCurrent() || token !== void 0 && await this.#requests.isValid(token, signal, until)) {
      return;
    }
    const { session } = this;
    if (session && isCurrent()) {
      await this.#stored.remove(session).catch(() => void 0);
    }
    if (!isCurrent()) {
      return;
    }
    if (this.#canRenew && this.#state.name !== "signed-out") {
      this.#set({ name: "renewing", failures: 0, notBefore: 0 });
    } else if (token !== void 0) {
      const owner = session && this.#options.token !== void 0 ? new Owner("token") : this.#owner;
      this.#set({ name: "lost", error }, owner);
    }
  }
  /** The waiting calls start the attempts and share them. So nothing runs once no call waits. */
  async #awaitRenewal({ deadlineMs, signal }, until) {
    const deadline = performance.now() + deadlineMs;
    for (let state = this.#state; state.name === "renewing"; state = this.#state) {
      throwIfAborted(signal);
      throwIfAborted(until);
      const now = performance.now();
      if (now >= deadline) {
        const detail = `no session within ${deadlineMs / 1e3} s: ${state.error?.detail ?? "the renewal is running"}`;
        throw new QuorateError({ detail, sessionFault: "jwt_unavailable" });
      }
      if (now >= state.notBefore && !this.#work) {
        void this.#renew(state, (this.#work = new AbortController()).signal);
      }
      const changed = new AbortController();
      const unsubscribe = this.subscribe(() => {
        changed.abort();
      });
      const wakeAt = now < state.notBefore ? Math.min(state.notBefore, deadline) : deadline;
      await sleep(Math.ceil(wakeAt - now), changed.signal, signal, until).catch(() => void 0);
      unsubscribe();
    }
    if (this.#state.name === "lost") {
      throw this.#state.error;
    }
  }
  async #renew({ failures }, signal) {
    let grant;
    try {
      const jwt = await askForJwt(this.#options, signal, { wrapsErrors: true });
      grant = await this.#requests.signIn({ jwt }, signal);
    } catch (caught) {
      if (!signal.aborted) {
        this.#set(afterFailure(failures + 1, caught));
      }
      return;
    }
    if (!signal.aborted && (this.#owner.isVacant || this.#owner.id === grant.userId)) {
      this.#set({ name: "active", session: grant.session }, this.#ownerFor(grant.userId));
      return;
    }
    this.#requests.discard(grant.session);
    if (!signal.aborted) {
      const detail = `getJwt returned a token of ${JSON.stringify(grant.session.user)}, who is not this client's user`;
      this.#set({ name: "lost", error: sessionError("user_changed", detail) });
    }
  }
  #startExtending() {
    const { session } = this;
    if (session && this.#options.getJwt && !this.#isPaused && !this.#work) {
      this.#work = new AbortController();
      this.#extend(session, this.#work.signal).catch(() => void 0);
    }
  }
  /** Extends the session before it expires. If that fails, the next 401 starts a renewal. */
  async #extend(session, signal) {
    for (; ; ) {
      const leftMs = await this.#requests.timeLeftMs(session, signal);
      await sleepInBackground(Math.max(leftMs * EXTEND_AFTER, EXTEND_PAUSE_MIN_MS), signal);
      const extended = await askForJwt(this.#options, signal).then((jwt) => this.#requests.extend(session, jwt, signal)).catch(() => void 0);
      throwIfAborted(signal);
      if (extended) {
        this.#set({ name: "active", session: extended });
        return;
      }
    }
  }
  async #apply(turn, { session, userId }) {
    if (turn < this.#lastApplied) {
      this.#requests.discard(session);
      return;
    }
    this.#lastApplied = turn;
    const saved = this.#stored.save(session);
    this.#set({ name: "active", session }, this.#ownerFor(userId));
    await saved;
  }
  #ownerWithoutSession() {
    return new Owner(this.#options.token === void 0 ? "nothing" : "token");
  }
  /** Returns the owner for a new session. The user of a stored session is not known. */
  #ownerFor(userId) {
    const isSame2 = this.#owner.isVacant || userId !== void 0 && userId === this.#owner.id;
    return Object.assign(isSame2 ? this.#owner : new Owner("session"), { id: userId, isVacant: false });
  }
  #set(state, owner = this.#owner) {
    const [ownerBefore, sessionBefore] = [this.#owner, this.session];
    this.#state = state;
    this.#owner = owner;
    this.#work?.abort();
    this.#work = void 0;
    if (owner !== ownerBefore) {
      ownerBefore.idRequest?.abort();
      abortAll(ownerBefore.calls, userChanged());
    }
    const hasChanged = this.session !== sessionBefore;
    this.notify();
    this.#startExtending();
    if (hasChanged) {
      this.#sessionChanged();
    }
  }
};
function afterFailure(failures, caught) {
  const error = caught instanceof QuorateError ? caught : new QuorateError({ detail: String(caught) });
  if (!error.retryable && !isFromElsewhere(error)) {
    return { name: "lost", error };
  }
  if (failures >= RENEWALS_MAX) {
    return { name: "lost", error: sessionError("jwt_unavailable", `${failures} renewals failed: ${error.detail}`) };
  }
  const pauseMs = backoffMs(failures + 6, Math.random(), RENEW_PAUSE_MAX_MS);
  return { name: "renewing", failures, notBefore: performance.now() + pauseMs, error };
}
function userChanged() {
  return sessionError("user_changed", "the call was made for a user who is no longer signed in");
}
function abortAll(calls, reason) {
  for (const call of [...calls]) {
    abortWith(call, reason);
  }
}

// ../sdk/typescript/src/client/user-api.ts
function userApi(quorate) {
  return within(quorate, { owner: quorate.sessions.owner, calls: /* @__PURE__ */ new Set() });
}
function busApi(quorate) {
  let { owner } = quorate.sessions;
  return within(quorate, {
    get owner() {
      if (owner.isVacant || owner.isSameUser(quorate.sessions.owner)) {
        owner = quorate.sessions.owner;
      }
      return owner;
    },
    calls: /* @__PURE__ */ new Set(),
    needsUserId: true
  });
}
function within(quorate, scope) {
  const bound = (method) => ((path, input) => quorate[method](path, { ...input, scope }));
  const isCurrent = () => scope.owner === quorate.sessions.owner;
  return {
    owner: scope.owner,
    isCurrent,
    get: bound("get"),
    post: bound("post"),
    put: bound("put"),
    patch: bound("patch"),
    delete: bound("delete"),
    async openStream(path, signal) {
      const stream = await quorate.openStream(path, signal, { scope });
      const check = () => {
        if (!isCurrent()) {
          stream.close();
        }
      };
      const unsubscribe = quorate.sessions.subscribe(check);
      check();
      const close = () => {
        unsubscribe();
        stream.close();
      };
      return { ...stream, close };
    },
    checking: (check) => within(quorate, { ...scope, check }),
    stop: (reason) => {
      abortAll(scope.calls, reason);
    }
  };
}

// ../sdk/typescript/src/bookmarks.ts
init_error();

// ../sdk/typescript/src/private-data.ts
init_error();
var ATTEMPTS_MAX = 20;
async function updateList(api, name, isItem, change) {
  const path = { name };
  for (let attempt = 1; ; attempt += 1) {
    const stored = await api.get("/v1/me/data/{name}", { path }).catch((error) => {
      if (!hasCode(error, "not_found")) {
        throw error;
      }
      return void 0;
    });
    const before = Array.isArray(stored?.value) ? stored.value.filter(isItem) : [];
    const value = change(before);
    const headers = stored ? { "if-match": `"${stored.rev}"` } : { "if-none-match": "*" };
    try {
      if (value !== before) {
        await api.put("/v1/me/data/{name}", { path, body: { value }, headers });
      }
      return value;
    } catch (error) {
      if (!hasCode(error, "precondition_failed") || attempt === ATTEMPTS_MAX) {
        throw error;
      }
    }
  }
}

// ../sdk/typescript/src/bookmarks.ts
var NAME = "saved-messages";
var BOOKMARKS_MAX = 200;
var instances = /* @__PURE__ */ new WeakMap();
var Bookmarks = class _Bookmarks extends Store {
  #chat;
  #all = [];
  #isWanted = false;
  #loaded;
  /** Each change rewrites the whole list, so requests must not overlap. */
  #inTurn = limitConcurrency(1);
  static of(chat) {
    const bookmarks = instances.get(chat) ?? new _Bookmarks(chat);
    instances.set(chat, bookmarks);
    return bookmarks;
  }
  constructor(chat) {
    super();
    this.#chat = chat;
    let [user, status] = [chat.me?.id, chat.status];
    chat.subscribe(() => {
      if (chat.me?.id !== user) {
        this.#loaded = void 0;
        this.#set([]);
      }
      if (chat.status === "online" && status !== "online") {
        this.#reload();
      }
      [user, status] = [chat.me?.id, chat.status];
    });
    chat.on("data", ({ key }) => {
      if (key === NAME) {
        this.#reload();
      }
    });
  }
  /** The most recently saved first, after `load()`. */
  get all() {
    return this.#all;
  }
  has(message) {
    return this.#all.some((one) => isSame(one, message));
  }
  /** Loads the list once, and keeps it up to date. */
  async load() {
    this.#isWanted = true;
    try {
      await (this.#loaded ??= this.#update((all) => all));
    } catch (error) {
      this.#loaded = void 0;
      throw error;
    }
  }
  /** Resolves with false if the list is full. */
  async add({ room, seq, sent_at }) {
    const added = { room, seq, sent_at };
    const isIn = (all) => all.some((one) => isSame(one, added));
    return isIn(await this.#update((all) => isIn(all) || all.length >= BOOKMARKS_MAX ? all : [added, ...all]));
  }
  async remove(message) {
    await this.#update((all) => all.filter((one) => !isSame(one, message)));
  }
  /** Returns the message as it is now, or `undefined` if it is gone or the user may no longer read it. */
  async message(bookmark) {
    const path = { room: bookmark.room, seq: bookmark.seq };
    try {
      const message = await this.#chat.quorate.get("/v1/rooms/{room}/messages/{seq}", { path });
      return isSame(message, bookmark) ? message : void 0;
    } catch (error) {
      if (isRefusal(error) && (error.status === 403 || error.status === 404)) {
        return void 0;
      }
      throw error;
    }
  }
  #reload() {
    this.#loaded = void 0;
    if (this.#isWanted) {
      this.load().catch(() => void 0);
    }
  }
  #update(change) {
    const api = userApi(this.#chat.quorate);
    return this.#inTurn(async () => {
      const value = await updateList(api, NAME, isBookmark, change);
      if (api.isCurrent() && this.#chat.me) {
        this.#set(value);
      }
      return value;
    });
  }
  #set(all) {
    this.#all = all;
    this.notify();
  }
};
function isSame(one, other) {
  return one.room === other.room && one.seq === other.seq && one.sent_at === other.sent_at;
}
function isBookmark(item) {
  const one = item;
  return typeof one?.room === "string" && Number.isInteger(one.seq);
}

// ../sdk/typescript/src/invite-links.ts
var InviteLinks = class {
  #quorate;
  constructor(quorate) {
    this.#quorate = quorate;
  }
  /** The token is not shown again. The chat page takes it as `/#invite=TOKEN`. */
  create(body = {}, options = {}) {
    return this.#quorate.post("/v1/invite-links", { ...options, body });
  }
  /** Sends a link that works once. */
  async mail(body, options = {}) {
    await this.#quorate.post("/v1/invite-links/mail", { ...options, body });
  }
  /** Finds the addresses in a typed list, a CSV, vCards or a saved mail. It sends nothing. */
  recipients(body, options = {}) {
    return this.#quorate.post("/v1/invite-links/recipients", { ...options, body, withoutKey: true });
  }
  /** Returns the roles that the caller may give, and the caller's open links. Admins get everybody's. */
  list(options = {}) {
    return this.#quorate.get("/v1/invite-links", options);
  }
  async revoke(id, options = {}) {
    await this.#quorate.delete("/v1/invite-links/{id}", { ...options, path: { id } });
  }
  /** Returns up to 4000 imported people who cannot sign in yet and have no open invitation. Admins only. */
  async waiting(options = {}) {
    return (await this.#quorate.get("/v1/invite-links/waiting", options)).users;
  }
  /** Needs no sign-in, and does not use the link. Rejects with `not_found` if the link does not work. */
  preview(token, options = {}) {
    return this.#quorate.post("/v1/invite-links/preview", { ...options, body: { token }, withoutKey: true });
  }
  /** Makes the account. Sign in afterwards. Try that also after an error whose `outcome` is unknown. */
  async signUp(body, options = {}) {
    await this.#quorate.post("/v1/invite-links/sign-up", { ...options, body, withoutKey: true });
  }
  /** Adds the caller to the link's rooms. */
  async accept(token, options = {}) {
    await this.#quorate.post("/v1/invite-links/accept", { ...options, body: { token } });
  }
  /** Returns who besides admins may invite, and the default rooms. Admins only. */
  policy(options = {}) {
    return this.#quorate.get("/v1/policy/invites", options);
  }
  async setPolicy(body, options = {}) {
    await this.#quorate.put("/v1/policy/invites", { ...options, body });
  }
};

// ../sdk/typescript/src/chat/connection.ts
init_error();
init_time();

// ../sdk/typescript/src/chat/feed/feed.ts
init_error();
init_time();

// ../sdk/typescript/src/client/stall/socket.ts
var BODY_LENGTH_MAX = 4096;
var COPIES_MAX = 4;
function openSocket(nodeUrl, token) {
  try {
    return new WebSocket(`${nodeUrl.replace(/^http/, "ws")}/v1/ws`, ["quorate.v1", `bearer.${token}`]);
  } catch {
    return void 0;
  }
}
function sendOverSocket(nodeUrl, { sendsTo: room, headers, body = "" }, copies, signal, maySend) {
  return new Promise((resolve) => {
    const token = headers.authorization?.replace("Bearer ", "");
    const fits = body.length <= BODY_LENGTH_MAX && copies.size < COPIES_MAX;
    const socket = room !== void 0 && token && fits && openSocket(nodeUrl, token);
    if (!socket) {
      return;
    }
    const close = () => {
      copies.delete(socket);
      socket.close();
    };
    copies.add(socket);
    signal.addEventListener("abort", close);
    socket.onclose = close;
    socket.onmessage = ({ data }) => {
      const { type, position, replayed, problem, retry_after_ms = 0, ...answer } = JSON.parse(String(data));
      if (type === "hello" && maySend()) {
        const condition = headers["if-unencrypted"] && { if_unencrypted: true };
        socket.send(JSON.stringify({ ...JSON.parse(body), ...condition, id: "send", type: "send", room }));
      } else if (type === "sent") {
        const headers2 = { "x-quorate-position": String(position), ...replayed && { "idempotency-replayed": "true" } };
        resolve(new Response(JSON.stringify({ ...answer, id: void 0 }), { headers: headers2 }));
      } else if (problem && isFinal(problem)) {
        const headers2 = { "retry-after": String(retry_after_ms / 1e3) };
        resolve(new Response(JSON.stringify(problem), { status: problem.status, headers: headers2 }));
      } else if (type === "hello" || type === "error") {
        close();
      }
    };
  });
}
function isFinal({ status, retryable, cause }) {
  return status > 401 && status < 500 && (!retryable || cause !== void 0);
}

// ../sdk/typescript/src/chat/feed/socket.ts
init_error();
init_abort();
var OPEN_MS_MAX = 1e4;
async function openFeedSocket(quorate, request, signal) {
  await quorate.get("/v1/me", { signal });
  return followOverSocket(quorate, request, signal);
}
async function followOverSocket(quorate, request, signal) {
  throwIfAborted(signal);
  const socket = openSocket(quorate.readNode, quorate.sessions.token ?? "");
  if (!socket) {
    return void 0;
  }
  const frames = [];
  let wake = () => void 0;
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
      await new Promise((resolve) => wake = resolve);
    }
    return frames.shift();
  };
  const tracked = quorate.trackStream(close);
  signal.addEventListener("abort", close);
  socket.onopen = () => {
    socket.send(JSON.stringify({ id: "feed", type: "follow", ...request }));
  };
  socket.onmessage = ({ data }) => {
    frames.push(JSON.parse(String(data)));
    wake();
  };
  socket.onclose = socket.onerror = close;
  const timer = setTimeout(close, OPEN_MS_MAX);
  let answer = await next();
  const isNode = answer?.type === "hello";
  answer = isNode ? await next() : void 0;
  clearTimeout(timer);
  if (answer?.type === "following") {
    const read2 = async () => {
      const frame = await next();
      return frame?.type === "event" ? [frame] : frame && frame.type !== "error" ? [] : void 0;
    };
    return { isConfirmed: true, isSocket: true, read: read2, close, lost: tracked.lost };
  }
  close();
  const problem = answer?.type === "error" ? answer.problem : { detail: "the node did not start the feed" };
  const error = new QuorateError(problem);
  if (!isNode || error.code === "bad_request") {
    return void 0;
  }
  if (error.retryable) {
    tracked.lost();
  }
  throw error;
}

// ../sdk/typescript/src/chat/feed/stream.ts
init_path();

// ../sdk/typescript/src/client/sse.ts
var FRAME_LENGTH_MAX = 32 * 2 ** 20;
var SseDecoder = class {
  #rest = "";
  #event = "";
  #id;
  #data = [];
  #length = 0;
  /** Appends text and returns the frames that it completes. */
  push(text) {
    const lines = (this.#rest + text).split("\n");
    this.#rest = lines.pop() ?? "";
    this.#length += text.length;
    if (this.#length > FRAME_LENGTH_MAX) {
      throw new RangeError(`an event has more than ${FRAME_LENGTH_MAX} characters`);
    }
    const frames = [];
    for (const line of lines) {
      const content = line.endsWith("\r") ? line.slice(0, -1) : line;
      if (content !== "") {
        this.#field(content);
      } else {
        if (this.#data.length > 0) {
          frames.push({ event: this.#event || "message", id: this.#id, data: this.#data.join("\n") });
        }
        this.#event = "";
        this.#id = void 0;
        this.#data = [];
        this.#length = this.#rest.length;
      }
    }
    return frames;
  }
  #field(line) {
    const colon = line.indexOf(":");
    const name = colon < 0 ? line : line.slice(0, colon);
    const value = colon < 0 ? "" : line.slice(colon + 1).replace(/^ /, "");
    if (name === "event") {
      this.#event = value;
    } else if (name === "id") {
      this.#id = value;
    } else if (name === "data") {
      this.#data.push(value);
    }
  }
};

// ../sdk/typescript/src/chat/feed/stream.ts
init_error();
var SLOTS = ["quorate.stream.1", "quorate.stream.2"];
async function openFeedStream(quorate, request, signal) {
  const release = quorate.canStream ? await takeSlot() : void 0;
  try {
    const openSocket2 = () => openFeedSocket(quorate, request, signal);
    const socket = release ? void 0 : await openSocket2() ?? await openSocket2();
    return socket ?? await openEventStream(quorate, request, signal, release);
  } catch (error) {
    release?.();
    throw error;
  }
}
async function takeSlot() {
  const page = globalThis;
  if (!page.location || !page.WebSocket) {
    return () => void 0;
  }
  const locks = page.navigator?.locks;
  for (const slot of locks ? SLOTS : []) {
    const release = await new Promise((taken) => {
      const hold = (lock) => new Promise((release2) => {
        taken(lock ? release2 : void 0);
        if (!lock) {
          release2();
        }
      });
      locks?.request(slot, { ifAvailable: true }, hold).catch(() => {
        taken(void 0);
      });
    });
    if (release) {
      return release;
    }
  }
  return void 0;
}
async function openEventStream(quorate, { position, presence, with: extras }, signal, closed) {
  const open = (extras2) => quorate.openStream(pathOf("/v1/stream", {}, { position, presence, with: extras2 }), signal);
  const stream = await open(extras.join()).catch((error) => {
    if (!hasCode(error, "bad_request")) {
      throw error;
    }
    return open();
  });
  const frames = new SseDecoder();
  return {
    isConfirmed: false,
    async read() {
      const text = await stream.readText();
      const toEvent = ({ event, id, data }) => ({ event, position: id, data: JSON.parse(data) });
      return text === void 0 ? void 0 : frames.push(text).map(toEvent);
    },
    close() {
      stream.close();
      closed?.();
    },
    lost() {
      stream.lost();
    }
  };
}

// ../sdk/typescript/src/chat/feed/feed.ts
init_abort();
var SILENT_MS_MAX = 2e4;
var QUIET_MS = 11e3;
var CHECK_INTERVAL_MS = 1e3;
var PAUSE_MAX_MS2 = 1e4;
var RECONNECT_JITTER_MS = 300;
var EXTRAS = ["deltas", "signals"];
var Feed = class {
  #quorate;
  #handlers;
  #position;
  #presence;
  #stream;
  /** An open WebSocket that takes over from a stalled connection. */
  #replacement;
  /** The wall-clock time of the present connection's last data. It is 0 while the connection opens. */
  #receivedAt = 0;
  #isFrozen = false;
  /** Aborted to cut short the pause before the next connection. */
  #pause = new AbortController();
  constructor(quorate, position, presence, handlers) {
    this.#quorate = quorate;
    this.#position = position;
    this.#presence = presence;
    this.#handlers = handlers;
  }
  /** Sets the users whose presence the feed reports. This reconnects, because the list is part of the request. */
  watch(presence) {
    this.#presence = presence;
    this.reconnect();
  }
  reconnect() {
    this.#pause.abort();
    this.#stream?.close();
    this.#replacement?.close();
  }
  /**
   * Runs until the signal aborts. Throws if the nodes refuse the stream: the position has expired (410), or the user is
   * signed out or suspended.
   */
  async run(signal) {
    const reconnect = () => {
      this.reconnect();
    };
    signal.addEventListener("abort", reconnect);
    const stop = onOnline(reconnect);
    const stopFreezing = onFreezeChange((isFrozen) => {
      this.#isFrozen = isFrozen;
      reconnect();
    });
    try {
      for (let failures = 0; ; ) {
        this.#pause = new AbortController();
        const hasReceived = !this.#isFrozen && await this.#connect(signal);
        if (signal.aborted) {
          return;
        }
        this.#handlers.connected(false);
        if (this.#replacement && !this.#isFrozen) {
          continue;
        }
        failures = hasReceived ? 0 : failures + 1;
        const pauseMs = hasReceived ? RECONNECT_JITTER_MS * Math.random() : backoffMs(failures + 5, Math.random(), PAUSE_MAX_MS2);
        await sleep(pauseMs, this.#pause.signal).catch(() => void 0);
      }
    } finally {
      signal.removeEventListener("abort", reconnect);
      stop();
      stopFreezing();
      this.#replacement?.close();
      this.#replacement = void 0;
    }
  }
  get #request() {
    return { position: this.#position, presence: this.#presence, with: EXTRAS };
  }
  /** Reads one connection until it ends or has a replacement. Returns whether the node had confirmed it. */
  async #connect(signal) {
    const connection = new AbortController();
    const end = () => {
      connection.abort();
    };
    signal.addEventListener("abort", end);
    if (signal.aborted) {
      end();
    }
    this.#receivedAt = this.#replacement ? Date.now() : 0;
    this.#quorate.stalls?.onStall(() => void this.#replace(connection), connection.signal);
    try {
      return await this.#readConnection(connection.signal);
    } catch (error) {
      if (this.#replacement && error === abortReason(connection.signal)) {
        return false;
      }
      throw error;
    } finally {
      signal.removeEventListener("abort", end);
      end();
    }
  }
  /** Opens a WebSocket beside a stalled connection. Ends the connection only if it is still silent then. */
  async #replace(connection) {
    if (this.#stream?.isSocket) {
      const receivedAt = this.#receivedAt;
      await sleep(Math.max(0, receivedAt + QUIET_MS - Date.now()), connection.signal).catch(() => void 0);
      if (this.#receivedAt !== receivedAt) {
        return;
      }
    }
    const opening = new AbortController();
    const stopOpening = () => {
      opening.abort();
    };
    connection.signal.addEventListener("abort", stopOpening);
    const isStalled = () => !connection.signal.aborted && !this.#isFrozen && this.#receivedAt < (this.#quorate.stalls?.since ?? 0);
    for (let failures = 0; isStalled(); failures++) {
      const request = this.#request;
      const socket = await followOverSocket(this.#quorate, request, opening.signal).catch(() => void 0);
      if (socket && isStalled() && request.position === this.#position && request.presence === this.#presence) {
        this.#replacement = socket;
        connection.signal.removeEventListener("abort", stopOpening);
        connection.abort();
        this.#stream?.close();
        return;
      }
      socket?.close();
      await sleep(backoffMs(failures + 10, Math.random(), PAUSE_MAX_MS2), connection.signal).catch(() => void 0);
    }
  }
  async #readConnection(signal) {
    const presence = this.#presence;
    const replacement = this.#replacement;
    this.#replacement = void 0;
    let stream;
    try {
      stream = replacement ?? await openFeedStream(this.#quorate, this.#request, signal);
    } catch (error) {
      if (isRefusal(error) || !(error instanceof QuorateError)) {
        throw error;
      }
      return false;
    }
    this.#stream = stream;
    if (presence !== this.#presence || this.#isFrozen) {
      stream.close();
    }
    let hasReceived = false;
    let hasProbed = false;
    const silenceCheck = setInterval(() => {
      const silentMs = Date.now() - this.#receivedAt;
      if (silentMs > SILENT_MS_MAX) {
        stream.close();
      } else if (silentMs > QUIET_MS && !hasProbed) {
        hasProbed = true;
        void this.#quorate.stalls?.probe();
      }
    }, CHECK_INTERVAL_MS);
    try {
      let events = [];
      for (; events && !signal.aborted; events = await stream.read()) {
        this.#receivedAt = Date.now();
        hasProbed = false;
        if (!hasReceived && (events.length > 0 || stream.isConfirmed)) {
          hasReceived = true;
          this.#handlers.connected(true);
        }
        if (events.length > 0) {
          this.#deliver(events);
        }
      }
      return hasReceived;
    } finally {
      clearInterval(silenceCheck);
      this.#stream = void 0;
      stream.close();
      if (!this.#pause.signal.aborted) {
        stream.lost();
      }
    }
  }
  #deliver(events) {
    this.#handlers.apply(events);
    for (const { event, position } of events) {
      if (event === "expired") {
        throw new QuorateError({
          code: "position_expired",
          status: 410,
          detail: "the position is no longer kept",
          retryable: false
        });
      }
      this.#position = position ?? this.#position;
    }
  }
};

// ../sdk/typescript/src/chat/feed/listeners.ts
var Listeners = class {
  #byEvent = /* @__PURE__ */ new Map();
  /**
   * For each room, the seq of the last message that was passed on. It filters out messages that arrive twice. It starts
   * again when the user joins, because a new room may have the name of a deleted one.
   */
  #passed = /* @__PURE__ */ new Map();
  /** Adds a listener, and returns a function that removes it. */
  add(event, listener) {
    const listeners = this.#byEvent.get(event) ?? /* @__PURE__ */ new Set();
    const entry = { callback: listener };
    this.#byEvent.set(event, listeners.add(entry));
    return () => {
      listeners.delete(entry);
    };
  }
  emit({ event, data }) {
    if (event === "message" || event === "member" && data.summary) {
      const passed = this.#passed.get(data.room) ?? { seq: 0, joinedRev: 0 };
      if (event === "message") {
        if (data.seq <= passed.seq) {
          return;
        }
        this.#passed.set(data.room, { ...passed, seq: data.seq });
      } else if (data.rev > passed.joinedRev) {
        this.#passed.set(data.room, { seq: 0, joinedRev: data.rev });
      }
    } else if (event === "left") {
      this.#passed.delete(data.room);
    }
    for (const { callback } of this.#byEvent.get(event) ?? []) {
      runCallback(() => {
        callback(data);
      });
    }
  }
  /** Forgets which messages were passed on. Call it when a new feed begins. */
  reset() {
    this.#passed.clear();
  }
};

// ../sdk/typescript/src/chat/presence.ts
var WATCHED_MAX = 500;
var WATCHED_LENGTH_MAX = 24e3;
var Presences = class {
  watched = [];
  #byUser = /* @__PURE__ */ new Map();
  get(user) {
    return this.#byUser.get(user);
  }
  apply(presence) {
    this.#byUser.set(presence.user, presence);
  }
  /** Watches the first users by name that fit the limits, and forgets the others. Returns whether `watched` changed. */
  watch(users) {
    let length = 0;
    const watched = [...new Set(users)].sort().filter((user, index) => {
      length += encodeURIComponent(user).length + "&presence=".length;
      return index < WATCHED_MAX && length <= WATCHED_LENGTH_MAX;
    });
    if (watched.join("/") === this.watched.join("/")) {
      return false;
    }
    this.watched = watched;
    for (const user of this.#byUser.keys()) {
      if (!watched.includes(user)) {
        this.#byUser.delete(user);
      }
    }
    return true;
  }
  /** Forgets the states, but not whom to watch. */
  clear() {
    this.#byUser.clear();
  }
};

// ../sdk/typescript/src/chat/rooms/filter.ts
function newestFirst({ summary: a }, { summary: b }) {
  const time = ({ last_message, created_at }) => Date.parse(last_message?.sent_at ?? created_at);
  return time(b) - time(a) || (b.last_message?.rev ?? 0) - (a.last_message?.rev ?? 0) || b.id - a.id;
}
var Filter = class {
  attribute;
  isLoaded = false;
  error;
  /** Whether a node may list rooms that are not in memory, so that another load must start. */
  isStale = true;
  /** The running load, with the rooms whose events its answer may lack. */
  load;
  #listed = [];
  #context;
  #allRooms;
  #selected = /* @__PURE__ */ new WeakMap();
  constructor(attribute, context, allRooms) {
    this.attribute = attribute;
    this.#context = context;
    this.#allRooms = allRooms;
  }
  get rooms() {
    const all = this.#allRooms();
    const rooms = this.#selected.get(all) ?? this.select(all);
    this.#selected.set(all, rooms);
    return rooms;
  }
  select(all) {
    return all.filter((room) => this.#matches(room)).sort(newestFirst).slice(0, this.#context.roomsMax);
  }
  /** Returns whether a room has left the full list since the last call. Only a node knows which one is next. */
  needsRefill(all) {
    const before = this.#listed;
    this.#listed = this.select([...all.values()]);
    return before.length === this.#context.roomsMax && before.some((room) => all.get(room.name) !== room || !this.#matches(room));
  }
  #matches({ summary }) {
    return hasAttribute(summary, this.attribute);
  }
  /** Cancels a running load, and marks the list as incomplete. */
  reset(error) {
    this.isLoaded = false;
    this.error = error;
    this.isStale = true;
    this.load?.controller.abort();
    this.load = void 0;
    this.#listed = [];
  }
  close() {
    this.#context.filters.delete(this);
    this.reset();
  }
};

// ../sdk/typescript/src/chat/saved.ts
var PREFIX = "quorate.outbox.";
var MOVED_KEY = "quorate.outbox-moved";
var MESSAGES_MAX = 200;
var CHARS_MAX = 1e6;
var IN_MEMORY_MAX = 1e4;
var AGE_MAX_MS = 7 * 864e5;
var TOO_OLD = { detail: "the message has waited for more than a week", code: "conflict", retryable: false };
var roomKeyOf = ({ id, created_at }) => `${id}@${created_at}`;
var userPrefix = (userId) => `${PREFIX}${userId}/`;
var roomPrefix = (userId, roomKey) => `${userPrefix(userId)}${roomKey}/`;
var isTooOld = ({ order }) => Date.now() - order > AGE_MAX_MS;
var isWaiting = (saved) => saved !== void 0 && !saved.refusal && !isTooOld(saved);
var SavedMessages = class {
  #storage;
  #memory = /* @__PURE__ */ new Map();
  /** The messages that this chat has last seen in the storage. */
  #seen = /* @__PURE__ */ new Map();
  /** The latest `order` that this chat has given or read. */
  #lastOrder = 0;
  constructor(storage) {
    this.#storage = storage;
  }
  /** Returns a user's messages in all rooms. */
  list(userId) {
    return this.#list(userPrefix(userId));
  }
  /** Returns a user's messages in a room. */
  of(userId, summary) {
    const roomKey = roomKeyOf(summary);
    const prefix = roomPrefix(userId, roomKey);
    return {
      list: () => this.#list(prefix),
      hasWaitingInStorage: () => this.#storedKeys(prefix).some((key) => isWaiting(this.#read(key))),
      add: (content) => {
        this.#storedKeys(prefix).forEach((key) => this.#readStored(key));
        const order = this.#lastOrder = Math.max(Date.now(), this.#lastOrder + 1);
        return this.#write(prefix + content.client_id, { room: summary.room, roomKey, order, content });
      },
      refuse: (clientId, refusal) => {
        this.#keepMoved();
        const saved = this.#read(prefix + clientId);
        if (saved) {
          this.#write(prefix + clientId, { ...saved, refusal });
        }
      },
      remove: (clientId) => {
        this.#remove([prefix + clientId]);
      }
    };
  }
  removeRoom(userId, roomKey) {
    this.#remove(this.#keys(roomPrefix(userId, roomKey)));
  }
  /** Moves the messages of other users from the storage into memory, where the person at this browser cannot read them. */
  hideOtherUsers(userId) {
    const keys = this.#storedKeys(PREFIX).filter((key) => !key.startsWith(userPrefix(userId)));
    const mark = () => this.#setItem(MOVED_KEY, JSON.stringify([...keys, ...this.#movedKeys()].slice(0, MESSAGES_MAX)));
    const isMarked = keys.length === 0 || mark();
    for (const key of keys) {
      const saved = this.#read(key);
      this.#remove([key]);
      if (saved) {
        this.#keepInMemory(key, saved);
      }
    }
    if (!isMarked) {
      mark();
    }
  }
  /** Removes a user's refused messages from memory. Nobody would retry or discard them after the chat has closed. */
  removeRefusedFromMemory(userId) {
    this.#remove(this.#keys(userPrefix(userId)).filter((key) => this.#memory.get(key)?.refusal));
  }
  /** Removes all messages from the storage, and those of the user who signs out from memory too. */
  signOut(userId) {
    if (userId === void 0) {
      this.#remove(this.#storedKeys(PREFIX));
    } else {
      this.hideOtherUsers(userId);
      this.#remove(this.#keys(userPrefix(userId)));
    }
  }
  #storedKeys(prefix) {
    const keys = Array.from({ length: this.#storage?.length ?? 0 }, (_, index) => this.#storage?.key(index) ?? "");
    return keys.filter((key) => key.startsWith(prefix));
  }
  #movedKeys() {
    try {
      const keys = JSON.parse(this.#storage?.getItem(MOVED_KEY) ?? "[]");
      return Array.isArray(keys) ? keys.map(String) : [];
    } catch {
      return [];
    }
  }
  /** A message that has left the storage was sent or discarded by another tab, unless that tab has moved it. */
  #keepMoved() {
    const gone = [...this.#seen].filter(([key]) => this.#storage?.getItem(key) === null);
    const moved = gone.length > 0 ? this.#movedKeys() : [];
    for (const [key, saved] of gone) {
      this.#seen.delete(key);
      if (moved.includes(key)) {
        this.#keepInMemory(key, saved);
      }
    }
  }
  #keys(prefix) {
    this.#keepMoved();
    const inMemory = [...this.#memory.keys()].filter((key) => key.startsWith(prefix));
    return [...inMemory, ...this.#storedKeys(prefix).filter((key) => !this.#memory.has(key))];
  }
  #list(prefix) {
    return this.#keys(prefix).flatMap((key) => this.#read(key) ?? []).map((one) => isTooOld(one) ? { refusal: TOO_OLD, ...one } : one).sort((a, b) => a.order - b.order);
  }
  #read(key) {
    return this.#memory.get(key) ?? this.#readStored(key);
  }
  #readStored(key) {
    try {
      const saved = JSON.parse(this.#storage?.getItem(key) ?? "null");
      if (typeof saved?.content?.client_id !== "string") {
        return void 0;
      }
      this.#seen.set(key, saved);
      this.#lastOrder = Math.max(this.#lastOrder, Number(saved.order) || 0);
      return saved;
    } catch {
      return void 0;
    }
  }
  /** Returns whether the message is in the storage. */
  #write(key, saved) {
    if (!saved.isInMemory && this.#store(key, saved)) {
      this.#memory.delete(key);
      this.#seen.set(key, saved);
      return true;
    }
    this.#keepInMemory(key, saved);
    return false;
  }
  #keepInMemory(key, saved) {
    if (this.#memory.size < IN_MEMORY_MAX || this.#memory.has(key)) {
      this.#memory.set(key, { ...saved, isInMemory: true });
    }
  }
  #store(key, saved) {
    const storage = this.#storage;
    if (!storage) {
      return false;
    }
    const text = JSON.stringify(saved);
    const others = this.#storedKeys(PREFIX).filter((other) => other !== key);
    const chars = others.reduce((sum, other) => sum + (storage.getItem(other)?.length ?? 0), text.length);
    return others.length < MESSAGES_MAX && chars <= CHARS_MAX && this.#setItem(key, text);
  }
  #setItem(key, text) {
    try {
      this.#storage?.setItem(key, text);
      return true;
    } catch {
      return false;
    }
  }
  #remove(keys) {
    for (const key of keys) {
      this.#memory.delete(key);
      this.#seen.delete(key);
      this.#storage?.removeItem(key);
    }
  }
};

// ../sdk/typescript/src/chat/unhandled.ts
var { process } = globalThis;
var unhandled = 0;
function fail() {
  if (process) {
    process.exitCode ??= 1;
  }
}
function reportUnhandled(error) {
  console.error("The Quorate chat has stopped:", error);
  if (unhandled++ === 0) {
    process?.on?.("beforeExit", fail);
  }
  return () => {
    if (--unhandled === 0) {
      process?.off?.("beforeExit", fail);
    }
  };
}

// ../sdk/typescript/src/chat/view.ts
init_error();
init_coalesce();

// ../sdk/typescript/src/util/on-demand.ts
init_coalesce();
var OnDemand = class {
  #load;
  #changed;
  /** Requests take turns, so that an older answer cannot replace a newer one. */
  #inTurn = limitConcurrency(1);
  #value;
  #isWanted = false;
  constructor(initial, load, changed) {
    this.#value = initial;
    this.#load = coalesce(() => this.update(load));
    this.#changed = changed;
  }
  get value() {
    if (!this.#isWanted) {
      this.#isWanted = true;
      this.refresh();
    }
    return this.#value;
  }
  /** Loads the value again if it is in use. After an error, the next use does. */
  refresh() {
    if (this.#isWanted) {
      this.#load().catch(() => {
        this.#isWanted = false;
      });
    }
  }
  /** Replaces the value with the result of a request. */
  update(request) {
    return this.#inTurn(async () => {
      this.#value = await request();
      this.#changed();
    });
  }
};

// ../sdk/typescript/src/chat/favourites.ts
var FAVOURITES_KEY = "favourite-rooms";
var FAVOURITES_MAX = 500;
var Favourites = class extends OnDemand {
  #api;
  constructor(api, changed) {
    super(/* @__PURE__ */ new Set(), () => updateIds(api, (ids) => ids), changed);
    this.#api = api;
  }
  set(id, isFavourite) {
    return this.update(
      () => updateIds(this.#api, (ids) => {
        const others = ids.filter((one) => one !== id);
        return isFavourite ? [...others, id].slice(-FAVOURITES_MAX) : others;
      })
    );
  }
};
async function updateIds(api, change) {
  return new Set(await updateList(api, FAVOURITES_KEY, (id) => typeof id === "number", change));
}

// ../sdk/typescript/src/chat/invitations.ts
init_coalesce();
var Invitations = class {
  all = [];
  #quorate;
  #changed;
  /** Whether an event has announced an invitation that `all` does not have yet. */
  #isIncomplete = false;
  /** Counts the changes, because a response that is on its way may be older. */
  #version = 0;
  constructor(quorate, changed) {
    this.#quorate = quorate;
    this.#changed = changed;
  }
  set(all) {
    this.all = all;
    this.#isIncomplete = false;
    this.#version += 1;
  }
  apply({ room, invited }) {
    this.all = this.all.filter((one) => one.room !== room);
    this.#isIncomplete ||= invited;
    this.#version += 1;
    this.#changed();
    this.#reload().catch(() => void 0);
  }
  /** Loads the list, because an event does not say who sent the invitation. */
  #reload = coalesce(async () => {
    if (this.#isIncomplete) {
      const version = this.#version;
      const { invitations } = await this.#quorate.get("/v1/me/invitations");
      if (version === this.#version) {
        this.set(invitations);
        this.#changed();
      }
    }
  });
};

// ../sdk/typescript/src/chat/overview.ts
var PAGE = 200;
async function readOverview(quorate, roomsMax, { signal, attribute }) {
  const first = await quorate.get("/v1/overview", { query: { limit: PAGE, attribute }, signal });
  const rooms = [...first.rooms];
  for (let cursor = first.next_cursor; cursor !== void 0 && rooms.length < roomsMax; ) {
    const page = await quorate.get("/v1/overview", { query: { limit: PAGE, attribute, cursor }, signal });
    rooms.push(...page.rooms);
    cursor = page.next_cursor;
  }
  return { position: first.position, rooms: rooms.slice(0, roomsMax), invitations: first.invitations ?? [] };
}

// ../sdk/typescript/src/chat/people.ts
init_coalesce();
init_error();
var PROFILES_MAX = 5e3;
var LOOKUP_MAX = 100;
var FORMER = "/";
var People = class {
  #quorate;
  #changed;
  #profiles = /* @__PURE__ */ new Map();
  #queued = /* @__PURE__ */ new Set();
  #all;
  constructor(quorate, changed) {
    this.#quorate = quorate;
    this.#changed = () => {
      this.#all = void 0;
      changed();
    };
  }
  get all() {
    const profiles = this.#all ? [] : [...this.#profiles.values()].flatMap(({ user }) => user ?? []);
    return this.#all ??= [...new Map(profiles.map((user) => [user.id, user])).values()];
  }
  /** Returns a cached profile by id or current name. Missing profiles are collected and loaded in one batch. */
  get(key) {
    const profile = this.#profiles.get(key) ?? { user: void 0, isStale: true };
    this.#profiles.delete(key);
    this.#profiles.set(key, profile);
    if (profile.isStale) {
      profile.isStale = false;
      if (this.#queued.size === 0) {
        queueMicrotask(() => void this.#loadQueued());
      }
      this.#queued.add(key);
    }
    return profile.user;
  }
  /** Like `get`, but also finds a user by a former name. */
  getByAnyName(name) {
    return this.get(name) ?? this.get(FORMER + name);
  }
  apply(event) {
    if ("all" in event) {
      for (const profile of this.#profiles.values()) {
        profile.isStale = true;
      }
    } else {
      for (const [key, { user }] of this.#profiles) {
        if (user?.id === event.id) {
          this.#profiles.set(key, { user: event, isStale: false });
        }
      }
    }
    this.#changed();
  }
  /** Drops a user's profile, so that its next use loads it again. */
  forget(id) {
    if (this.#profiles.get(id)?.user) {
      this.#profiles.delete(id);
      this.#changed();
    }
  }
  /** Forgets which users were not found. The policy may have hidden them until they shared a room with the user. */
  forgetMissing() {
    const missing = [...this.#profiles.values()].filter(({ user, isStale }) => user === void 0 && !isStale);
    for (const profile of missing) {
      profile.isStale = true;
    }
    if (missing.length > 0) {
      this.#changed();
    }
  }
  clear() {
    this.#profiles.clear();
    this.#queued.clear();
    this.#all = void 0;
  }
  /** Profiles that are asked for during a request share the next one. */
  #loadQueued = coalesce(async () => {
    const queued = [...this.#queued];
    this.#queued.clear();
    const former = queued.filter((key) => typeof key === "string" && key.startsWith(FORMER));
    const current = queued.filter((key) => typeof key === "number" || !key.startsWith(FORMER));
    await this.#loadInBatches(current, (keys) => this.#findCurrent(keys));
    const found = former.filter((key) => this.#profiles.get(key.slice(FORMER.length))?.user);
    found.forEach((key) => this.#profiles.delete(key));
    const missing = former.filter((key) => this.#profiles.has(key));
    await this.#loadInBatches(missing, (keys) => this.#findFormer(keys.map((key) => key.slice(FORMER.length))));
    while (this.#profiles.size > PROFILES_MAX) {
      const [oldest] = this.#profiles.keys();
      this.#profiles.delete(oldest ?? "");
    }
    this.#changed();
  });
  async #loadInBatches(all, find) {
    for (let start = 0; start < all.length; start += LOOKUP_MAX) {
      const keys = all.slice(start, start + LOOKUP_MAX);
      try {
        const users = await find(keys);
        keys.forEach((key, index) => this.#profiles.set(key, { user: users[index], isStale: false }));
      } catch (error) {
        for (const key of keys) {
          this.#profiles.set(key, { user: this.#profiles.get(key)?.user, isStale: !isRefusal(error) });
        }
      }
    }
  }
  async #findCurrent(keys) {
    const name = keys.filter((key) => typeof key === "string");
    const id = keys.filter((key) => typeof key === "number");
    const { users } = await this.#quorate.get("/v1/users", { query: { name, id } });
    return keys.map((key) => users.find((one) => one.id === key || one.user === key));
  }
  /** An answer does not say which name found a user. So a list that finds somebody is halved until one name is left. */
  async #findFormer(names) {
    const { users } = await this.#quorate.get("/v1/users", { query: { name: names } });
    if (names.length === 1 || users.length === 0) {
      return names.map(() => users[0]);
    }
    const half = names.length >> 1;
    return [...await this.#findFormer(names.slice(0, half)), ...await this.#findFormer(names.slice(half))];
  }
};

// ../sdk/typescript/src/chat/rooms.ts
init_error();

// ../sdk/typescript/src/client/position.ts
function laterPosition(one, other) {
  const [a, b] = [one, other].map((position) => position.split(".").map(Number));
  for (let index = 0; index < 3; index += 1) {
    const difference = (a?.[index] ?? 0) - (b?.[index] ?? 0);
    if (difference !== 0) {
      return difference > 0 ? one : other;
    }
  }
  return other;
}
function revisionOf(position) {
  return Number(position.split(".")[2]);
}

// ../sdk/typescript/src/client/paginate.ts
var PAGE_MAX = 500;
async function* paginate(read2, entriesOf, limit = PAGE_MAX) {
  let cursor;
  do {
    const page = await read2({ cursor, limit });
    yield* entriesOf(page);
    cursor = page.next_cursor;
  } while (cursor !== void 0);
}

// ../sdk/typescript/src/chat/timeline.ts
init_error();
init_coalesce();

// ../sdk/typescript/src/chat/message.ts
init_utf8();
function toStored(message, me) {
  const isMine = message.sender_id === me.id && message.client_id !== void 0;
  return {
    ...message,
    state: "sent",
    key: isMine ? keyOf(message.client_id) : `seq ${message.seq}`,
    reactions: message.reactions ?? [],
    replies: message.replies ?? 0,
    streaming: message.streaming ?? false,
    interrupted: message.interrupted ?? false
  };
}
function keyOf(clientId) {
  return `client ${clientId}`;
}
function applyEdit(message, edit) {
  const { rev, text, edited_at, mentions, files = message.files, attributes = message.attributes } = edit;
  const { html, preview_rev, streaming = false, interrupted = false } = edit;
  const { buttons = message.buttons } = edit;
  if (rev < message.rev || message.redacted_at !== void 0) {
    return message;
  }
  const edited = { ...message, rev, text, edited_at, mentions, files, attributes, buttons, streaming, interrupted };
  return keepLongerText({ ...edited, html, preview_rev }, message);
}
function applyDelta(message, delta) {
  const { text: before = "" } = message;
  const bytes = toUtf8(before);
  if (!message.streaming || bytes.length < delta.offset) {
    return message;
  }
  const text = fromUtf8(bytes.subarray(0, boundaryAt(bytes, delta.offset))) + delta.text;
  return text.length > before.length ? { ...message, text } : message;
}
function keepLongerText(stored, known) {
  const isBehind = stored.streaming && known?.streaming && (known.text ?? "").length > (stored.text ?? "").length;
  return isBehind ? { ...stored, text: known.text } : stored;
}
function applyRedaction(message, { rev, redacted_at, sender = message.sender }) {
  const cleared = { text: void 0, mentions: void 0, attributes: void 0, files: void 0 };
  return {
    ...message,
    ...cleared,
    html: void 0,
    preview_rev: void 0,
    buttons: void 0,
    streaming: false,
    sender,
    rev: Math.max(rev, message.rev),
    redacted_at: redacted_at ?? message.sent_at
  };
}
function applyReaction(message, event, me) {
  const { key, count, user, removed = false } = event;
  const before = message.reactions.find((reaction2) => reaction2.key === key);
  const mine = user === me.user ? !removed : before?.mine ?? false;
  const others = message.reactions.filter((reaction2) => reaction2 !== before);
  if (count === 0) {
    return { ...message, reactions: others };
  }
  const reaction = { key, count, mine };
  return {
    ...message,
    reactions: before ? message.reactions.map((one) => one === before ? reaction : one) : [...others, reaction]
  };
}
function applyReply(message, reply) {
  const isNew = reply.seq > (message.last_reply ?? 0);
  return isNew ? { ...message, replies: message.replies + 1, last_reply: reply.seq } : message;
}
function mentionsUser({ mentions, attributes }, me) {
  const ids = attributes?.mention_ids;
  return mentions === "room" || !!mentions && !!me && (mentions.includes(me.user) || Array.isArray(ids) && ids.includes(me.id));
}

// ../sdk/typescript/src/chat/timeline.ts
var BUFFERED_EVENTS_MAX = 1e3;
var ERASED_KEY = "(erased)";
var Timeline = class {
  #quorate;
  #room;
  #me;
  #max;
  #thread;
  #changed;
  #messages = [];
  #loading;
  /**
   * The events that arrived while a page of messages was loading. They are applied again afterwards, because the page
   * may have been read before they happened.
   */
  #buffered = [];
  /** The seqs of the messages whose reactions must be read again. */
  #outdated = /* @__PURE__ */ new Set();
  /** The running request for reactions, with the events that its answer may lack. */
  #reading;
  hasOlder = false;
  hasNewer = false;
  isLoaded = false;
  /** The seqs at the two ends of the range. In a room, they can be those of thread replies, which are not kept. */
  first = 0;
  last = 0;
  /**
   * Beyond `messagesMax`, loading more evicts the messages at the opposite end. The timeline keeps only the
   * replies in `thread`, or without it only the messages outside of threads.
   */
  constructor(context, room, thread, changed) {
    this.#thread = thread;
    this.#quorate = context.quorate;
    this.#room = room;
    this.#me = () => context.me();
    this.#max = context.messagesMax;
    this.#changed = changed;
  }
  get messages() {
    return this.#messages;
  }
  get isLoading() {
    return this.#loading !== void 0;
  }
  find(seq) {
    return this.#messages.find((message) => message.seq === seq);
  }
  unload() {
    this.#messages = [];
    this.isLoaded = this.hasOlder = this.hasNewer = false;
    this.#changed();
  }
  /**
   * Stops appending new messages until the next page of messages is loaded. Call it when the feed has missed events,
   * because appending would leave messages missing in between.
   */
  detach() {
    this.hasNewer = this.isLoaded;
    this.#changed();
  }
  /** Loads one page at a time. `pageKey` identifies the page, so that concurrent calls for it share one request. */
  async load(pageKey, join, fetchPage) {
    while (this.#loading) {
      const { pageKey: other, done: done2 } = this.#loading;
      if (other === pageKey) {
        return done2;
      }
      await done2.catch(() => void 0);
    }
    const done = this.#load(join, fetchPage).finally(() => {
      this.#loading = void 0;
      this.#buffered = [];
      this.#changed();
    });
    this.#loading = { pageKey, done };
    this.#changed();
    return done;
  }
  async #load(join, fetchPage) {
    let page;
    do {
      this.#buffered = [];
      page = await fetchPage();
    } while (this.#buffered.length > BUFFERED_EVENTS_MAX);
    if (join !== "replace" && !this.isLoaded) {
      return;
    }
    const messages = page.messages.filter(({ thread }) => thread === this.#thread).map((message) => toStored(message, this.#me())).map((message) => message.streaming ? keepLongerText(message, this.find(message.seq)) : message);
    const [first, last] = [page.messages[0]?.seq, page.messages.at(-1)?.seq];
    if (join === "before") {
      this.#messages = [...messages.filter(({ seq }) => seq < this.first), ...this.#messages];
      this.first = first ?? this.first;
      this.hasOlder = page.hasOlder;
      this.#dropNewest();
    } else if (join === "after") {
      this.#messages = [...this.#messages, ...messages.filter(({ seq }) => seq > this.last)];
      this.last = last ?? this.last;
      this.hasNewer = page.hasNewer;
      this.#dropOldest();
    } else {
      this.#messages = messages;
      [this.first, this.last] = [first ?? 0, last ?? 0];
      this.isLoaded = true;
      this.hasOlder = page.hasOlder;
      this.hasNewer = page.hasNewer;
    }
    if (this.#reading) {
      this.#outdated.add(this.#reading.seq);
    }
    for (const event of this.#buffered) {
      this.#applyEvent(event);
    }
  }
  apply(event) {
    if (this.#loading && event.event !== "delta" && this.#buffered.length <= BUFFERED_EVENTS_MAX) {
      this.#buffered.push(event);
    }
    const before = this.#messages;
    this.#applyEvent(event);
    if (this.#messages !== before) {
      this.#changed();
    }
  }
  #applyEvent(event) {
    switch (event.event) {
      case "message":
        this.#add(toStored(event.data, this.#me()));
        break;
      case "edit":
        this.#replace(event.data.seq, (message) => applyEdit(message, event.data));
        break;
      case "delta":
        this.#replace(event.data.seq, (message) => applyDelta(message, event.data));
        break;
      case "redact":
        this.#replace(event.data.seq, (message) => ({ ...applyRedaction(message, event.data), reactions: [] }));
        break;
      case "reaction":
        this.#react(event.data);
    }
  }
  #react(event) {
    const { seq, key } = event;
    const events = this.#reading?.seq === seq ? this.#reading.events : [];
    if (key !== ERASED_KEY && events.length < BUFFERED_EVENTS_MAX) {
      events.push(event);
      this.#replace(seq, (message) => applyReaction(message, event, this.#me()));
    } else if (this.find(seq)) {
      this.#outdated.add(seq);
      this.refreshReactions();
    }
  }
  /** Reads the outdated reactions, one message at a time. After a failure, the next call continues. */
  refreshReactions() {
    this.#readOutdated().catch(() => void 0);
  }
  #readOutdated = coalesce(async () => {
    for (const seq of this.#outdated) {
      this.#outdated.delete(seq);
      if (this.find(seq)) {
        await this.#readReactions(seq);
      }
    }
  });
  async #readReactions(seq) {
    this.#reading = { seq, events: [] };
    const { events } = this.#reading;
    try {
      const request = { path: { room: this.#room, seq }, query: { limit: 1 } };
      const { reactions } = await this.#quorate.get("/v1/rooms/{room}/messages/{seq}/reactions", request);
      this.#replace(
        seq,
        (message) => message.redacted_at === void 0 ? events.reduce((one, event) => applyReaction(one, event, this.#me()), {
          ...message,
          reactions
        }) : message
      );
      this.#changed();
    } catch (error) {
      if (!isRefusal(error)) {
        this.#outdated.add(seq);
        throw error;
      }
    } finally {
      this.#reading = void 0;
    }
  }
  #add(message) {
    if (message.thread !== void 0) {
      this.#replace(message.thread, (root) => applyReply(root, message));
    }
    if (message.seq <= this.last) {
      return;
    }
    if (this.isLoaded && !this.hasNewer) {
      this.last = message.seq;
      if (message.thread === this.#thread) {
        this.#messages = [...this.#messages, message];
        this.#dropOldest();
      }
    }
  }
  #dropOldest() {
    if (this.#messages.length > this.#max) {
      this.#messages = this.#messages.slice(-this.#max);
      this.first = this.#messages[0]?.seq ?? this.first;
      this.hasOlder = true;
    }
  }
  #dropNewest() {
    if (this.#messages.length > this.#max) {
      this.#messages = this.#messages.slice(0, this.#max);
      this.last = this.#messages.at(-1)?.seq ?? this.last;
      this.hasNewer = true;
    }
  }
  #replace(seq, change) {
    const index = this.#messages.findIndex((message2) => message2.seq === seq);
    const message = this.#messages[index];
    const changed = message && change(message);
    if (changed !== message && changed) {
      this.#messages = this.#messages.map((message2, at) => at === index ? changed : message2);
    }
  }
};

// ../sdk/typescript/src/chat/history.ts
var PAGE2 = 50;
var SKIPPED_PAGES_MAX = 50;
var History = class {
  timeline;
  #context;
  #room;
  #outbox;
  #changed;
  /** Whether most of the last page were replies. The next page is then as large as possible. */
  #isSparse = false;
  #loads = 0;
  constructor(context, room, outbox, changed) {
    this.timeline = new Timeline(context, room, void 0, changed);
    this.#context = context;
    this.#room = room;
    this.#outbox = outbox;
    this.#changed = changed;
  }
  get isLoading() {
    return this.#loads > 0;
  }
  /** Loads the newest messages, or those around a seq. */
  async load(around) {
    await this.#whileLoading(async () => {
      await this.#loadPage("replace", around);
      if (around !== void 0 && (this.timeline.messages.at(-1)?.seq ?? 0) <= around) {
        await this.#extend("after");
      }
      if (this.timeline.messages.length === 0) {
        await this.#extend("before");
      }
    });
  }
  /** Loads more messages at one end of the timeline. */
  async loadMore(join) {
    await this.#whileLoading(() => this.#extend(join));
  }
  async #whileLoading(work) {
    this.#loads += 1;
    try {
      await work();
    } finally {
      this.#loads -= 1;
      this.#changed();
    }
  }
  /** Loads pages until one adds a message. */
  async #extend(join) {
    const { timeline } = this;
    const hasMore = () => join === "before" ? timeline.hasOlder : timeline.hasNewer;
    const outermost = () => timeline.messages.at(join === "before" ? 0 : -1)?.seq;
    const start = outermost();
    for (let pages = 0; pages < SKIPPED_PAGES_MAX && hasMore() && outermost() === start; pages += 1) {
      await this.#loadPage(join);
    }
  }
  async #loadPage(join, around) {
    const { timeline } = this;
    let arrived = [];
    await timeline.load(`${join} ${around}`, join, async () => {
      const start = { replace: { around }, before: { before: timeline.first }, after: { after: timeline.last } }[join];
      const limit = this.#isSparse && join !== "replace" ? PAGE_MAX : PAGE2;
      const page = await this.#context.quorate.get("/v1/rooms/{room}/messages", {
        path: { room: this.#room },
        query: { ...start, limit, with: "reactions,replies" }
      });
      arrived = page.messages;
      const shown = arrived.filter(({ thread }) => thread === void 0);
      this.#isSparse = shown.length < arrived.length / 2;
      if (shown.length <= PAGE2) {
        return { messages: arrived, hasOlder: page.more_before, hasNewer: page.more_after };
      }
      return {
        messages: join === "before" ? shown.slice(-PAGE2) : shown.slice(0, PAGE2),
        hasOlder: true,
        hasNewer: true
      };
    });
    for (const message of arrived) {
      this.#outbox.arrived(message);
    }
  }
};

// ../sdk/typescript/src/chat/members.ts
var FIRST_MAX = 500;
var ALL_MAX = 1e4;
var Members = class {
  all = [];
  /** The beginning of `all`. */
  first = [];
  /** Whether `all` has every member of the room. */
  isComplete = false;
  #quorate;
  #room;
  #changed;
  #max = FIRST_MAX;
  /** Whether the list is kept up to date. A load that fails does not change that. */
  #isWanted = false;
  #loaded;
  /** The events since the running load began, because its responses may be older. Their deadlines bound them. */
  #missed;
  constructor(quorate, room, changed) {
    this.#quorate = quorate;
    this.#room = room;
    this.#changed = changed;
  }
  /** Loads the members, unless they are loaded or being loaded. */
  load() {
    this.#isWanted = true;
    return this.#loaded ??= this.#fetch();
  }
  /** Like `load()`, with a higher limit. A load that is running continues up to that limit. */
  loadAll() {
    if (this.#max < ALL_MAX && !this.isComplete && !this.#missed) {
      this.#loaded = void 0;
    }
    this.#max = ALL_MAX;
    return this.load();
  }
  /** Loads the members again, if they were loaded. */
  async reload() {
    if (this.#isWanted) {
      await (this.#loaded = this.#fetch());
    }
  }
  unload() {
    this.#set([]);
    this.#max = FIRST_MAX;
    this.isComplete = this.#isWanted = false;
    this.#loaded = this.#missed = void 0;
  }
  apply(event) {
    if (this.#isWanted && (this.#loaded !== void 0 || this.all.length > 0)) {
      this.#missed?.push(event);
      this.#update(event);
      this.#changed();
    }
  }
  #update({ user, role, was }) {
    const isSame2 = (member) => member.user === user || member.user === was;
    const place = this.all.findIndex(isSame2);
    const all = this.all.filter((member) => !isSame2(member));
    if (role !== void 0 && all.length >= this.#max) {
      this.isComplete = false;
    } else if (role !== void 0) {
      all.splice(place < 0 ? all.length : place, 0, { user, role });
    }
    this.#set(all);
  }
  #set(all) {
    this.all = all;
    this.first = all.slice(0, FIRST_MAX);
  }
  async #fetch() {
    const missed = [];
    this.#missed = missed;
    try {
      const members = [];
      let cursor;
      do {
        const request = { path: { room: this.#room }, query: { limit: PAGE_MAX, cursor } };
        const page = await this.#quorate.get("/v1/rooms/{room}/members", request);
        members.push(...page.members);
        cursor = page.next_cursor;
      } while (cursor !== void 0 && members.length < this.#max && this.#missed === missed);
      if (this.#missed === missed) {
        this.#missed = void 0;
        this.#set(members);
        this.isComplete = cursor === void 0;
        for (const event of missed) {
          this.#update(event);
        }
        this.#changed();
      }
    } catch (error) {
      if (this.#missed === missed) {
        this.#loaded = this.#missed = void 0;
      }
      throw error;
    }
  }
};

// ../sdk/typescript/src/chat/outbox.ts
init_error();

// ../sdk/typescript/src/util/fetch.ts
function hasStreamingFetch() {
  return "body" in Response.prototype && !("polyfill" in fetch) && typeof TextDecoder === "function";
}
function uncached() {
  return hasStreamingFetch() ? { cache: "no-store" } : {};
}

// ../sdk/typescript/src/client/xhr/request.ts
function openRequest(url, attempt) {
  const request = new XMLHttpRequest();
  request.open(attempt.method, url);
  request.withCredentials = false;
  for (const [name, value] of Object.entries(attempt.headers)) {
    request.setRequestHeader(name, value);
  }
  attempt.signal.addEventListener("abort", () => {
    request.abort();
  });
  return request;
}
async function sendRequest(request, content) {
  const isComplete = await new Promise((ended) => {
    request.onloadend = () => {
      ended(false);
    };
    request.onload = () => {
      ended(true);
    };
    request.send(content);
  });
  if (!isComplete) {
    throw connectionLost();
  }
  return responseOf(request, request.responseType === "blob" ? request.response : request.responseText);
}
function responseOf(request, body) {
  const headers = new Headers();
  for (const [, name = "", value = ""] of request.getAllResponseHeaders().matchAll(/^([^:\s]+): (.*)$/gm)) {
    headers.append(name, value);
  }
  return new Response(body, { status: request.status, statusText: request.statusText, headers });
}
function connectionLost() {
  return new TypeError("the connection was lost");
}

// ../sdk/typescript/src/client/transfer.ts
var CHUNK_BYTES = 64 * 1024;
function uploadTransfer(content, progress) {
  return (url, attempt, moved) => {
    progress(0, content.size);
    const send = "XMLHttpRequest" in globalThis ? sendInBrowser : sendAsStream;
    return send(url, attempt, content, (bytes) => {
      moved();
      progress(bytes, content.size);
    });
  };
}
function downloadTransfer(progress) {
  return async (url, attempt, moved) => {
    if (!hasStreamingFetch() && "XMLHttpRequest" in globalThis) {
      const request = openRequest(url, attempt);
      request.responseType = "blob";
      request.onprogress = ({ loaded, total: total2 }) => {
        moved();
        progress(loaded, Math.max(total2, 0));
      };
      return sendRequest(request, null);
    }
    const response = await fetch(url, attempt);
    if (!response.ok || !response.body) {
      return response;
    }
    const total = Number(response.headers.get("content-length"));
    let bytes = 0;
    const counted = new TransformStream({
      transform(chunk, next) {
        bytes += chunk.length;
        moved();
        progress(bytes, total);
        next.enqueue(chunk);
      }
    });
    return new Response(response.body.pipeThrough(counted), response);
  };
}
function sendInBrowser(url, attempt, content, sent) {
  const request = openRequest(url, attempt);
  request.upload.onprogress = ({ loaded }) => {
    sent(loaded);
  };
  return sendRequest(request, content);
}
function sendAsStream(url, attempt, content, sent) {
  let bytes = 0;
  const body = new ReadableStream({
    async pull(stream) {
      if (bytes === content.size || attempt.signal.aborted) {
        stream.close();
        return;
      }
      const chunk = new Uint8Array(await content.slice(bytes, bytes + CHUNK_BYTES).arrayBuffer());
      bytes += chunk.length;
      stream.enqueue(chunk);
      sent(bytes);
    }
  });
  const headers = { ...attempt.headers, "content-length": String(content.size) };
  const streamed = { duplex: "half", redirect: "error", window: null };
  return fetch(url, { ...attempt, ...streamed, headers, body });
}

// ../sdk/typescript/src/client/files.ts
var LINKS_MAX = 1e3;
var LINK_CACHE_FRACTION = 0.8;
var LINK_CACHE_MAX_MS = 3e5;
var SILENCE_MS = 1e4;
var REPLICATED_BYTES_PER_MS = 5e3;
var Files = class {
  #quorate;
  #links = /* @__PURE__ */ new Map();
  /** The forward that has last shown each file. It has the same bound as the links. */
  #forwards = /* @__PURE__ */ new Map();
  /** @internal */
  constructor(quorate) {
    this.#quorate = quorate;
    quorate.subscribe(() => {
      this.#links.clear();
    });
  }
  /** @internal */
  reachThrough(id, forward) {
    remember(this.#forwards, id, forward);
  }
  /**
   * Uploads a file, and resolves when a majority of the nodes has it. If the node fails, the upload restarts on
   * another.
   */
  async upload(content, options = {}) {
    const { name = content.name, signal } = options;
    await content.slice(0, 1).arrayBuffer?.();
    const response = await this.#quorate.transfer(
      "post",
      "/v1/files",
      { query: { name }, signal, headers: { "content-type": "application/octet-stream" } },
      uploadTransfer(content, progressOf(options)),
      SILENCE_MS + Math.round(content.size / REPLICATED_BYTES_PER_MS)
    );
    return JSON.parse(await new Response(response).text());
  }
  /** Downloads the whole file into memory. To stream it, `fetch` its link. */
  async download(id, options = {}) {
    const { width, height, signal } = options;
    const input = { path: { file: id }, query: { width, height, ...this.#forwards.get(id) }, signal };
    return this.#quorate.transfer("get", "/v1/files/{file}", input, downloadTransfer(progressOf(options)), SILENCE_MS);
  }
  /**
   * Returns a URL for `<img>`, `<audio>` or `<video>` on the node that serves reads. It expires after a few minutes.
   */
  async link(id, { width, height, fresh = false } = {}) {
    const cached = this.#links.get(id);
    const isUsable = cached && (fresh ? cached.cachedUntil === Infinity : cached.cachedUntil > Date.now());
    const path = await (isUsable ? cached : this.#requestLink(id)).path;
    const size = Object.entries({ width, height }).map(
      ([side, pixels]) => pixels === void 0 ? "" : `&${side}=${pixels}`
    );
    return this.#quorate.readNode + path + size.join("");
  }
  /** Deletes a file, for its uploader and for admins. Messages then show it as `removed`. */
  async delete(id, options = {}) {
    await this.#quorate.delete("/v1/files/{file}", { ...options, path: { file: id } });
    this.#links.delete(id);
  }
  #requestLink(id) {
    const link = {
      cachedUntil: Infinity,
      path: this.#quorate.post("/v1/files/{file}/link", { path: { file: id }, query: this.#forwards.get(id) }).then(
        ({ url, expires_at }) => {
          const now = Date.now();
          link.cachedUntil = now + Math.min((Date.parse(expires_at) - now) * LINK_CACHE_FRACTION, LINK_CACHE_MAX_MS);
          return url;
        },
        (error) => {
          link.cachedUntil = 0;
          throw error;
        }
      )
    };
    remember(this.#links, id, link);
    return link;
  }
};
function remember(byFile, id, value) {
  byFile.delete(id);
  byFile.set(id, value);
  if (byFile.size > LINKS_MAX) {
    const [oldest = ""] = byFile.keys();
    byFile.delete(oldest);
  }
}
function progressOf({ onProgress }) {
  return (bytes, total) => {
    runCallback(() => onProgress?.(bytes, total));
  };
}
function fileIds(files) {
  return files.map((file) => typeof file === "string" ? file : file.id);
}

// ../sdk/typescript/src/chat/outbox.ts
init_random();
var WAITING_MAX = 1e3;
var Outbox = class {
  #room;
  #resolvers = /* @__PURE__ */ new Map();
  #messages = [];
  #loadedUserId;
  #isSending = false;
  #isClosed = false;
  constructor(room) {
    this.#room = room;
    this.#loadedUserId = room.me().id;
  }
  /** Returns the outbox's messages that are not in `arrived`. */
  excluding(arrived) {
    if (this.#messages.length === 0) {
      return this.#messages;
    }
    const keys = new Set(arrived.map(({ key }) => key));
    return this.#messages.filter(({ key }) => !keys.has(key));
  }
  /** Queues a message. Resolves when it is stored or has failed. */
  add({ files, text = "", ...message }) {
    if (this.#messages.length >= WAITING_MAX) {
      throw new RangeError(`${WAITING_MAX} messages are already waiting to be sent`);
    }
    JSON.stringify([text, message]);
    const client_id = message.client_id ?? randomId();
    const content = {
      ...message,
      text,
      ...files && files.length > 0 && {
        files: files.filter((file) => typeof file !== "string"),
        fileIds: fileIds(files)
      },
      client_id,
      sent_at: (/* @__PURE__ */ new Date()).toISOString()
    };
    const pending = this.#pendingOf(content, this.#save(content));
    const settled = new Promise((resolve) => {
      this.#resolvers.set(client_id, resolve);
    });
    this.#set([...this.#messages, pending]);
    if (!this.#isSending || this.#hasEnded || this.#messages.some(failedUnreachable)) {
      void this.send();
    }
    return settled;
  }
  /**
   * Removes a message from the outbox once it has arrived in the feed or in a page of history. This may happen before
   * the response to the send request arrives.
   */
  arrived(message) {
    if (message.client_id !== void 0 && message.sender_id === this.#room.me().id) {
      this.#remove(message.client_id);
      this.#settle(message.client_id, toStored(message, this.#room.me()));
    }
  }
  /**
   * Drops the already stored messages up to sequence number `lastSeq` from the outbox, because the feed will not
   * deliver them.
   */
  dropSent(lastSeq) {
    this.#set(this.#messages.filter((message) => message.state !== "sent" || message.seq > lastSeq));
  }
  /**
   * Closes the outbox and fails its pending messages. They stay saved, and the same user's next outbox for this room
   * sends them.
   */
  end() {
    this.#isClosed = true;
    const waiting = this.#messages.find(isPending);
    if (waiting) {
      this.#failed(waiting, new QuorateError({ detail: "the room was closed before the message was sent" }));
    }
  }
  /** Sends the pending messages in order, including those that failed because no node was reachable. */
  async send() {
    if (this.#messages.some(failedUnreachable)) {
      this.#set(this.#messages.map((one) => failedUnreachable(one) ? toPending(one) : one));
    }
    let next = this.#next();
    if (this.#isSending) {
      return;
    }
    this.#isSending = true;
    for (; next; next = this.#nextInMemory() ?? this.#next()) {
      const { client_id } = next;
      try {
        const sent = this.#toStored(next, await this.#room.post(bodyOf(next)));
        this.#saved.remove(client_id);
        if (sent.seq > this.#room.lastSeq()) {
          this.#set(this.#messages.map((one) => one.client_id === client_id ? sent : one));
        } else {
          this.#remove(client_id);
        }
        this.#settle(client_id, sent);
      } catch (error) {
        this.#failed(next, error instanceof QuorateError ? error : new QuorateError({ detail: String(error) }));
      }
    }
    this.#isSending = false;
  }
  /** It is negative until the chat has loaded its user, which a room that was opened early may precede. */
  get #userId() {
    if (this.#loadedUserId < 0) {
      this.#loadedUserId = this.#room.me().id;
    }
    return this.#loadedUserId;
  }
  get #saved() {
    return this.#room.saved(this.#userId);
  }
  /** A room that was evicted from memory is not told that the chat has closed. */
  get #hasEnded() {
    return this.#isClosed || this.#room.me().id !== this.#userId;
  }
  /** Returns the next message to send. */
  #next() {
    if (this.#hasEnded) {
      this.end();
    } else {
      this.#followStorage();
    }
    return this.#messages.find(isPending);
  }
  /** No other tab can change a message in memory, so a backlog there is sent without listing it again each time. */
  #nextInMemory() {
    const next = this.#messages.find(isPending);
    return this.#hasEnded || next?.isSaved || this.#saved.hasWaitingInStorage() ? void 0 : next;
  }
  /** Applies what an earlier outbox or another tab has saved, refused or removed. */
  #followStorage() {
    const saved = this.#saved.list();
    const places = new Map(saved.map(({ content }, place) => [content.client_id, place]));
    const byId = new Map(this.#messages.map((one) => [one.client_id, one]));
    const isAwaited = (one) => this.#resolvers.has(one.client_id);
    const messages = this.#messages.filter(
      (one) => one.state === "sent" || !one.isSaved || isAwaited(one) || places.has(one.client_id)
    );
    for (const [place, { content, refusal, isInMemory }] of saved.entries()) {
      const known = byId.get(content.client_id);
      const restored = () => ({
        ...this.#pendingOf(content, !isInMemory),
        ...refusal && { state: "failed", error: new QuorateError(refusal) }
      });
      if (!known) {
        const later = messages.findIndex((one) => (places.get(one.client_id ?? "") ?? -1) >= place);
        messages.splice(later < 0 ? messages.length : later, 0, restored());
      } else if (refusal && known.state === "pending" && !isAwaited(known)) {
        messages[messages.indexOf(known)] = restored();
      } else if (isInMemory && known.state !== "sent" && known.isSaved) {
        const { isSaved: _, ...unsaved } = known;
        messages[messages.indexOf(known)] = unsaved;
      }
    }
    if (messages.length !== this.#messages.length || messages.some((one, index) => one !== this.#messages[index])) {
      this.#set(messages);
    }
  }
  /**
   * Returns whether the message is in the storage. A closed outbox saves nothing, because its user may have signed out.
   * A chat that has loaded no user saves nothing either, because the next user would send the message.
   */
  #save(content) {
    return !this.#hasEnded && this.#userId >= 0 && this.#saved.add(content);
  }
  #pendingOf(content, isSaved) {
    const { client_id } = content;
    return {
      ...content,
      ...isSaved && { isSaved },
      state: "pending",
      streaming: false,
      interrupted: false,
      key: keyOf(client_id),
      sender: this.#room.me().user,
      retry: () => {
        this.#retry(client_id);
      },
      discard: () => {
        if (this.#messages.some((one) => one.client_id === client_id && one.state === "failed")) {
          this.#remove(client_id);
        }
      }
    };
  }
  /**
   * Marks the message as failed. If no node was reachable or the session has ended, all pending messages fail too, so
   * that no later message is stored before this one.
   */
  #failed(message, error) {
    if (!this.#messages.some((one) => one.client_id === message.client_id)) {
      return;
    }
    const { code, status, detail, retryable, outcome, cause } = error;
    const isOwnFault = isRefused(error);
    if (isOwnFault) {
      this.#saved.refuse(message.client_id, { code, status, detail, retryable, outcome, cause });
    }
    this.#set(
      this.#messages.map((one) => {
        if (one.state === "sent" || (isOwnFault ? one.client_id !== message.client_id : one.state === "failed")) {
          return one;
        }
        const failed = { ...one, state: "failed", error };
        this.#settle(one.client_id, failed);
        return failed;
      })
    );
  }
  #retry(clientId) {
    const message = this.#messages.find((one) => one.client_id === clientId);
    if (message?.state === "failed") {
      if (isRefused(message.error)) {
        const content = contentOf(message);
        this.#set([...this.#messages.filter((one) => one !== message), this.#pendingOf(content, this.#save(content))]);
      }
      void this.send();
    }
  }
  /** Throws if another server has answered, such as a proxy during maintenance. The message is then sent again later. */
  #toStored(message, sent) {
    if (typeof sent?.seq !== "number") {
      throw new QuorateError({ detail: "the answer is not from a Quorate node", outcome: "unknown" });
    }
    const { status: _, ...known } = sent;
    return toStored(
      { kind: "text", ...bodyOf(message), files: message.files, ...known, sender_id: this.#room.me().id },
      this.#room.me()
    );
  }
  #settle(clientId, message) {
    this.#resolvers.get(clientId)?.(message);
    this.#resolvers.delete(clientId);
  }
  #remove(clientId) {
    this.#saved.remove(clientId);
    const rest = this.#messages.filter((one) => one.client_id !== clientId);
    if (rest.length < this.#messages.length) {
      this.#set(rest);
    }
  }
  #set(messages) {
    this.#messages = messages;
    this.#room.changed();
  }
};
function isRefused(error) {
  return isRefusal(error) && error.code !== "unauthenticated" && !(error.code === "bad_request" && [200, 404].includes(error.status));
}
function isPending(message) {
  return message.state === "pending";
}
function failedUnreachable(message) {
  return message.state === "failed" && !isRefused(message.error);
}
function toPending(message) {
  const { error: _, ...rest } = message;
  return { ...rest, state: "pending" };
}
function contentOf(message) {
  const { files, fileIds: fileIds2, sent_at, text } = message;
  return { ...bodyOf(message), text, files, fileIds: fileIds2, sent_at };
}
function bodyOf(message) {
  const { text, client_id, kind, reply_to, attributes, thread, mentions, buttons } = message;
  return { text, client_id, kind, reply_to, attributes, thread, mentions, buttons, files: message.fileIds };
}

// ../sdk/typescript/src/chat/pins.ts
init_coalesce();
var Pins = class {
  all = [];
  isWanted = false;
  #quorate;
  #room;
  #changed;
  /** Stands for the newest request while it is running. */
  #request;
  constructor(quorate, room, changed) {
    this.#quorate = quorate;
    this.#room = room;
    this.#changed = changed;
  }
  async load() {
    const request = this.#request = {};
    this.isWanted = true;
    const { pins } = await this.#quorate.get("/v1/rooms/{room}/pins", { path: { room: this.#room } });
    if (request === this.#request) {
      this.#request = void 0;
      this.#set(pins);
    }
  }
  unload() {
    this.all = [];
    this.#request = void 0;
    this.isWanted = false;
  }
  apply(event) {
    if (!this.isWanted || event.event !== "pin" && event.event !== "edit" && event.event !== "redact") {
      return;
    }
    const pinned = this.all.find(({ message }) => message.seq === event.data.seq);
    if (pinned && event.event === "edit") {
      this.#set(
        this.all.map((pin) => pin === pinned ? { ...pin, message: applyEdit(pin.message, event.data) } : pin)
      );
    } else if (pinned && event.event === "redact") {
      this.#set(this.all.filter((pin) => pin !== pinned));
    }
    if (event.event === "pin" || pinned && this.#request) {
      this.#request = void 0;
      this.#reload().catch(() => void 0);
    }
  }
  /** Events that arrive during a request share the next one. */
  #reload = coalesce(async () => {
    if (this.isWanted) {
      await this.load();
    }
  });
  #set(pins) {
    this.all = pins;
    this.#changed();
  }
};

// ../sdk/typescript/src/chat/receipts.ts
init_error();
var Receipts = class {
  #quorate;
  #path;
  #changed;
  #all = /* @__PURE__ */ new Map();
  /** The seq up to which the user has read. */
  #localRead = 0;
  /** The read position that the cluster has confirmed. */
  #confirmedRead = 0;
  #isFlushing = false;
  isLoaded = false;
  constructor(quorate, room, changed) {
    this.#quorate = quorate;
    this.#path = { room };
    this.#changed = changed;
  }
  get all() {
    return this.#all;
  }
  /**
   * Loads the read receipts of the first 500 members. In rooms with more than 100 members, the feed does not update
   * them afterwards.
   */
  async load() {
    const { receipts } = await this.#quorate.get("/v1/rooms/{room}/receipts", {
      path: this.#path,
      query: { limit: 500 }
    });
    this.isLoaded = true;
    for (const receipt of receipts) {
      this.apply(receipt);
    }
  }
  /** Applies a receipt. Receipts only move forward, so their order does not matter. */
  apply({ user, delivered, read: read2 }) {
    const before = this.#all.get(user) ?? { delivered: 0, read: 0 };
    if (delivered > before.delivered || read2 > before.read) {
      const merged = { delivered: Math.max(delivered, before.delivered), read: Math.max(read2, before.read) };
      this.#all = new Map(this.#all).set(user, merged);
      this.#changed();
    }
  }
  /**
   * Records that the sender of a message has read the room up to that message. Nodes send no receipt event in this
   * case.
   */
  sent({ sender, seq, thread, kind }) {
    if (this.isLoaded && thread === void 0 && kind !== "system") {
      this.apply({ user: sender, delivered: seq, read: seq });
    }
  }
  /** Returns whether the event predates the user's latest read position. */
  isOutdated(event) {
    return event.read < this.#localRead;
  }
  markRead(seq) {
    this.#localRead = Math.max(this.#localRead, seq);
    void this.flush();
  }
  /** Sends the position even if it has not advanced, which clears the mentions by edits. */
  markReadAgain(seq) {
    this.#confirmedRead = 0;
    this.markRead(seq);
  }
  end() {
    this.#localRead = this.#confirmedRead;
  }
  /** Sends the user's read position if it has advanced. After a failure, it is sent again when the feed reconnects. */
  async flush() {
    if (this.#isFlushing) {
      return;
    }
    this.#isFlushing = true;
    try {
      while (this.#confirmedRead < this.#localRead) {
        const read2 = this.#localRead;
        await this.#quorate.put("/v1/rooms/{room}/receipts", { path: this.#path, body: { read: read2 } });
        this.#confirmedRead = read2;
      }
    } catch (error) {
      if (isRefusal(error)) {
        this.#localRead = this.#confirmedRead;
      }
    } finally {
      this.#isFlushing = false;
    }
  }
};

// ../sdk/typescript/src/chat/room-requests.ts
init_error();
init_random();
var RoomRequests = class extends Store {
  name;
  #quorate;
  /** The last press, if it may have been stored without an answer. */
  #unsettledPress;
  /** @internal */
  constructor(quorate, name) {
    super();
    this.#quorate = quorate;
    this.name = name;
  }
  /** Changes the text or other parts of a message. The text of a streaming message cannot be changed. */
  async edit(seq, change) {
    const { files, ...rest } = typeof change === "string" ? { text: change } : change;
    const body = { ...rest, files: files && fileIds(files) };
    await this.#quorate.patch("/v1/rooms/{room}/messages/{seq}", { path: { room: this.name, seq }, body });
  }
  /** Permanently removes the content of a message. */
  async redact(seq) {
    await this.#quorate.delete("/v1/rooms/{room}/messages/{seq}", { path: { room: this.name, seq } });
  }
  /** Starts to remove all messages and reactions of the user with this id, permanently. */
  async redactAll(senderId) {
    const body = { sender_id: senderId };
    await this.#quorate.post("/v1/rooms/{room}/redactions", { path: { room: this.name }, body });
  }
  /** Asks the writer of a streaming message to finish it. */
  async stop(seq) {
    await this.#quorate.post("/v1/rooms/{room}/messages/{seq}/stop", { path: { room: this.name, seq } });
  }
  /**
   * Sends JSON to the member `to`, or else to all members, who get it with `chat.on("signal", …)`. It is never stored,
   * and may be lost or arrive twice.
   */
  async signal(type, data, { to } = {}) {
    const body = { type, data: data ?? void 0, to };
    await this.#quorate.post("/v1/rooms/{room}/signals", { path: { room: this.name }, body });
  }
  /**
   * Presses a button of a message, or chooses an `option` of a list. If the last call failed with the outcome "unknown",
   * the same call repeats that press, so that it is stored once. With the `rev` that the user has seen, it fails with
   * `precondition_failed` if the message has changed since.
   */
  async press(seq, button, option, { rev } = {}) {
    const what = JSON.stringify([seq, button, option]);
    const fresh = { "idempotency-key": randomId(), ...rev !== void 0 && { "if-match": `"${rev}"` } };
    const headers = this.#unsettledPress?.what === what ? this.#unsettledPress.headers : fresh;
    const input = { path: { room: this.name, seq }, body: { button, option }, headers };
    try {
      await this.#quorate.post("/v1/rooms/{room}/messages/{seq}/presses", input);
      this.#unsettledPress = void 0;
    } catch (error) {
      if (error instanceof QuorateError && error.outcome === "unknown") {
        this.#unsettledPress = { what, headers };
      } else if (error instanceof QuorateError && !error.retryable) {
        this.#unsettledPress = void 0;
      }
      throw error;
    }
  }
  /** Adds a reaction. `key` is an emoji or a short word. */
  async react(seq, key) {
    await this.#quorate.put("/v1/rooms/{room}/messages/{seq}/reactions/{key}", { path: { room: this.name, seq, key } });
  }
  /** Removes the caller's reaction. Owners and moderators can name another `user`. */
  async unreact(seq, key, user) {
    const path = { room: this.name, seq, key };
    const query = user === void 0 ? {} : { user };
    await this.#quorate.delete("/v1/rooms/{room}/messages/{seq}/reactions/{key}", { path, query });
  }
  /** Yields the users who have reacted to a message, each with their `keys`. */
  reactors(seq) {
    const path = { room: this.name, seq };
    return paginate(
      (query) => this.#quorate.get("/v1/rooms/{room}/messages/{seq}/reactions", { path, query }),
      ({ users }) => users
    );
  }
  /** Ask only if the message has a `preview_rev`, and again when that changes. */
  async linkPreviews(seq) {
    const path = { room: this.name, seq };
    return (await this.#quorate.get("/v1/rooms/{room}/messages/{seq}/previews", { path })).previews;
  }
  async removeLinkPreviews(seq) {
    await this.#quorate.delete("/v1/rooms/{room}/messages/{seq}/previews", { path: { room: this.name, seq } });
  }
  async pin(seq) {
    await this.#quorate.put("/v1/rooms/{room}/messages/{seq}/pin", { path: { room: this.name, seq } });
  }
  async unpin(seq) {
    await this.#quorate.delete("/v1/rooms/{room}/messages/{seq}/pin", { path: { room: this.name, seq } });
  }
  /** Turns this room's notifications off, or back on with `false`. */
  async mute(muted = true) {
    await this.#quorate.put("/v1/rooms/{room}/settings", { path: { room: this.name }, body: { muted } });
  }
  /** Sets which messages notify the user. `nothing` mutes the room. Without a level, the user's general one applies. */
  async setLevel(level) {
    await this.#quorate.put("/v1/rooms/{room}/notifications", { path: { room: this.name }, body: { level } });
  }
  /** Changes the room. `join`, `listed` and `retention` are for owners, the rest also for moderators. */
  async update(change) {
    await this.#quorate.patch("/v1/rooms/{room}", { path: { room: this.name }, body: change });
  }
  /** Sets who may send, and the wait of slow mode (0 turns it off). For owners and moderators. */
  setPosting(posting) {
    return this.update(posting);
  }
  /** Makes the room read-only for everybody, or undoes that with `false`. For owners. */
  async archive(archived = true) {
    const input = { path: { room: this.name } };
    await (archived ? this.#quorate.put("/v1/rooms/{room}/archive", input) : this.#quorate.delete("/v1/rooms/{room}/archive", input));
  }
  /** Sets `summary.marked_unread` on all of the user's devices, until `unmarkUnread()`. */
  async markUnread(seq) {
    await this.#quorate.put("/v1/rooms/{room}/unread", { path: { room: this.name }, body: { seq } });
  }
  async unmarkUnread() {
    await this.#quorate.delete("/v1/rooms/{room}/unread", { path: { room: this.name } });
  }
  /** Deletes the room with all its messages. For owners. An admin can undo it for a limited time. */
  async delete() {
    await this.#quorate.delete("/v1/rooms/{room}", { path: { room: this.name } });
  }
  /** Gives a user a role, and adds them if they are no member. */
  async setRole(user, role) {
    await this.#quorate.put("/v1/rooms/{room}/members/{user}", { path: { room: this.name, user }, body: { role } });
  }
  /** Ends a membership. The user can join an open room again, unless they are banned. */
  async removeMember(user) {
    await this.#quorate.delete("/v1/rooms/{room}/members/{user}", { path: { room: this.name, user } });
  }
  async invite(user) {
    await this.#quorate.put("/v1/rooms/{room}/invitations/{user}", { path: { room: this.name, user } });
  }
  async withdrawInvitation(user) {
    await this.#quorate.delete("/v1/rooms/{room}/invitations/{user}", { path: { room: this.name, user } });
  }
  /** Returns the open invitations. For owners and moderators. */
  async invitations() {
    return (await this.#quorate.get("/v1/rooms/{room}/invitations", { path: { room: this.name } })).invited;
  }
  /** Removes a user from the room and keeps them out. The user can read the reason. */
  async ban(user, { reason, until } = {}) {
    const body = { reason, until: until?.toISOString() };
    await this.#quorate.put("/v1/rooms/{room}/bans/{user}", { path: { room: this.name, user }, body });
  }
  async unban(user) {
    await this.#quorate.delete("/v1/rooms/{room}/bans/{user}", { path: { room: this.name, user } });
  }
  /** Yields the room's bans. For owners and moderators. */
  bans() {
    return paginate(
      (query) => this.#quorate.get("/v1/rooms/{room}/bans", { path: { room: this.name }, query }),
      ({ bans }) => bans
    );
  }
  /** Reports a message to the admins and the room's moderators. */
  async report(seq, reason) {
    const path = { room: this.name, seq };
    await this.#quorate.post("/v1/rooms/{room}/messages/{seq}/reports", { path, body: { reason } });
  }
  /** Yields the room's open reports, of which one request reads `pageSize`. For owners and moderators. */
  reports({ pageSize } = {}) {
    return paginate(
      (query) => this.#quorate.get("/v1/rooms/{room}/reports", { path: { room: this.name }, query }),
      ({ reports }) => reports,
      pageSize
    );
  }
  /** Takes a report off the room's list. It stays open for the admins. */
  async dismissReport(report) {
    await this.#quorate.delete("/v1/rooms/{room}/reports/{report}", { path: { room: this.name, report } });
  }
};

// ../sdk/typescript/src/chat/summary.ts
var MENTIONS_MAX = 100;
function withMessage(summary, message, me) {
  const before = summary.last_message;
  const last_message = before && before.seq > message.seq ? before : message;
  if (message.seq <= summary.last_seq) {
    return { ...summary, last_message };
  }
  const counted = { ...summary, last_message, last_seq: message.seq };
  const counts = (message.count ?? 0) > (before?.count ?? 0);
  if (message.sender_id === me.id) {
    return counts ? { ...counted, read: message.seq, unread: 0, mentions: 0, first_unread: void 0 } : counted;
  }
  const isMentioned = message.mentions === "room" || (message.mentions?.includes(me.user) ?? false);
  return {
    ...counted,
    unread: summary.unread + (counts ? 1 : 0),
    first_unread: counts && summary.unread === 0 ? message.seq : summary.first_unread,
    mentions: isMentioned && (counts || message.thread !== void 0) ? Math.min(summary.mentions + 1, MENTIONS_MAX) : summary.mentions
  };
}
function withRead(summary, event) {
  const { read: read2, unread, first_unread, mentions, last_seq, muted } = event;
  return last_seq < summary.last_seq ? summary : { ...summary, read: read2, unread, first_unread, mentions, last_seq, muted };
}
function withThreadCounts(summary, event) {
  const { thread_unread, thread_mentions, edit_mentions, level, last_seq } = event;
  const isSame2 = edit_mentions === summary.edit_mentions && level === summary.level;
  const base = isSame2 ? summary : { ...summary, edit_mentions, level };
  return last_seq < summary.last_seq ? base : { ...base, thread_unread, thread_mentions };
}
function withRoom(summary, event) {
  if ("deleted" in event) {
    return summary;
  }
  const { title, attributes, join, retention, send, slow_ms, hide_history, archived, listed, ...present } = event;
  const optional = { title, attributes, join, retention, send, slow_ms, hide_history, archived, listed };
  const { members_may, matrix_call } = event;
  return { ...summary, ...present, ...optional, members_may, matrix_call, last_seq: summary.last_seq };
}
function withEdit(summary, event) {
  const last = summary.last_message;
  if (last?.seq !== event.data.seq) {
    return summary;
  }
  return {
    ...summary,
    last_message: event.event === "edit" ? applyEdit(last, event.data) : applyRedaction(last, event.data)
  };
}

// ../sdk/typescript/src/client/writer.ts
init_error();
init_time();

// ../sdk/typescript/src/client/text-buffer.ts
init_utf8();
var TEXT_BYTES_MAX = 64 * 1024;
var TextBuffer = class {
  #bytes = new Uint8Array(TEXT_BYTES_MAX);
  /** The first half of a surrogate pair whose second half has not arrived. */
  #highSurrogate = "";
  /** The number of bytes. */
  length = 0;
  isFull = false;
  add(token) {
    const joined = this.#highSurrogate + token;
    const text = joined.replace(/[\ud800-\udbff]$/, "");
    this.#highSurrogate = joined.slice(text.length);
    const bytes = toUtf8(text);
    const written = boundaryAt(bytes, TEXT_BYTES_MAX - this.length);
    this.#bytes.set(bytes.subarray(0, written), this.length);
    this.length += written;
    this.isFull = written < bytes.length || this.length === TEXT_BYTES_MAX;
  }
  /** Returns the text from the last character boundary at or before this byte, and the offset of that boundary. */
  from(byte) {
    const offset = boundaryAt(this.#bytes, Math.min(byte, this.length));
    return { offset, text: fromUtf8(this.#bytes.subarray(offset, this.length)) };
  }
};

// ../sdk/typescript/src/client/writer.ts
init_abort();
var APPEND_INTERVAL_MS = 100;
var IDLE_INTERVAL_MS = 2e3;
var READING_MS_MAX = 10;
var FATAL_STATUSES = [401, 403, 404];
async function streamMessage(quorate, room, tokens, { signal, onStart, files, text: beginning = "", ...fields }) {
  const iterator = typeof tokens === "object" && Symbol.asyncIterator in tokens ? tokens[Symbol.asyncIterator]() : tokens[Symbol.iterator]();
  try {
    throwIfAborted(signal);
    const text = new TextBuffer();
    text.add(beginning);
    const body = { ...fields, text: text.from(0).text, files: files && fileIds(files), streaming: true };
    const { seq } = await quorate.post("/v1/rooms/{room}/messages", { path: { room }, body });
    const writer = new Writer(quorate, { room, seq }, text);
    const earlier = fields.client_id === void 0 ? void 0 : await writer.finishedMessage();
    return earlier ?? await writer.write(iterator, signal, onStart);
  } finally {
    (async () => iterator.return?.())().catch(() => void 0);
  }
}
var Writer = class {
  #quorate;
  #path;
  #text;
  /** Aborted when no more text is wanted. */
  #ending = new AbortController();
  constructor(quorate, path, text) {
    this.#quorate = quorate;
    this.#path = path;
    this.#text = text;
  }
  async write(tokens, signal, onStart) {
    const end = () => {
      this.#ending.abort();
    };
    signal?.addEventListener("abort", end);
    if (signal?.aborted) {
      end();
    }
    let failure;
    void this.#read(tokens, onStart).then(end, (error) => {
      failure = this.#ending.signal.aborted ? void 0 : { error };
      end();
    });
    const finishedElsewhere = await this.#appendAll().finally(() => {
      signal?.removeEventListener("abort", end);
      end();
    });
    if (failure) {
      throw failure.error;
    }
    return finishedElsewhere ?? this.#finish();
  }
  /** Returns the message if it was redacted, or finished by another writer with the same `client_id`. */
  async finishedMessage() {
    const message = await this.#quorate.get("/v1/rooms/{room}/messages/{seq}", { path: this.#path });
    return message.redacted_at === void 0 && (message.streaming || message.interrupted) ? void 0 : message;
  }
  async #read(tokens, onStart) {
    const isWanted = () => !this.#ending.signal.aborted && !this.#text.isFull;
    Promise.resolve(onStart?.(this.#path.seq)).catch(console.error);
    let pausedAt = performance.now();
    while (isWanted()) {
      const next = await tokens.next();
      if (next.done || !isWanted()) {
        return;
      }
      const token = next.value ?? "";
      if (typeof token !== "string") {
        throw new TypeError(`tokens: expected a string, got ${typeof token}`);
      }
      this.#text.add(token);
      if (performance.now() - pausedAt >= READING_MS_MAX) {
        await sleep(0);
        pausedAt = performance.now();
      }
    }
  }
  /** Appends until no more text is wanted. Returns the message if it needs no final text. */
  async #appendAll() {
    const { signal } = this.#ending;
    let [received, appendedAt, pauseMs] = [this.#text.length, -Infinity, 0];
    let isFirstWriter;
    for (; ; ) {
      try {
        await sleep(pauseMs, signal);
        pauseMs = APPEND_INTERVAL_MS;
        if (isFirstWriter && received < this.#text.length || performance.now() - appendedAt >= IDLE_INTERVAL_MS) {
          appendedAt = performance.now();
          const body = isFirstWriter ? this.#text.from(received) : { offset: 0, text: "" };
          const input = { path: this.#path, body, signal };
          const answer = await this.#quorate.post("/v1/rooms/{room}/messages/{seq}/append", input);
          if (answer.stop) {
            return void 0;
          }
          isFirstWriter ??= answer.received <= received;
          received = answer.received;
        }
      } catch (error) {
        if (signal.aborted) {
          return void 0;
        }
        if (error instanceof QuorateError && FATAL_STATUSES.includes(error.status)) {
          throw error;
        }
        const finished = hasCode(error, "conflict") && await this.finishedMessage().catch(() => void 0);
        if (finished) {
          return finished;
        }
        pauseMs = IDLE_INTERVAL_MS;
      }
    }
  }
  async #finish() {
    const body = { text: this.#text.from(0).text, streaming: false };
    try {
      return await this.#quorate.patch("/v1/rooms/{room}/messages/{seq}", { path: this.#path, body });
    } catch (error) {
      const finished = hasCode(error, "conflict") && await this.finishedMessage();
      if (finished) {
        return finished;
      }
      throw error;
    }
  }
};

// ../sdk/typescript/src/chat/thread.ts
init_coalesce();
init_error();

// ../sdk/typescript/src/chat/replies.ts
var PAGE3 = 100;
var CONTEXT = 20;
var CURSORS_MAX = 1e3;
var Replies = class {
  #fetchPage;
  /** Maps the seq of a page's last reply to the cursor of the next page. */
  #cursors = /* @__PURE__ */ new Map();
  constructor(fetchPage) {
    this.#fetchPage = fetchPage;
  }
  forgetCursors() {
    this.#cursors.clear();
  }
  async after(seq) {
    const page = await this.#reach(seq + 1);
    return slice(page, indexOf(page, seq + 1));
  }
  async before(seq) {
    let page = await this.#reach(seq - 1);
    if (indexOf(page, seq) === 0 && page.hasOlder) {
      page = await this.#reach(page.after);
    }
    const end = indexOf(page, seq);
    return end === 0 ? { messages: [], hasOlder: false, hasNewer: true } : slice(page, Math.max(end - PAGE3, 0), end);
  }
  async around(seq) {
    const page = await this.#reach(seq);
    return slice(page, Math.max(Math.min(indexOf(page, seq) - CONTEXT, page.messages.length - PAGE3), 0));
  }
  /** Returns the page with the first reply from `seq` on, or else the last page. It begins after the seq `after`. */
  async #reach(seq) {
    let after = Math.max(0, ...[...this.#cursors.keys()].filter((last) => last < seq));
    for (; ; ) {
      const { messages, next_cursor } = await this.#fetchPage(
        this.#cursors.get(after),
        after === seq - 1 ? PAGE3 : PAGE_MAX
      );
      const last = messages.at(-1)?.seq ?? Infinity;
      if (next_cursor !== void 0) {
        this.#remember(last, next_cursor);
      }
      if (next_cursor === void 0 || last >= seq) {
        return { messages, after, hasOlder: after > 0, hasNewer: next_cursor !== void 0 };
      }
      after = last;
    }
  }
  #remember(last, cursor) {
    const [oldest] = this.#cursors.keys();
    if (oldest !== void 0 && this.#cursors.size >= CURSORS_MAX) {
      this.#cursors.delete(oldest);
    }
    this.#cursors.set(last, cursor);
  }
};
function indexOf({ messages }, seq) {
  return messages.filter((message) => message.seq < seq).length;
}
function slice({ messages, hasOlder, hasNewer }, start, end = start + PAGE3) {
  return {
    messages: messages.slice(start, end),
    hasOlder: hasOlder || start > 0,
    hasNewer: hasNewer || end < messages.length
  };
}

// ../sdk/typescript/src/chat/thread.ts
var Thread = class extends Store {
  /** The seq of the message that started the thread. */
  seq;
  /** Counts the calls of `send()`, like `Room.sendCount`. */
  sendCount = 0;
  #context;
  #path;
  #outbox;
  #timeline;
  #root;
  #messages;
  #unread = 0;
  #mentions = 0;
  /** The revision at which the node counted the unread replies. The feed may still bring earlier events. */
  #countedAt = 0;
  #read = 0;
  /** The read position that the cluster has confirmed. */
  #confirmedRead = 0;
  #lastSeq = 0;
  #replyCount = 0;
  #isFollowing;
  /** Counts the changes to the thread's state. A response is outdated if this number changed during its request. */
  #version = 0;
  #replies = new Replies((cursor, limit) => this.#page(cursor, limit));
  #sendRead = coalesce(() => this.#sendReadNow());
  #fetchState = coalesce(async () => {
    await this.#page(void 0, 1);
  });
  /** @internal */
  constructor(context, room, outbox, seq) {
    super();
    this.seq = seq;
    this.#context = context;
    this.#path = { room, seq };
    this.#outbox = outbox;
    this.#timeline = new Timeline(context, room, seq, () => {
      this.pendingChanged();
    });
  }
  /** The message that started the thread, available after `load()`. It is redacted if retention has removed it. */
  get root() {
    return this.#root;
  }
  /** The loaded replies, oldest first, followed by those that are still being sent. */
  get messages() {
    const { messages } = this.#timeline;
    this.#messages ??= [...messages, ...this.#outbox.excluding(messages)].filter(({ thread }) => thread === this.seq);
    return this.#messages;
  }
  get unread() {
    return this.#unread;
  }
  /** How many unread replies mention the user. */
  get mentions() {
    return this.#mentions;
  }
  /** The seq up to which the user has read the replies, or 0. */
  get read() {
    return this.#read;
  }
  /** Whether the user follows the thread, after `load()`. Undefined until the first reply, because nodes do not say. */
  get isFollowing() {
    return this.#isFollowing;
  }
  get hasOlder() {
    return this.#timeline.hasOlder;
  }
  get hasNewer() {
    return this.#timeline.hasNewer;
  }
  get isLoading() {
    return this.#timeline.isLoading;
  }
  /**
   * Loads the first replies, or those around a seq, the first unread reply or the newest one. If no reply is unread,
   * "unread" is the same as "newest".
   */
  async load({ around = 1 } = {}) {
    await this.#timeline.load(`around ${around}`, "replace", async () => {
      if (around !== "unread") {
        return this.#replies.around(around === "newest" ? Infinity : around);
      }
      const { read: read2, unread } = await this.#page(void 0, 1);
      return this.#replies.around(unread > 0 ? read2 + 1 : Infinity);
    });
  }
  async loadOlder() {
    if (this.hasOlder) {
      await this.#timeline.load("older", "before", () => this.#replies.before(this.#timeline.first));
    }
  }
  async loadNewer() {
    if (this.hasNewer) {
      await this.#timeline.load("newer", "after", () => this.#replies.after(this.#timeline.last));
    }
  }
  /** Sends a reply to this thread, like `Room.send`. */
  async send(message) {
    const reply = typeof message === "string" ? { text: message } : message;
    this.sendCount += 1;
    const sent = this.#outbox.add({ ...reply, thread: this.seq });
    this.#loadRest().catch(() => void 0);
    return sent;
  }
  /** Sends a reply that grows by each token, like `Room.stream`. */
  stream(tokens, options = {}) {
    return streamMessage(this.#context.quorate, this.#path.room, tokens, { ...options, thread: this.seq });
  }
  /** Marks the replies up to `seq` as read, by default all. Sends no request if they are already marked. */
  async markRead(seq = this.#lastSeq) {
    const read2 = Math.min(seq, this.#lastSeq);
    this.#context.threadRead(this.#path.room, this.seq, read2);
    if (read2 > this.#read) {
      this.#read = read2;
      if (read2 === this.#lastSeq) {
        this.#unread = this.#mentions = 0;
      }
      this.#context.changes.add(this);
      await this.#sendRead();
    }
  }
  /** Follows the thread, so that its replies notify the user and count in `threadUnread`. `false` stops that. */
  async follow(isFollowing = true) {
    const [{ quorate }, route] = [this.#context, "/v1/rooms/{room}/threads/{seq}/follow"];
    await (isFollowing ? quorate.put(route, { path: this.#path }) : quorate.delete(route, { path: this.#path }));
    this.#setFollowing(this.#lastSeq === 0 ? void 0 : isFollowing);
  }
  /** @internal */
  get isLoaded() {
    return this.#timeline.isLoaded;
  }
  /** @internal Loads the replies again, because the feed has missed events. */
  async reload() {
    const around = this.hasNewer ? this.#timeline.first : this.isWatched ? "unread" : "newest";
    this.#lastSeq = this.#read = this.#confirmedRead = this.#countedAt = 0;
    this.#replies.forgetCursors();
    this.#timeline.detach();
    await this.load({ around });
  }
  /** @internal Loads the counts and `isFollowing` again, because the feed has them only for the whole room. */
  refresh() {
    this.#timeline.refreshReactions();
    if (this.isWatched && this.#lastSeq > 0) {
      this.#fetchState().catch(() => void 0);
    }
  }
  /** @internal */
  pendingChanged() {
    this.#messages = void 0;
    this.#context.changes.add(this);
  }
  /** @internal */
  find(seq) {
    return seq === this.seq ? this.#root : this.#timeline.find(seq);
  }
  /** @internal */
  apply(event) {
    if (event.event === "read") {
      this.refresh();
    } else if (event.event === "message" && event.data.thread === this.seq) {
      if (event.data.seq > this.#lastSeq) {
        this.#countReply(event.data);
      }
      this.#timeline.apply(event);
      this.pendingChanged();
    } else if (event.event === "delta") {
      this.#timeline.apply(event);
      if (this.#root?.seq === event.data.seq) {
        this.#root = applyDelta(this.#root, event.data);
        this.#context.changes.add(this);
      }
    } else if (event.event === "edit" || event.event === "redact" || event.event === "reaction") {
      const reply = this.#timeline.find(event.data.seq);
      if (event.event === "redact" && event.data.rev > this.#countedAt && reply && this.#isUnread(reply)) {
        this.#version += 1;
        this.#unread = Math.max(this.#unread - 1, 0);
        this.#mentions = Math.max(this.#mentions - Number(this.#mentionsUser(reply)), 0);
      }
      this.#timeline.apply(event);
      if (this.#root?.seq === event.data.seq && event.event !== "reaction") {
        this.#version += 1;
        this.#root = event.event === "edit" ? applyEdit(this.#root, event.data) : applyRedaction(this.#root, event.data);
        this.pendingChanged();
      }
    }
  }
  #isUnread({ seq, kind, redacted_at }) {
    return seq > this.#read && kind !== "system" && redacted_at === void 0;
  }
  #mentionsUser(reply) {
    return reply.mentions !== "room" && mentionsUser(reply, this.#context.me());
  }
  #countReply(reply) {
    const isMine = reply.sender_id === this.#context.me().id;
    const isFirst = this.#lastSeq === 0;
    this.#version += 1;
    this.#lastSeq = reply.seq;
    this.#replyCount += 1;
    if (isMine) {
      this.#read = this.#confirmedRead = reply.seq;
      this.#unread = this.#mentions = 0;
    } else if (this.#isUnread(reply)) {
      this.#unread += 1;
      this.#mentions += Number(this.#mentionsUser(reply));
    }
    if (isMine || this.#mentionsUser(reply)) {
      this.#setFollowing(true);
    } else if (isFirst && this.isLoaded) {
      this.#fetchState().catch(() => void 0);
    }
  }
  #setFollowing(isFollowing) {
    this.#version += 1;
    this.#isFollowing = isFollowing;
    this.#context.changes.add(this);
  }
  async #loadRest() {
    if (this.hasNewer && this.#replyCount > this.#context.messagesMax) {
      await this.load({ around: "newest" });
    }
    while (this.hasNewer) {
      await this.loadNewer();
    }
  }
  async #sendReadNow() {
    const seq = this.#read;
    if (seq <= this.#confirmedRead) {
      return;
    }
    try {
      await this.#context.quorate.put("/v1/rooms/{room}/threads/{seq}/read", { path: this.#path, body: { seq } });
    } catch (error) {
      this.#read = this.#confirmedRead;
      throw error;
    }
    this.#version += 1;
    this.#confirmedRead = Math.max(this.#confirmedRead, seq);
    if (seq < this.#lastSeq && !this.isWatched) {
      await this.#fetchState();
    }
  }
  /** Fetches a page of replies, and takes the thread's state from it. */
  async #page(cursor, limit) {
    const version = this.#version;
    let revision = 0;
    const page = await this.#fetchPage({ cursor, limit }, (headers) => {
      revision = revisionOf(headers.get("x-quorate-position") ?? "") || 0;
    });
    if (version !== this.#version) {
      this.#fetchState().catch(() => void 0);
    }
    if (version === this.#version || !this.#root) {
      this.#root = keepLongerText(page.message, this.#root);
      this.#lastSeq = Math.max(this.#lastSeq, page.last_seq);
      this.#replyCount = page.replies;
      this.#isFollowing = page.last_seq === 0 ? void 0 : page.following;
      this.#confirmedRead = Math.max(this.#confirmedRead, page.read);
      if (page.read >= this.#read) {
        [this.#read, this.#unread, this.#mentions] = [page.read, page.unread, page.mentions || 0];
        this.#countedAt = revision;
      }
      this.#context.changes.add(this);
    }
    return page;
  }
  async #fetchPage(query, onHeaders) {
    const { quorate } = this.#context;
    try {
      return await quorate.get("/v1/rooms/{room}/threads/{seq}", { path: this.#path, query, onHeaders });
    } catch (error) {
      if (!hasCode(error, "not_found")) {
        throw error;
      }
      const message = await quorate.get("/v1/rooms/{room}/messages/{seq}", { path: this.#path });
      return { message, messages: [], replies: 0, last_seq: 0, read: 0, unread: 0, mentions: 0, following: false };
    }
  }
};

// ../sdk/typescript/src/chat/thread-list.ts
init_coalesce();
init_error();
init_time();
var LISTED_MAX = 1e3;
var REFRESH_DELAY_MS = 200;
var ThreadList = class extends Store {
  #context;
  #room;
  #hasUnread;
  #threads;
  #hasMore = false;
  /** The number of threads to load, or 0 before the first `load()`. */
  #count = 0;
  #fetch = coalesce(() => this.#fetchNow());
  #refresh = coalesce(() => sleep(REFRESH_DELAY_MS).then(() => this.isWatched ? this.#fetch() : void 0));
  /** @internal With `hasUnread`, the list has only unread threads. The function says whether the room has any. */
  constructor(context, room, hasUnread) {
    super();
    this.#context = context;
    this.#room = room;
    this.#hasUnread = hasUnread;
  }
  /** The threads, after `load()`. */
  get threads() {
    return this.#threads;
  }
  /** Whether the room has more such threads than the list. */
  get hasMore() {
    return this.#hasMore;
  }
  /** Whether the list has its maximum of 1000 threads. */
  get isFull() {
    return (this.#threads?.length ?? 0) >= LISTED_MAX;
  }
  /** Loads the first `count` threads, at most 1000. */
  async load(count = LISTED_MAX) {
    this.#count = Math.min(count, LISTED_MAX);
    await this.#fetch();
  }
  /** Marks the listed threads as read. Replies that the list does not count yet stay unread. */
  async markRead() {
    for (const { message, last_seq, read: read2 } of this.#threads ?? []) {
      const request = { path: { room: this.#room, seq: message.seq }, body: { seq: last_seq } };
      if (read2 < last_seq) {
        await this.#context.quorate.put("/v1/rooms/{room}/threads/{seq}/read", request).catch((error) => {
          if (!hasCode(error, "not_found")) {
            throw error;
          }
        });
      }
    }
  }
  /** @internal */
  apply({ event, data }) {
    const has2 = (seq) => this.#threads?.some(({ message }) => message.seq === seq) ?? false;
    if (event === "read" || event === "message" && data.thread !== void 0 && (!this.#hasUnread || has2(data.thread)) || (event === "edit" || event === "redact") && has2(data.seq)) {
      this.refresh();
    }
  }
  /** @internal A failure is ignored, because the list is loaded again when the feed reconnects. */
  refresh() {
    if (this.#count > 0 && this.isWatched) {
      this.#refresh().catch(() => void 0);
    }
  }
  /** @internal */
  unload() {
    if (!this.isWatched) {
      this.#threads = void 0;
      this.#count = 0;
    }
  }
  /** @internal */
  end() {
    this.#count = 0;
  }
  async #fetchNow() {
    const threads = [];
    let cursor;
    let hasMore = this.#hasUnread?.() ?? true;
    while (hasMore && threads.length < this.#count) {
      const limit = Math.min(this.#count - threads.length, PAGE_MAX);
      const page = await this.#context.quorate.get("/v1/rooms/{room}/threads", {
        path: { room: this.#room },
        query: { cursor, limit, unread: this.#hasUnread && "true" }
      });
      threads.push(...page.threads);
      cursor = page.next_cursor;
      hasMore = cursor !== void 0;
    }
    if (threads.length > 0 || this.#threads?.length !== 0) {
      this.#threads = threads;
      this.#hasMore = hasMore;
      this.#context.changes.add(this);
    }
  }
};

// ../sdk/typescript/src/chat/typing.ts
var EXPIRES_AFTER_MS = 6e3;
var REPORT_INTERVAL_MS = 3e3;
var TypingUsers = class {
  #changed;
  #timers = /* @__PURE__ */ new Map();
  names = [];
  constructor(changed) {
    this.#changed = changed;
  }
  set(user, isTyping) {
    const wasTyping = this.#timers.has(user);
    clearTimeout(this.#timers.get(user));
    this.#timers.delete(user);
    if (isTyping) {
      const expire = () => {
        this.set(user, false);
      };
      this.#timers.set(user, setTimeout(expire, EXPIRES_AFTER_MS));
    }
    if (isTyping !== wasTyping) {
      this.names = [...this.#timers.keys()];
      this.#changed();
    }
  }
  clear() {
    for (const user of this.names) {
      this.set(user, false);
    }
  }
};
var TypingReporter = class {
  #report;
  /** When typing was last reported. `undefined` if the user is not shown as typing. */
  #reportedAt;
  constructor(report) {
    this.#report = report;
  }
  set(isTyping) {
    const now = performance.now();
    const isDue = isTyping ? now - (this.#reportedAt ?? -Infinity) >= REPORT_INTERVAL_MS : this.#reportedAt !== void 0;
    if (isDue) {
      this.#reportedAt = isTyping ? now : void 0;
      this.#report(isTyping, REPORT_INTERVAL_MS).catch(() => void 0);
    }
  }
  /** Resets the state without a request, because sending a message clears the indicator. */
  sent() {
    this.#reportedAt = void 0;
  }
};

// ../sdk/typescript/src/chat/room.ts
var OTHERS_MAX = 3;
var THREADS_MAX = 20;
var Room = class extends RoomRequests {
  /** All threads of the room. */
  threadList;
  /** The threads that count in `threadUnread` or `threadMentions`. */
  unreadThreadList;
  /** Counts the calls of `send()`. A view scrolls to its end when this changes. */
  sendCount = 0;
  #context;
  #history;
  #timeline;
  #outbox;
  #typingUsers;
  #typing;
  #receipts;
  #pins;
  #members;
  #threads = /* @__PURE__ */ new Map();
  #summary;
  #messages;
  #others = [];
  #formerPeer;
  /** The number of members at the last request for `#others`. */
  #othersRequestedAt;
  #hasEnded = false;
  /** @internal */
  constructor(context, summary) {
    super(context.quorate, summary.room);
    const { quorate } = context;
    const path = { room: summary.room };
    const me = () => context.me();
    const changed = () => {
      this.#messages = void 0;
      context.changes.add(this);
    };
    this.#context = context;
    this.#summary = summary;
    this.#outbox = new Outbox({
      me,
      saved: (userId) => context.saved.of(userId, summary),
      post: (body) => quorate.post("/v1/rooms/{room}/messages", { path, body }),
      lastSeq: () => this.#summary.last_message?.seq ?? 0,
      changed: () => {
        changed();
        for (const thread of this.#threads.values()) {
          thread.pendingChanged();
        }
      }
    });
    this.#history = new History(context, summary.room, this.#outbox, changed);
    this.#timeline = this.#history.timeline;
    this.threadList = new ThreadList(context, summary.room);
    this.unreadThreadList = new ThreadList(context, summary.room, () => this.threadUnread + this.threadMentions > 0);
    this.#typingUsers = new TypingUsers(changed);
    this.#typing = new TypingReporter(
      (typing, deadlineMs) => quorate.put("/v1/rooms/{room}/typing", { path, body: { typing }, deadlineMs })
    );
    this.#receipts = new Receipts(quorate, summary.room, changed);
    this.#pins = new Pins(quorate, summary.room, changed);
    this.#members = new Members(quorate, summary.room, changed);
  }
  /** The room's entry in the user's room list, with `title`, `kind`, `role`, `last_message`, `muted` and more. */
  get summary() {
    return this.#summary;
  }
  get title() {
    const others = this.isGroupChat && this.others?.length ? this.others.join(", ") : this.peer;
    return this.#summary.title ?? others ?? this.name;
  }
  /** The role whose rights the user has. An admin has those of an owner, and a guest those of a plain member. */
  get role() {
    const { role, guest } = this.#context.me();
    return role === "admin" ? "owner" : guest ? "member" : this.#summary.role;
  }
  /** False if the room is read-only for the user, or if it is encrypted, because this client writes only clear text. */
  get maySend() {
    const { archived, encrypted, send } = this.#summary;
    return !archived && !encrypted && (send !== "moderators" || this.role !== "member");
  }
  /**
   * Whether the user may add people, pin, set the topic, or mention the whole room. Moderators may, and plain members if
   * `summary.members_may` says so. A Matrix room's power levels can ask more of a moderator.
   */
  may(right) {
    const { archived, send, members_may } = this.#summary;
    const isPlain = this.role === "member";
    const isOpen = right === "add" ? !this.hasFixedMembers : !archived && !(isPlain && send === "moderators");
    return isOpen && (!isPlain || members_may?.[right] === true && !this.#context.me().guest);
  }
  /** Whether this is the room of `chat.notes()`. */
  get isNotes() {
    return /^direct:(\d+):\1(:\d+)?$/.test(this.name);
  }
  /** Whether this is a direct chat of several people, from `chat.directWith()`. Its `kind` is "group". */
  get isGroupChat() {
    return this.#summary.group_chat === true;
  }
  /** Whether this is a direct room or a group chat, where nobody can be added or removed. */
  get hasFixedMembers() {
    return this.#summary.kind === "direct" || this.isGroupChat;
  }
  /** Whether each message is a direct message. That also holds in a direct chat that a Matrix client has begun. */
  get isDirect() {
    return this.#summary.direct === true || this.hasFixedMembers;
  }
  /** How many messages the user has not read. */
  get unread() {
    return this.#summary.unread;
  }
  /** How many unread messages mention the user, counted up to 100. A mention that an edit adds is unread too. */
  get mentions() {
    return Math.min(this.#summary.mentions + (this.#summary.edit_mentions ?? 0), 100);
  }
  /** How many replies the user has not read in the threads that they follow. */
  get threadUnread() {
    return this.#summary.thread_unread || 0;
  }
  /** How many replies mention the user and are unread in their thread, counted up to 100. */
  get threadMentions() {
    return this.#summary.thread_mentions || 0;
  }
  /**
   * The loaded messages, oldest first, followed by those that are still being sent. Thread replies are in
   * `thread(seq).messages`.
   */
  get messages() {
    const { messages, hasNewer } = this.#timeline;
    this.#messages ??= [...messages, ...hasNewer ? [] : this.#outbox.excluding(messages)].filter(
      ({ thread }) => thread === void 0
    );
    return this.#messages;
  }
  /** The pending and failed messages, including replies in threads, whichever messages are loaded. */
  get unsent() {
    return this.#outbox.excluding([]).filter((message) => message.state !== "sent");
  }
  /** Whether `loadOlder()` can load more messages. */
  get hasOlder() {
    return this.#timeline.hasOlder;
  }
  /** Whether there are messages after the loaded ones. `loadNewer()` loads more, and `load()` jumps to the newest. */
  get hasNewer() {
    return this.#timeline.hasNewer;
  }
  get isLoading() {
    return this.#history.isLoading;
  }
  /** The other users who are typing. */
  get typing() {
    return this.#typingUsers.names;
  }
  /** How far each member has read, after `loadReceipts()`. */
  get receipts() {
    return this.#receipts.all;
  }
  /** The pinned messages, after `loadPins()`. */
  get pins() {
    return this.#pins.all;
  }
  /** Up to 500 members, after `loadMembers()`. */
  get members() {
    return this.#members.first;
  }
  /** Up to 10,000 members, after `loadAllMembers()`. Before that, it has those of `members`. */
  get allMembers() {
    return this.#members.all;
  }
  /** The number of members. It follows each change once all of them are in `allMembers`. */
  get memberCount() {
    return this.#members.isComplete ? this.allMembers.length : this.#summary.member_count;
  }
  /**
   * The other member of a direct room. The first access starts loading it, and subscribers are notified when it
   * arrives.
   */
  get peer() {
    return this.#summary.kind === "direct" ? this.others?.[0] : void 0;
  }
  /** The name on the newest messages of a `peer` who is gone. It loads with `peer`. */
  get formerPeer() {
    return this.peer === void 0 ? this.#formerPeer : void 0;
  }
  /**
   * The members after whom a direct room is named, or a group chat or Matrix room without a title: up to three, without
   * the user. It is `undefined` for other rooms. The first access starts loading them, as for `peer`.
   */
  get others() {
    const { kind, title, member_count } = this.#summary;
    if (kind !== "direct" && (title !== void 0 || !(this.isGroupChat || this.name.startsWith("matrix:")))) {
      return void 0;
    }
    if (this.#othersRequestedAt !== member_count) {
      this.#othersRequestedAt = member_count;
      void this.#context.limitPeerRequests(() => this.#findOthers());
    }
    return this.#others;
  }
  /** Loads the newest messages, or the messages around the seq `around`. */
  async load({ around } = {}) {
    this.#context.loadStarted(this);
    await this.#history.load(around);
  }
  async loadOlder() {
    if (this.hasOlder) {
      this.#context.loadStarted(this);
      await this.#history.loadMore("before");
    }
  }
  async loadNewer() {
    if (this.hasNewer) {
      this.#context.loadStarted(this);
      await this.#history.loadMore("after");
    }
  }
  /**
   * Shows the message immediately, and sends it after the earlier ones. Resolves when it is stored, or with `state`
   * "failed" when sending has failed.
   */
  async send(message) {
    this.#typing.sent();
    this.sendCount += 1;
    const sent = this.#outbox.add(typeof message === "string" ? { text: message } : message);
    if (this.#timeline.hasNewer) {
      this.load().catch(() => void 0);
    }
    return sent;
  }
  /** Sends a message that grows by each token. See `Quorate.stream`. It does not wait for pending messages. */
  stream(tokens, options = {}) {
    this.#typing.sent();
    return streamMessage(this.#context.quorate, this.name, tokens, options);
  }
  /**
   * Reports that the user is typing. Call it on every keystroke; it sends at most one request every 3 s. Sending a
   * message clears the indicator.
   */
  setTyping(isTyping = true) {
    this.#typing.set(isTyping);
  }
  /** Marks the messages up to `seq` as read, by default all. Sends no request if they are already marked. */
  markRead(seq = this.#summary.last_seq) {
    if (this.#summary.edit_mentions && seq >= this.#summary.read) {
      this.#setSummary({ ...this.#summary, edit_mentions: void 0 });
      this.#receipts.markReadAgain(seq);
    }
    const summary = this.#summary;
    if (seq <= summary.read) {
      return;
    }
    if (seq >= summary.last_seq) {
      this.#setSummary({ ...summary, read: seq, unread: 0, mentions: 0, first_unread: void 0 });
    }
    this.#receipts.markRead(seq);
  }
  loadPins() {
    return this.#pins.load();
  }
  loadMembers() {
    return this.#members.load();
  }
  /** Takes one request for each 500 members. */
  loadAllMembers() {
    return this.#members.loadAll();
  }
  loadReceipts() {
    return this.#receipts.load();
  }
  /** Leaves the room. A direct room is only hidden, until its next message. */
  leave() {
    return this.removeMember(this.#context.me().user);
  }
  /** Returns the thread of replies to the message with this seq. */
  thread(seq) {
    const thread = this.#threads.get(seq) ?? new Thread(this.#context, this.name, this.#outbox, seq);
    this.#threads.delete(seq);
    this.#threads.set(seq, thread);
    evictUnwatched(this.#threads, THREADS_MAX);
    return thread;
  }
  /** @internal */
  get hasMessages() {
    return this.#timeline.isLoaded;
  }
  /** @internal */
  unloadMessages() {
    this.#timeline.unload();
    this.#members.unload();
    this.#pins.unload();
    evictUnwatched(this.#threads, 0);
    this.threadList.unload();
    this.unreadThreadList.unload();
  }
  /** @internal Sends the messages that are saved, or have reached no node. */
  resend() {
    void this.#outbox.send();
  }
  /** @internal Resends receipts after the feed has connected, and refreshes reactions and threads. */
  connected() {
    void this.#receipts.flush();
    this.#timeline.refreshReactions();
    this.#refreshThreads();
  }
  /**
   * @internal Applies the summary from a reloaded room list and reloads the room's data. Called when the feed has
   * missed events.
   */
  async reload(summary) {
    this.#setSummary(summary);
    this.#outbox.dropSent(summary.last_seq);
    const reloads = [...this.#threads.values()].filter((thread) => thread.isLoaded).map((thread) => thread.reload());
    if (this.hasMessages) {
      this.#timeline.detach();
      reloads.push(this.load());
    }
    if (this.#pins.isWanted) {
      reloads.push(this.loadPins());
    }
    if (this.#receipts.isLoaded) {
      reloads.push(this.loadReceipts());
    }
    await Promise.allSettled([...reloads, this.#members.reload()]);
  }
  /**
   * @internal Applies a room summary unless it is older than the current one. The summary may already include messages
   * that the feed has not delivered yet.
   */
  refresh(summary) {
    if (summary.last_seq >= this.#summary.last_seq) {
      this.#setSummary(summary);
    }
  }
  /** @internal Stops the room's activity, because the user has left it or the chat was closed. */
  end() {
    this.#hasEnded = true;
    this.#outbox.end();
    this.#receipts.end();
    this.#typingUsers.clear();
    this.threadList.end();
    this.unreadThreadList.end();
  }
  /** @internal Applies a feed event for this room. */
  apply(event) {
    const me = this.#context.me();
    switch (event.event) {
      case "message":
        this.#timeline.apply(event);
        this.#outbox.arrived(event.data);
        this.#typingUsers.set(event.data.sender, false);
        this.#receipts.sent(event.data);
        this.#setSummary(withMessage(this.#summary, event.data, me));
        break;
      case "edit":
      case "redact":
        if (event.event === "redact" && event.data.sender !== void 0) {
          this.#senderErased(event.data.seq);
        }
        this.#timeline.apply(event);
        this.#setSummary(withEdit(this.#summary, event));
        break;
      case "delta":
      case "reaction":
        this.#timeline.apply(event);
        break;
      case "room": {
        const summary = withRoom(this.#summary, event.data);
        if (this.#summary.hide_history && !summary.hide_history) {
          void this.reload(summary);
        } else {
          this.#setSummary(summary);
        }
        break;
      }
      case "member":
        this.#members.apply(event.data);
        if (event.data.user === me.user && event.data.role) {
          this.#setSummary({ ...this.#summary, role: event.data.role });
        }
        break;
      case "read":
        this.#setSummary({ ...withThreadCounts(this.#summary, event.data), marked_unread: event.data.marked_unread });
        if (!this.#receipts.isOutdated(event.data)) {
          this.#setSummary(withRead(this.#summary, event.data));
        }
        break;
      case "receipt":
        this.#receipts.apply(event.data);
        break;
      case "typing":
        if (event.data.user !== me.user) {
          this.#typingUsers.set(event.data.user, event.data.typing);
        }
    }
    for (const view of [this.#pins, this.threadList, this.unreadThreadList, ...this.#threads.values()]) {
      view.apply(event);
    }
  }
  /** Reports the sender of a message in memory as erased, because the event does not carry their id. */
  #senderErased(seq) {
    const views = [this.#timeline, ...this.#threads.values()];
    const known = [this.#summary.last_message, ...views.map((view) => view.find(seq))].find((one) => one?.seq === seq);
    if (known?.sender_id !== void 0) {
      this.#context.senderErased(known.sender_id);
    }
  }
  #refreshThreads() {
    for (const view of [this.threadList, this.unreadThreadList, ...this.#threads.values()]) {
      view.refresh();
    }
  }
  async #findOthers() {
    if (this.#hasEnded) {
      return;
    }
    try {
      const request = { path: { room: this.name }, query: { limit: OTHERS_MAX + 1 } };
      const { members } = await this.#context.quorate.get("/v1/rooms/{room}/members", request);
      const others = members.filter(({ user }) => user !== this.#context.me().user);
      this.#others = others.slice(0, OTHERS_MAX).map(({ user }) => user);
      this.#setSummary({ ...this.#summary });
      if (others.length === 0 && this.#summary.kind === "direct" && !this.isNotes) {
        const newest = { ...request, query: { limit: 100 } };
        const page = await this.#context.quorate.get("/v1/rooms/{room}/messages", newest).catch(() => void 0);
        this.#formerPeer = page?.messages.findLast(
          ({ sender_id, kind, redacted_at }) => sender_id !== this.#context.me().id && kind !== "system" && !redacted_at
        )?.sender;
        this.#setSummary({ ...this.#summary });
      }
    } catch {
      this.#othersRequestedAt = void 0;
    }
  }
  #setSummary(summary) {
    if (summary !== this.#summary) {
      this.#summary = summary;
      this.#context.changes.add(this);
      this.#context.summaryChanged();
    }
  }
};

// ../sdk/typescript/src/chat/rooms.ts
var BUFFERED_EVENTS_MAX2 = 1e3;
var PEER_REQUESTS_MAX = 3;
function isNotInRoom(error) {
  return isRefusal(error) && ["not_found", "not_a_member", "banned"].includes(error.code);
}
var Rooms = class {
  #context;
  #roomContext;
  /** The rooms in insertion order, least recently active first. */
  #rooms = /* @__PURE__ */ new Map();
  /** The rooms with messages in memory, least recently loaded first. */
  #loaded = /* @__PURE__ */ new Map();
  /** The rooms that are being loaded, each with the feed events buffered in the meantime. */
  #requests = /* @__PURE__ */ new Map();
  /**
   * For a room that was loaded by itself, the revision of its summary. The feed may be behind, and its earlier events may
   * concern a deleted room of the same name.
   */
  #loadedAt = /* @__PURE__ */ new WeakMap();
  #list;
  #unread;
  /** Whom the user has blocked. It is loaded at the first mention of a whole room. */
  #blocked;
  #hasEnded = false;
  constructor(context) {
    this.#context = context;
    this.#roomContext = {
      quorate: context.quorate,
      changes: context.changes,
      messagesMax: context.messagesMax,
      saved: context.saved,
      limitPeerRequests: limitConcurrency(PEER_REQUESTS_MAX),
      me: () => context.me(),
      summaryChanged: () => {
        this.#changed();
      },
      senderErased: (id) => {
        context.senderErased(id);
      },
      threadRead: context.threadRead,
      loadStarted: (room) => {
        this.#loadStarted(room);
      }
    };
  }
  get list() {
    this.#list ??= [...this.#rooms.values()].reverse();
    return this.#list;
  }
  get unread() {
    this.#unread ??= this.list.reduce(
      ({ rooms, unread, mentions }, room) => {
        const counts = room.unread > 0 && !room.summary.muted;
        return {
          rooms: rooms + (counts ? 1 : 0),
          unread: unread + (counts ? room.unread : 0),
          mentions: mentions + room.mentions
        };
      },
      { rooms: 0, unread: 0, mentions: 0 }
    );
    return this.#unread;
  }
  get(name) {
    return this.#rooms.get(name);
  }
  /** Returns the room, and loads it if it is not in memory. Rejects if the user is not a member. */
  async find(name) {
    if (this.#hasEnded) {
      throw new QuorateError({ detail: "the chat was closed before the room was loaded" });
    }
    return this.#rooms.get(name) ?? this.#request(name);
  }
  /** Like `find`, but asks a node whether the room in memory was deleted and made again. */
  async findNewest(name) {
    const known = this.#rooms.get(name);
    if (known && known.summary.id !== (await this.#fetchSummary(name)).summary.id && this.#rooms.get(name) === known) {
      this.#remove(name);
    }
    return this.find(name);
  }
  /**
   * Replaces the rooms with those of a reloaded room list. `summaries` has the most recently active room first.
   * Existing `Room` objects reload their data.
   */
  reload(summaries) {
    this.#blocked = void 0;
    this.#resetFilters();
    const before = new Map(this.#rooms);
    const listed = new Set(summaries.map(({ room }) => room));
    this.#rooms.clear();
    this.#requests.clear();
    for (const room of before.values()) {
      if (listed.has(room.name)) {
        continue;
      }
      if (room.isWatched) {
        this.#rooms.set(room.name, room);
        void this.#reloadUnlisted(room);
      } else {
        room.end();
      }
    }
    for (const summary of [...summaries].reverse()) {
      const room = before.get(summary.room);
      if (room?.summary.id === summary.id) {
        this.#rooms.set(room.name, room);
        void room.reload(summary);
      } else {
        room?.end();
        this.#rooms.set(summary.room, this.#newRoom(summary));
      }
    }
    this.loadFilters();
    this.#changed();
  }
  /** Loads the rooms of the filters that may lack some. */
  loadFilters() {
    for (const filter of this.#context.filters) {
      if (filter.isStale && !filter.load && !this.#hasEnded && this.#context.me().id >= 0) {
        void this.#loadFilter(filter);
      }
    }
  }
  /** Applies a feed event to its room. */
  apply(event) {
    if (event.event === "blocked") {
      this.#blocked = void 0;
    }
    if (!("room" in event.data)) {
      return;
    }
    const { room: name } = event.data;
    const pending = this.#requests.get(name);
    const room = this.#rooms.get(name);
    if (room && this.#isBeforeLoading(event, room)) {
      return;
    }
    for (const filter of "rev" in event.data ? this.#context.filters : []) {
      filter.load?.missed.add(name);
    }
    if (event.event === "left") {
      this.#requests.delete(name);
      this.#remove(name);
    } else if (pending) {
      pending.events.push(event);
      if (pending.events.length > BUFFERED_EVENTS_MAX2) {
        this.#requests.delete(name);
      }
    } else if (event.event === "member" && event.data.summary) {
      this.#add(event.data.summary);
    } else if (room) {
      const { mentions } = room.summary;
      room.apply(event);
      if (event.event === "message") {
        if (event.data.mentions === "room" && room.summary.mentions > mentions) {
          this.#recountIfBlocked(room, event.data.sender).catch(() => this.#blocked = void 0);
        }
        this.#rooms.delete(name);
        this.#rooms.set(name, room);
        this.#changed();
      }
    } else if (event.event === "message") {
      this.#request(name).catch(() => void 0);
    } else if (event.event === "room" && !("deleted" in event.data)) {
      const { data } = event;
      this.#reloadFilters(({ attribute }) => hasAttribute(data, attribute));
    }
  }
  connected() {
    for (const filter of this.#context.filters) {
      filter.isStale ||= filter.error !== void 0;
    }
    this.loadFilters();
    for (const room of this.#rooms.values()) {
      room.connected();
      if (room.unsent.length === 0) {
        room.resend();
      } else {
        this.findNewest(room.name).then(
          (newest) => {
            newest.resend();
          },
          () => void 0
        );
      }
    }
  }
  /** Sends the saved messages that still wait, and removes those of rooms that the user is no longer in. */
  sendSaved() {
    const { saved } = this.#context;
    const userId = this.#context.me().id;
    const messages = saved.list(userId);
    for (const [roomKey, name] of new Map(messages.map(({ roomKey: roomKey2, room }) => [roomKey2, room]))) {
      const isWaiting2 = messages.some((one) => one.roomKey === roomKey && !one.refusal);
      this.find(name).then(
        (room) => {
          if (roomKeyOf(room.summary) !== roomKey) {
            saved.removeRoom(userId, roomKey);
          } else if (isWaiting2) {
            room.resend();
          }
        },
        (error) => {
          if (isNotInRoom(error)) {
            saved.removeRoom(userId, roomKey);
          }
        }
      );
    }
  }
  end() {
    this.#hasEnded = true;
    this.#resetFilters();
    for (const name of [...this.#rooms.keys()]) {
      this.#remove(name);
    }
    this.#requests.clear();
  }
  async #loadFilter(filter) {
    const { quorate, roomsMax } = this.#context;
    const { attribute } = filter;
    const { missed, controller } = filter.load = { missed: /* @__PURE__ */ new Set(), controller: new AbortController() };
    const { signal } = controller;
    filter.isStale = false;
    try {
      const { position, rooms } = await readOverview(quorate, roomsMax, { attribute, signal });
      if (signal.aborted) {
        return;
      }
      filter.load = void 0;
      filter.error = void 0;
      const added = [];
      let lacksRooms = false;
      for (const summary of rooms.filter(({ room }) => !this.#requests.has(room))) {
        const known = this.#rooms.get(summary.room);
        if (missed.has(summary.room)) {
          lacksRooms ||= !known;
          filter.isStale ||= !known || !hasAttribute(known.summary, attribute);
        } else if (!known) {
          const room = this.#newRoom(summary);
          this.#loadedAt.set(room, revisionOf(position));
          added.push(room);
        }
      }
      filter.isLoaded ||= !lacksRooms;
      this.#insert(added);
      this.#reloadFilters((one) => one === filter && one.isStale);
    } catch (error) {
      if (signal.aborted) {
        return;
      }
      filter.reset(error);
      filter.isStale = !isRefusal(error);
    }
    this.#changed();
  }
  /** Loads these filters again, each after its running load. Those that have failed are left to `loadFilters`. */
  #reloadFilters(mayLackRooms) {
    for (const filter of this.#hasEnded ? [] : this.#context.filters) {
      if ((filter.error === void 0 || filter.load) && mayLackRooms(filter)) {
        filter.isStale = true;
        if (!filter.load) {
          void this.#loadFilter(filter);
        }
      }
    }
  }
  /** Places rooms by their last message. Those in memory keep their order. */
  #insert(added) {
    const known = [...this.#rooms.values()];
    added.sort(newestFirst);
    this.#rooms.clear();
    for (const room of known) {
      for (let oldest = added.at(-1); oldest && newestFirst(room, oldest) < 0; oldest = added.at(-1)) {
        this.#rooms.set(oldest.name, oldest);
        added.pop();
      }
      this.#rooms.set(room.name, room);
    }
    added.reverse().forEach((room) => this.#rooms.set(room.name, room));
    this.#evict();
  }
  #resetFilters() {
    for (const filter of this.#context.filters) {
      filter.reset();
    }
  }
  /** The rooms of filters stay, and do not count. */
  #evict() {
    const { filters, roomsMax } = this.#context;
    const kept = new Set([...filters].flatMap((filter) => filter.select([...this.#rooms.values()].reverse())));
    evictUnwatched(this.#rooms, roomsMax + kept.size, kept);
  }
  #request(name) {
    const pending = this.#requests.get(name);
    if (pending) {
      return pending.promise;
    }
    const events = [];
    const promise = this.#fetchRoom(name, events);
    this.#requests.set(name, { promise, events });
    return promise;
  }
  /** The nodes do not count a mention of the whole room by a blocked person, and the event does not show that. */
  async #recountIfBlocked(room, sender) {
    this.#blocked ??= this.#context.quorate.get("/v1/me/blocked");
    const { blocked } = await this.#blocked;
    if (blocked.some(({ user }) => user === sender)) {
      const { summary } = await this.#fetchSummary(room.name);
      if (summary.id === room.summary.id) {
        room.refresh(summary);
      }
    }
  }
  async #fetchRoom(name, events) {
    const isCurrent = () => this.#requests.get(name)?.events === events;
    try {
      const { summary, revision } = await this.#fetchSummary(name);
      if (!isCurrent()) {
        return await this.find(name);
      }
      this.#requests.delete(name);
      return this.#context.changes.batch(() => {
        const known = this.#rooms.get(name);
        const room = this.#add(summary);
        if (room !== known) {
          this.#loadedAt.set(room, revision);
        }
        for (const event of events) {
          this.apply(event);
        }
        return room;
      });
    } catch (error) {
      if (isCurrent()) {
        this.#requests.delete(name);
        for (const filter of isNotInRoom(error) ? [] : this.#context.filters) {
          filter.isStale ||= filter.error === void 0;
        }
      }
      throw error;
    }
  }
  async #fetchSummary(name) {
    const { rooms, position } = await this.#context.quorate.get("/v1/overview", { query: { room: name } });
    const [summary] = rooms;
    if (!summary) {
      throw new TypeError(`the overview of room ${JSON.stringify(name)} is empty`);
    }
    return { summary, revision: revisionOf(position) };
  }
  async #reloadUnlisted(room) {
    try {
      const { summary } = await this.#fetchSummary(room.name);
      if (this.#rooms.get(room.name) === room) {
        await (summary.id === room.summary.id ? room : this.#add(summary)).reload(summary);
      }
    } catch (error) {
      if (isRefusal(error) && this.#rooms.get(room.name) === room) {
        this.#remove(room.name);
      }
    }
  }
  /** Read positions and receipts may be newer than their event's revision says. */
  #isBeforeLoading({ event, data }, room) {
    return event !== "read" && event !== "receipt" && "rev" in data && data.rev <= (this.#loadedAt.get(room) ?? -1);
  }
  /** Requests name a room only by its name, so those of a deleted room must not reach its successor. */
  #newRoom(summary) {
    const { room: name, id } = summary;
    const detail = `the room ${JSON.stringify(name)} was deleted, and another one has its name`;
    const quorate = this.#context.quorate.checking(
      () => (this.#rooms.get(name)?.summary.id ?? id) === id ? void 0 : new QuorateError({ code: "not_found", status: 404, retryable: false, detail })
    );
    return new Room({ ...this.#roomContext, quorate }, summary);
  }
  #add(summary) {
    let room = this.#rooms.get(summary.room);
    if (room?.summary.id === summary.id) {
      room.refresh(summary);
    } else {
      room?.end();
      room = this.#newRoom(summary);
    }
    this.#rooms.delete(room.name);
    this.#rooms.set(room.name, room);
    this.#evict();
    this.#changed();
    return room;
  }
  #remove(name) {
    this.#rooms.get(name)?.end();
    this.#rooms.delete(name);
    this.#loaded.delete(name);
    this.#changed();
  }
  #loadStarted(room) {
    this.#loaded.delete(room.name);
    this.#loaded.set(room.name, room);
    const before = [...this.#loaded.values()];
    evictUnwatched(this.#loaded, this.#context.loadedRoomsMax);
    for (const old of before) {
      if (!this.#loaded.has(old.name)) {
        old.unloadMessages();
      }
    }
  }
  #changed() {
    this.#list = void 0;
    this.#unread = void 0;
    this.#reloadFilters((filter) => filter.isLoaded && filter.needsRefill(this.#rooms));
    this.#context.changed();
  }
};

// ../sdk/typescript/src/chat/rooms/attention.ts
init_error();
var FLAGS_MAX = 100;
var REQUESTS_MAX = 3;
var Attention = class {
  #api;
  #rooms;
  #invitations;
  #changed;
  #failures;
  /** The flag of a reply is removed when its thread is read. The others are compared with the room's `read`. */
  #flags = /* @__PURE__ */ new WeakMap();
  /** The threads with flags that wait for a request for their read position. Each waits only once. */
  #waitingThreads = /* @__PURE__ */ new Set();
  #limitChecks = limitConcurrency(1);
  #listed;
  /** @internal */
  constructor(api, rooms, invitations, changed) {
    this.#api = api;
    this.#rooms = rooms;
    this.#invitations = invitations;
    this.#changed = changed;
    const countFailures = () => api.get("/v1/me/scheduled").then(
      ({ scheduled }) => scheduled.filter(({ failure }) => failure !== void 0).length,
      (error) => {
        if (!isRefusal(error)) {
          throw error;
        }
        return 0;
      }
    );
    this.#failures = new OnDemand(0, countFailures, changed);
  }
  of(room) {
    const { muted, read: read2, marked_unread } = room.summary;
    const unread = muted ? 0 : room.unread + room.threadUnread;
    const flags = muted ? [] : this.#flags.get(room) ?? [];
    const flagged = flags.filter(({ seq, thread }) => thread !== void 0 || seq > read2).length;
    const urgent = Math.max(Math.max(room.mentions, room.threadMentions) + flagged, room.isDirect ? unread : 0);
    return { level: urgent > 0 ? "urgent" : unread > 0 || marked_unread ? "unread" : "none", urgent, unread };
  }
  /** The rooms that need attention. The urgent ones come first, and within each level those with the newest messages. */
  get rooms() {
    const among = this.#rooms();
    if (this.#listed?.among !== among) {
      const at = (level) => among.filter((room) => this.of(room).level === level).sort(newestFirst);
      this.#listed = { among, rooms: [...at("urgent"), ...at("unread")] };
    }
    return this.#listed.rooms;
  }
  /** The number for a badge: what is urgent in all rooms, the invitations, and `failedScheduled`. */
  get urgent() {
    return this.rooms.reduce((sum, room) => sum + this.of(room).urgent, this.#invitations() + this.failedScheduled);
  }
  /** The sum of `unread` over all rooms. */
  get unread() {
    return this.rooms.reduce((sum, room) => sum + this.of(room).unread, 0);
  }
  /** How many scheduled messages could not be sent. The first access starts loading them. */
  get failedScheduled() {
    return this.#failures.value;
  }
  /**
   * Makes a message urgent until the user has read the room that far, or its `thread` if it is a reply. Call it if
   * `notifications.concern` answers `keyword`, because nodes do not count keywords. The flag is kept only in memory.
   */
  flag(room, seq, thread) {
    if (thread !== void 0 && seq <= room.thread(thread).read) {
      return;
    }
    const others = this.#flags.get(room)?.filter((one) => one.seq !== seq) ?? [];
    this.#setFlags(room, [...others, { seq, thread }].slice(-FLAGS_MAX));
    if (thread !== void 0) {
      this.#checkThread(room, thread);
    }
  }
  /** The seqs of the flagged messages outside threads that are unread, oldest first. */
  flaggedMessages(room) {
    return (this.#flags.get(room) ?? []).flatMap(({ seq, thread }) => thread === void 0 && seq > room.summary.read ? seq : []).sort((one, other) => one - other);
  }
  /** The flagged replies that are unread in their threads, oldest first. */
  flaggedReplies(room) {
    return (this.#flags.get(room) ?? []).flatMap(({ seq, thread }) => thread === void 0 ? [] : [{ seq, thread }]).sort((one, other) => one.seq - other.seq);
  }
  /**
   * Marks rooms as read, by default all. That includes their threads, and removes `marked_unread`. Messages that arrive
   * meanwhile stay unread. It takes one request for each 500 rooms, and further ones for threads and marks.
   */
  async markRead(rooms = this.#rooms()) {
    const summaries = new Map(rooms.map((room) => [room, room.summary]));
    const receipts = rooms.filter((room) => room.summary.read < room.summary.last_seq || room.mentions > 0).map(({ name, summary }) => [name, { read: summary.last_seq }]);
    while (receipts.length > 0) {
      await this.#api.put("/v1/receipts", { body: { rooms: Object.fromEntries(receipts.splice(0, PAGE_MAX)) } });
    }
    const limited = limitConcurrency(REQUESTS_MAX);
    await Promise.all([...summaries].map(([room, summary]) => limited(() => this.#markRest(room, summary))));
  }
  /** @internal */
  apply({ event, data }) {
    if (event === "data" && data.key === "scheduled-messages") {
      this.refresh();
    }
    if (event === "redact") {
      this.#dropFlags(this.#find(data.room), ({ seq }) => seq === data.seq);
    } else if (event === "read") {
      this.#checkThreads(this.#find(data.room));
    }
  }
  /** @internal */
  threadRead(name, thread, read2) {
    this.#dropReadFlags(this.#find(name), thread, read2);
  }
  /** @internal */
  refresh() {
    this.#failures.refresh();
    for (const room of this.#rooms()) {
      this.#checkThreads(room);
    }
  }
  #find(name) {
    return this.#rooms().find((room) => room.name === name);
  }
  #setFlags(room, flags) {
    this.#flags.set(room, flags);
    this.#listed = void 0;
    this.#changed();
  }
  #dropFlags(room, matches) {
    const flags = room && this.#flags.get(room);
    if (room && flags?.some(matches)) {
      const kept = flags.filter((flag) => !matches(flag));
      this.#setFlags(room, kept);
    }
  }
  #dropReadFlags(room, thread, read2) {
    this.#dropFlags(room, (flag) => flag.thread === thread && flag.seq <= read2);
  }
  /** The user may have read a thread on another device, and the feed does not say which. */
  #checkThreads(room) {
    if (room) {
      for (const { thread } of this.flaggedReplies(room)) {
        this.#checkThread(room, thread);
      }
    }
  }
  #checkThread(room, thread) {
    const key = `${room.summary.id}/${thread}`;
    if (this.#waitingThreads.has(key)) {
      return;
    }
    this.#waitingThreads.add(key);
    void this.#limitChecks(async () => {
      this.#waitingThreads.delete(key);
      try {
        const request = { path: { room: room.name, seq: thread }, query: { limit: 1 } };
        const { read: read2 } = await this.#api.get("/v1/rooms/{room}/threads/{seq}", request);
        this.#dropReadFlags(room, thread, read2);
      } catch (error) {
        if (hasCode(error, "not_found")) {
          this.#dropReadFlags(room, thread, Infinity);
        }
      }
    });
  }
  /** Does what a room's receipt does not. `summary` is from the time at which the user asked. */
  async #markRest(room, summary) {
    const path = { room: room.name };
    if (summary.marked_unread) {
      await room.unmarkUnread().catch(ignoreGone);
    }
    const flagged = this.flaggedReplies(room).filter(({ seq }) => seq <= summary.last_seq);
    for (const [thread, seq] of new Map(flagged.map(({ thread: thread2, seq: seq2 }) => [thread2, seq2]))) {
      const request = { path: { ...path, seq: thread }, body: { seq } };
      await this.#api.put("/v1/rooms/{room}/threads/{seq}/read", request).catch(ignoreGone);
      this.#dropReadFlags(room, thread, seq);
    }
    if (summary.thread_unread || summary.thread_mentions) {
      const threads = paginate(
        (query) => this.#api.get("/v1/rooms/{room}/threads", { path, query: { ...query, unread: "true" } }),
        (page) => page.threads
      );
      const markAll = async () => {
        for await (const { message, last_seq } of threads) {
          const request = { path: { ...path, seq: message.seq }, body: { seq: Math.min(last_seq, summary.last_seq) } };
          await this.#api.put("/v1/rooms/{room}/threads/{seq}/read", request).catch(ignoreGone);
        }
      };
      await markAll().catch(ignoreGone);
    }
  }
};
function ignoreGone(error) {
  if (!hasCode(error, "not_found") && !hasCode(error, "not_a_member")) {
    throw error;
  }
}

// ../sdk/typescript/src/chat/rooms/sections.ts
init_random();
var SECTIONS_KEY = "room-sections";
var Sections = class {
  #api;
  #all;
  /** @internal */
  constructor(api, changed) {
    this.#api = api;
    this.#all = new OnDemand([], () => updateList(api, SECTIONS_KEY, isSection, (all) => all), changed);
  }
  /** The sections in their order. The first access starts loading them. */
  get all() {
    return this.#all.value;
  }
  /** Adds a section after the others, and returns its id. */
  async add(name) {
    const id = randomId();
    await this.#update((all) => [...all.filter((one) => one.id !== id), { id, name, rooms: [] }]);
    return id;
  }
  rename(id, name) {
    return this.#update((all) => all.map((one) => one.id === id ? { ...one, name } : one));
  }
  /** Removes a section. The user stays in its rooms. */
  remove(id) {
    return this.#update((all) => all.filter((one) => one.id !== id));
  }
  /** Gives a section this index in `all`. */
  move(id, index) {
    return this.#update((all) => {
      const others = all.filter((one) => one.id !== id);
      others.splice(index, 0, ...all.filter((one) => one.id === id));
      return others;
    });
  }
  /** Moves rooms into a section. With `undefined`, they are in none. */
  put(id, rooms) {
    const moved = rooms.map(({ summary }) => summary.id);
    return this.#update(
      (all) => all.map((one) => ({
        ...one,
        rooms: [...one.rooms.filter((room) => !moved.includes(room)), ...one.id === id ? moved : []]
      }))
    );
  }
  /** @internal */
  refresh() {
    this.#all.refresh();
  }
  #update(change) {
    return this.#all.update(() => updateList(this.#api, SECTIONS_KEY, isSection, change));
  }
};
function isSection(item) {
  const { id, name, rooms } = item ?? {};
  return typeof id === "string" && typeof name === "string" && Array.isArray(rooms);
}

// ../sdk/typescript/src/chat/view.ts
init_abort();
var NOBODY = { user: "", id: -1, role: "user" };
var View = class {
  api;
  rooms;
  people;
  invitations;
  favourites;
  sections;
  attention;
  /** Its id is negative before `load()` and after `end()`. */
  me = NOBODY;
  #context;
  constructor(api, context) {
    this.api = api;
    this.#context = context;
    this.people = new People(api, context.changed);
    this.invitations = new Invitations(api, context.changed);
    this.favourites = new Favourites(api, context.changed);
    this.sections = new Sections(api, context.changed);
    const [rooms, invitations] = [() => this.rooms.list, () => this.invitations.all.length];
    this.attention = new Attention(api, rooms, invitations, context.changed);
    const senderErased = (id) => {
      this.people.forget(id);
    };
    const threadRead = this.attention.threadRead.bind(this.attention);
    this.rooms = new Rooms({ ...context, quorate: api, me: () => this.me, senderErased, threadRead });
  }
  /** Loads the user and the overview of their rooms. Returns the position at which the feed continues. */
  async load(signal) {
    const { changes: changes2, roomsMax, saved } = this.#context;
    const me = await this.api.get("/v1/me", { signal });
    const { position, rooms, invitations } = await readOverview(this.api, roomsMax, { signal });
    throwIfAborted(signal);
    this.me = me;
    this.api.owner.id = me.id;
    saved.hideOtherUsers(me.id);
    this.invitations.set(invitations);
    this.favourites.refresh();
    this.sections.refresh();
    this.attention.refresh();
    changes2.batch(() => {
      this.rooms.reload(rooms);
    });
    return position;
  }
  apply(event) {
    if (event.event === "member") {
      this.people.forgetMissing();
    }
    if (event.event === "data" && event.data.key === FAVOURITES_KEY) {
      this.favourites.refresh();
    }
    if (event.event === "data" && event.data.key === SECTIONS_KEY) {
      this.sections.refresh();
    }
    this.attention.apply(event);
    switch (event.event) {
      case "invitation":
        this.invitations.apply(event.data);
        break;
      case "user":
        if ("user" in event.data && event.data.id === this.me.id) {
          this.me = { ...this.me, user: event.data.user, guest: event.data.guest };
          this.reloadRole().catch(() => void 0);
        }
        this.people.apply(event.data);
        break;
      default:
        this.rooms.apply(event);
    }
  }
  end() {
    this.api.stop(new QuorateError({ detail: "the chat was closed before a node answered" }));
    this.rooms.end();
    this.people.clear();
    this.invitations.set([]);
    this.me = NOBODY;
  }
  /** The event has the account's role. A session without a required second factor has a lower one. */
  reloadRole = coalesce(async () => {
    if (this.me === NOBODY) {
      return;
    }
    const { id, role } = await this.api.get("/v1/me");
    if (id === this.me.id) {
      this.me = { ...this.me, role };
      this.#context.changed();
    }
  });
};

// ../sdk/typescript/src/chat/connection.ts
init_abort();
var PAUSE_MAX_MS3 = 1e4;
var RESEND_INTERVAL_MS = 15e3;
var Connection = class {
  #quorate;
  #changes = new ChangeBatcher();
  #context;
  /** Whether the app provides the token, with `getJwt` or `token`. */
  #hasAppToken;
  #onSessionLost;
  presences = new Presences();
  listeners = new Listeners();
  view;
  status = "closed";
  suspension;
  #signInError;
  #feed;
  /** Aborted when the chat stops or starts again. */
  #running = new AbortController();
  /** Whether the chat has a session, and loads or shows its user. */
  #isFollowing = false;
  /** Tells the call that has started the chat of an error, until the rooms are loaded. */
  #rejectStart;
  /** Withdraws the report of a lost session, once the app has reacted. */
  #markHandled;
  #resendTimer;
  constructor(chat, quorate, options) {
    const { roomsMax = 1e3, loadedRoomsMax = 20, messagesMax = 1e3 } = options;
    const changed = () => {
      this.#changes.add(chat);
    };
    const saved = new SavedMessages(options.outbox);
    const filters = /* @__PURE__ */ new Set();
    this.#quorate = quorate;
    this.#context = { changes: this.#changes, roomsMax, loadedRoomsMax, messagesMax, saved, filters, changed };
    this.view = new View(userApi(quorate), this.#context);
    this.#hasAppToken = options.getJwt !== void 0 || options.token !== void 0;
    this.#onSessionLost = options.onSessionLost;
    quorate.sessions.subscribe(() => {
      this.#followSession();
    });
  }
  get signInError() {
    const { state } = this.#quorate.sessions;
    return this.#isFollowing && state.name === "renewing" ? state.error : this.#signInError;
  }
  async resume() {
    const { sessions } = this.#quorate;
    try {
      await this.start(async () => sessions.continueRenewal() || this.#quorate.resume());
    } catch (error) {
      if (!hasCode(error, "unauthenticated")) {
        throw error;
      }
      const { state } = sessions;
      return isUserChange(error) && state.name === "lost" && this.status === "signed-out" && this.resume();
    }
    return this.#quorate.isSignedIn;
  }
  async signOut() {
    this.#context.saved.signOut(this.#quorate.sessions.owner.id);
    this.#stop("signed-out");
    await this.#quorate.signOut();
  }
  close() {
    this.#context.saved.removeRefusedFromMemory(this.#quorate.sessions.owner.id ?? -1);
    this.#stop("closed");
  }
  filterRooms(attribute) {
    const filter = new Filter(attribute, this.#context, () => this.view.rooms.list);
    this.#context.filters.add(filter);
    this.view.rooms.loadFilters();
    return filter;
  }
  watchPresence(users) {
    if (this.presences.watch(users)) {
      this.#feed?.watch(this.presences.watched);
    }
  }
  /** Drops all that is shown, and signs in. Resolves when the rooms are loaded, or when a later call stops the chat. */
  async start(signIn) {
    const signal = this.#stop("connecting");
    const isStopped = () => signal.aborted;
    try {
      if (!isStopped()) {
        await signIn();
      }
    } catch (error) {
      if (!isStopped()) {
        this.#changes.batch(() => {
          this.#stop(this.#quorate.isSignedIn ? "closed" : "signed-out");
          this.#signInError = this.#hasAppToken && hasCode(error, "unauthenticated") ? error : void 0;
        });
      }
      throw error;
    }
    if (isStopped()) {
      return;
    }
    if (!this.#quorate.isSignedIn && this.#quorate.sessions.state.name !== "renewing") {
      this.#stop("signed-out");
      return;
    }
    await new Promise((resolve, reject) => {
      this.#rejectStart = reject;
      void this.#run(signal, resolve).then(resolve);
    });
  }
  /** Follows a transition of the session, also one that the app has made through `quorate`. */
  #followSession() {
    const { state, owner } = this.#quorate.sessions;
    const isOtherUser = owner !== this.view.api.owner;
    if (!this.#isFollowing) {
      if (isOtherUser) {
        this.#replaceView();
      }
    } else if (state.name === "lost") {
      this.#fail(state.error);
    } else if (state.name === "signed-out") {
      this.#stop("signed-out");
    } else if (isOtherUser) {
      void this.#run(this.#stop("connecting"), () => void 0);
    } else {
      this.#context.changed();
    }
  }
  /** Loads the view, and keeps it up to date until the signal aborts. */
  async #run(signal, loaded) {
    const view = this.view;
    const isStopped = () => signal.aborted;
    let failures = 0;
    const connected = (isConnected) => {
      this.#setStatus(isConnected ? "online" : "connecting");
      if (isConnected && !isStopped()) {
        failures = 0;
        view.rooms.connected();
      }
    };
    const apply = (events) => {
      this.#apply(events, signal);
    };
    this.#isFollowing ||= !isStopped();
    while (!isStopped()) {
      try {
        if (!this.#feed) {
          const position = await view.load(signal);
          throwIfAborted(signal);
          this.listeners.reset();
          this.#feed = new Feed(this.#quorate, position, this.presences.watched, { apply, connected });
          this.#rejectStart = void 0;
          loaded();
        }
        await this.#feed.run(signal);
      } catch (error) {
        if (isStopped()) {
          return;
        }
        const isFinal2 = this.#rejectStart !== void 0 && !hasCode(error, "unauthenticated");
        if (isRefusal(error) && (isFinal2 || error.cause === "suspended")) {
          this.#fail(error);
          return;
        }
        if (hasCode(error, "position_expired")) {
          this.#feed = void 0;
        }
        await sleep(backoffMs(failures++, Math.random(), PAUSE_MAX_MS3), signal).catch(() => void 0);
      }
    }
  }
  /** A subscriber or listener may stop the chat. The remaining events are then dropped. */
  #apply(events, signal) {
    this.#changes.batch(() => {
      for (const event of signal.aborted ? [] : events) {
        if (event.event === "presence") {
          this.presences.apply(event.data);
          this.#context.changed();
        } else {
          this.view.apply(event);
        }
      }
    });
    for (const event of events) {
      if (!signal.aborted) {
        this.listeners.emit(event);
      }
    }
  }
  /** Stops the chat for an error, and tells the call that is starting it, or else the app. */
  #fail(error) {
    const report = this.#rejectStart ?? this.#onSessionLost;
    const suspension = isRefusal(error) && error.cause === "suspended" ? error : void 0;
    const isSignedOut = this.#quorate.sessions.state.name === "lost" && !suspension;
    this.#changes.batch(() => {
      this.#stop(isSignedOut ? "signed-out" : "closed");
      this.suspension = suspension;
      this.#signInError = isSignedOut && this.#hasAppToken ? error : void 0;
      if (report) {
        runCallback(() => {
          report(error);
        });
      } else {
        this.#markHandled = reportUnhandled(error);
      }
    });
  }
  /** Ends all activity, and drops all that is shown. Returns a signal that aborts at the next stop. */
  #stop(status) {
    const [before, running] = [this.#running, new AbortController()];
    this.#running = running;
    this.#isFollowing = false;
    this.#markHandled?.();
    this.#feed = this.#rejectStart = this.#markHandled = this.suspension = this.#signInError = void 0;
    before.abort();
    this.#changes.batch(() => {
      this.#replaceView();
      this.#setStatus(status);
      if (status === "closed") {
        this.#quorate.sessions.pause();
      }
    });
    return running.signal;
  }
  #replaceView() {
    const before = this.view;
    this.view = new View(userApi(this.#quorate), this.#context);
    this.#changes.batch(() => {
      before.end();
      this.presences.clear();
      this.#context.changed();
    });
  }
  #setStatus(status) {
    if (status !== this.status) {
      this.status = status;
      clearInterval(this.#resendTimer);
      if (status === "online") {
        this.#resendTimer = setInterval(() => {
          this.view.rooms.sendSaved();
          this.view.rooms.loadFilters();
        }, RESEND_INTERVAL_MS);
      }
      this.#context.changed();
    }
  }
};

// ../sdk/typescript/src/chat/chat.ts
init_error();
init_random();

// ../sdk/typescript/src/client/access/access.ts
var AccessApi = class {
  #quorate;
  /** @internal */
  constructor(quorate) {
    this.#quorate = quorate;
  }
  /** Yields the user's sessions, apps, keys, hooks, links and ways to sign in. For that user and for admins. */
  ofUser(user, options = {}) {
    return paginate(
      (query) => this.#quorate.get("/v1/users/{user}/access", { ...options, path: { user }, query }),
      ({ access }) => access
    );
  }
  /** Ends an entry of `ofUser()`. It may be refused with the `cause` `confirmation`. */
  async end(user, id, options = {}) {
    await this.#quorate.delete("/v1/users/{user}/access/{entry}", { ...options, path: { user, entry: id } });
  }
  /** Ends all entries except this session and those with `is_sign_in`. Returns their number. */
  async endAll(user, options = {}) {
    for (let ended = 0; ; ) {
      const step = await this.#quorate.delete("/v1/users/{user}/access", { ...options, path: { user } });
      ended += step.ended;
      if (step.more !== true) {
        return ended;
      }
    }
  }
  /** Returns the assistants that the user has connected to `/mcp`, and the URL to give to another one. */
  assistants(options = {}) {
    return this.#quorate.get("/v1/me/assistants", options);
  }
  async disconnectAssistant(assistant, options = {}) {
    await this.#quorate.delete("/v1/me/assistants/{assistant}", { ...options, path: { assistant } });
  }
  /** Returns all that leads into the room. For its owners and for admins. */
  async ofRoom(room, options = {}) {
    const all = { access: [], readers_of_all_rooms: 0 };
    let cursor;
    do {
      const query = { cursor, limit: PAGE_MAX };
      const page = await this.#quorate.get("/v1/rooms/{room}/access", { ...options, path: { room }, query });
      all.access.push(...page.access);
      all.readers_of_all_rooms = Math.max(all.readers_of_all_rooms, page.readers_of_all_rooms);
      cursor = page.next_cursor;
    } while (cursor !== void 0);
    return all;
  }
  /** Ends an entry of `ofRoom()`. The members stay. */
  async endInRoom(room, id, options = {}) {
    await this.#quorate.delete("/v1/rooms/{room}/access/{entry}", { ...options, path: { room, entry: id } });
  }
  /** Lets the groups of logins give the room again, after its `login` entry was ended. */
  async allowLogins(room, options = {}) {
    await this.#quorate.put("/v1/rooms/{room}/access/{entry}", { ...options, path: { room, entry: "login" } });
  }
  /**
   * Yields what others would lose if the user were removed. With the `step` `demotion`, it is what they would lose by a
   * demotion, a plain deletion or an erasure. For admins.
   */
  dependents(user, { step = "removal", ...options } = {}) {
    return paginate(
      (page) => this.#quorate.get("/v1/users/{user}/dependents", { ...options, path: { user }, query: { ...page, step } }),
      ({ dependents }) => dependents
    );
  }
  /**
   * Takes over the passwords, identities and roles that this admin has set, so that they outlast the admin's role. For
   * admins. It may be refused with the `cause` `confirmation`.
   */
  async takeOver(user, options = {}) {
    await this.#quorate.post("/v1/users/{user}/takeover", { ...options, path: { user } });
  }
  /** Yields what would end if the policy's `strict_grants` were turned on now. For admins. */
  policyDependents(options = {}) {
    return paginate(
      (query) => this.#quorate.get("/v1/policy/dependents", { ...options, query }),
      ({ dependents }) => dependents
    );
  }
  /** Like `takeOver()`, for the passwords, identities and roles among `policyDependents()`. */
  async takeOverFromFormerAdmins(options = {}) {
    await this.#quorate.post("/v1/policy/takeover", options);
  }
  /**
   * Ends all that acts in the user's name, and deletes the account. If there are `dependents()`, it rejects with
   * `conflict` unless `take_over` is given. For admins. It is not repeated if its outcome is unknown. A large removal
   * takes several requests.
   */
  async remove(user, body = {}, options = {}) {
    let removal = await this.#quorate.post("/v1/users/{user}/removal", { ...options, path: { user }, body });
    while (removal.more === true) {
      const again = { ...body, user_id: removal.user_id };
      removal = await this.#quorate.post("/v1/users/{user}/removal", { ...options, path: { user }, body: again });
    }
    return removal;
  }
  /** Returns what is `left` of a removed user. */
  removal(userId, options = {}) {
    return this.#quorate.get("/v1/removals/{user_id}", { ...options, path: { user_id: userId } });
  }
};

// ../sdk/typescript/src/client/admin.ts
var Admin = class {
  #quorate;
  /** @internal */
  constructor(quorate) {
    this.#quorate = quorate;
  }
  policy(options = {}) {
    return this.#quorate.get("/v1/policy", options);
  }
  /** Changes the given values and keeps the others. */
  updatePolicy(change, options = {}) {
    return this.#quorate.patch("/v1/policy", { ...options, body: change });
  }
  /** Returns the values that are less safe than those for a company. `updatePolicy(advice.patch)` sets them. */
  advice(options = {}) {
    return this.#quorate.get("/v1/policy/advice", options);
  }
  /** Marks the advice of these names as `dismissed`, or undoes that with `false`. */
  async dismissAdvice(names, dismissed = true, options = {}) {
    const body = dismissed ? { dismiss: names } : { restore: names };
    await this.#quorate.patch("/v1/policy/advice", { ...options, body });
  }
  async linkPreviewsEnabled(options = {}) {
    return (await this.#quorate.get("/v1/previews", options)).enabled;
  }
  async setLinkPreviews(enabled, options = {}) {
    await this.#quorate.put("/v1/previews", { ...options, body: { enabled } });
  }
  async setGuest(user, guest, options = {}) {
    await this.#quorate.patch("/v1/users/{user}", { ...options, path: { user }, body: { guest } });
  }
  /** Marks a user as a bot, which may have a consumer group with its own name. */
  async setBot(user, bot, options = {}) {
    await this.#quorate.patch("/v1/users/{user}", { ...options, path: { user }, body: { bot } });
  }
  /** Pauses all that acts in the user's name. */
  async suspend(user, { reason, until }, options = {}) {
    const body = { reason, until: until instanceof Date ? until.toISOString() : until };
    await this.#quorate.put("/v1/users/{user}/suspension", { ...options, path: { user }, body });
  }
  async unsuspend(user, options = {}) {
    await this.#quorate.delete("/v1/users/{user}/suspension", { ...options, path: { user } });
  }
  suspensions(options = {}) {
    return paginate(
      (query) => this.#quorate.get("/v1/suspensions", { ...options, query }),
      ({ suspensions }) => suspensions
    );
  }
  /** Starts to remove the user and all that they made. `erasures()` shows the progress. */
  async erase(user, { id, ...options } = {}) {
    await this.#quorate.delete("/v1/users/{user}", { ...options, path: { user }, query: { erase: "true", id } });
  }
  /** Yields the running and the finished erasures. A finished one has `done_at`. */
  erasures(options = {}) {
    return paginate(
      (query) => this.#quorate.get("/v1/erasures", { ...options, query }),
      ({ erasures }) => erasures
    );
  }
  /** Yields the open requests of people who want to be erased. */
  erasureRequests(options = {}) {
    return paginate(
      (query) => this.#quorate.get("/v1/erasure-requests", { ...options, query }),
      ({ requests }) => requests
    );
  }
  /** Starts the erasure for which the user has asked. With the request's `id`, it cannot hit a later user of that name. */
  async approveErasure(user, { id, ...options } = {}) {
    await this.#quorate.post("/v1/erasure-requests/{user}/approve", { ...options, path: { user }, query: { id } });
  }
  async declineErasure(user, options = {}) {
    await this.#quorate.delete("/v1/erasure-requests/{user}", { ...options, path: { user } });
  }
  /** Returns a page of the sessions of Matrix apps, oldest first, and all blocked addresses. */
  apps({ cursor, ...options } = {}) {
    return this.#quorate.get("/v1/matrix/apps", { ...options, query: { cursor, limit: PAGE_MAX } });
  }
  /** Ends the sessions of the apps at this address and its subdomains, and refuses new ones. */
  async blockApp(app, options = {}) {
    await this.#quorate.put("/v1/matrix/apps/{app}/block", { ...options, path: { app } });
  }
  async unblockApp(app, options = {}) {
    await this.#quorate.delete("/v1/matrix/apps/{app}/block", { ...options, path: { app } });
  }
  /** Yields the deleted rooms and users that can still be brought back, oldest first. */
  deletions(options = {}) {
    return paginate(
      (query) => this.#quorate.get("/v1/deletions", { ...options, query }),
      ({ deletions }) => deletions
    );
  }
  /** Brings back a room or user of `deletions()`. Rejects with `already_exists` if the name has been taken since. */
  async undelete(deletion, { name, ...options } = {}) {
    await this.#quorate.post("/v1/deletions/{deletion}/undelete", { ...options, path: { deletion }, body: { name } });
  }
  /** Returns how long a deletion can be undone. */
  undo(options = {}) {
    return this.#quorate.get("/v1/undo", options);
  }
  /** Sets how long a deletion can be undone; 0 turns it off. A shorter time also applies to earlier deletions. */
  async setUndo({ within_ms }, options = {}) {
    await this.#quorate.put("/v1/undo", { ...options, body: { within_ms } });
  }
  /** Returns the schedule of backups, and what can be restored. `schedule` is absent if the cluster has none. */
  backups(options = {}) {
    return this.#quorate.get("/v1/cluster/backups", options);
  }
};

// ../sdk/typescript/src/client/export.ts
init_error();
init_path();
init_abort();
async function exportUser(quorate, user, { signal = new AbortController().signal }) {
  if (!quorate.canStream) {
    throw new TypeError("an export is a stream, and this runtime's fetch has no streams");
  }
  const path = pathOf("/v1/users/{user}/export", { user });
  const { owner } = quorate.sessions;
  const stream = await quorate.openStream(path, signal, { canResume: false });
  let unsubscribe;
  const close = () => {
    unsubscribe();
    stream.close();
  };
  return new ReadableStream({
    start(zip) {
      const check = () => {
        if (owner !== quorate.sessions.owner) {
          zip.error(userChanged());
          close();
        }
      };
      unsubscribe = quorate.sessions.subscribe(check);
      check();
    },
    async pull(zip) {
      const chunk = await stream.chunks?.read().catch((error) => {
        close();
        throwIfAborted(signal);
        throw new QuorateError({ detail: `the export is incomplete: ${String(error)}` });
      });
      if (chunk?.value) {
        zip.enqueue(chunk.value);
      } else {
        close();
        zip.close();
      }
    },
    cancel: close
  });
}

// ../sdk/typescript/src/util/has.ts
function has(value, key) {
  return (value?.[key] ?? null) !== null;
}

// ../sdk/typescript/src/client/mail/mail.ts
var MailApi = class {
  #quorate;
  /** @internal */
  constructor(quorate) {
    this.#quorate = quorate;
  }
  /** Returns whether the cluster sends e-mail. Needs no sign-in. */
  async isEnabled() {
    return (await this.#quorate.get("/v1/mail")).enabled;
  }
  address() {
    return this.#quorate.get("/v1/me/email");
  }
  /** Mails a token for `confirm`. The present address stays until then. */
  async change(email) {
    await this.#quorate.put("/v1/me/email", { body: { email } });
  }
  async confirm(token) {
    await this.#quorate.post("/v1/me/email/confirm", { body: { token } });
  }
  async wantDigests(wanted) {
    await (wanted ? this.#quorate.put("/v1/me/email/digests") : this.#quorate.delete("/v1/me/email/digests"));
  }
  /** Mails a link that sets a password, if an account has confirmed the address. Needs no sign-in. */
  async requestReset(email) {
    await this.#quorate.post("/v1/mail/password-resets", { body: { email } });
  }
};

// ../sdk/typescript/src/client/team/team.ts
var TeamApi = class {
  #quorate;
  /** Returns the name and the logo. It needs no session. */
  get;
  /** @internal */
  constructor(quorate, get) {
    this.#quorate = quorate;
    this.get = get;
  }
  /** Changes the name or the logo, which is the id of an uploaded picture. `null` removes one. For admins. */
  async update(body) {
    await this.#quorate.patch("/v1/team", { body });
  }
  /** Returns one page of the custom emoji, ordered by name. */
  emoji(query = {}) {
    return this.#quorate.get("/v1/emoji", { query });
  }
  /** Adds an emoji with an uploaded picture, or a further name for an emoji. */
  async addEmoji(emoji, body) {
    await this.#quorate.put("/v1/emoji/{emoji}", { path: { emoji }, body });
  }
  /** Deletes an alias, or an emoji with its aliases. For its maker and for admins. */
  async deleteEmoji(emoji) {
    await this.#quorate.delete("/v1/emoji/{emoji}", { path: { emoji } });
  }
  /** Completes an emoji's `url` or the `logo_url` for `<img>`, with the node that serves reads. */
  pictureUrl(path) {
    return this.#quorate.readNode + path;
  }
};

// ../sdk/typescript/src/client/mentions/mentions.ts
var MentionApi = class {
  #quorate;
  /** @internal */
  constructor(quorate) {
    this.#quorate = quorate;
  }
  /** Returns one page of the messages that mention the user, newest first. More can follow an empty page. */
  list(query = {}) {
    return this.#quorate.get("/v1/me/mentions", { query: { ...query, unread: query.unread ? "true" : "false" } });
  }
  /** Returns one page of the threads that the user follows, by their last reply. More can follow an empty page. */
  threads(query = {}) {
    return this.#quorate.get("/v1/me/threads", { query: { ...query, unread: query.unread ? "true" : "false" } });
  }
  /** Finds whom names mean in a room. Each is a member, a group or `here`, in any letter case. */
  lookUp(room, names) {
    return this.#quorate.get("/v1/rooms/{room}/mentions", { path: { room }, query: { name: [...names] } });
  }
  async groups() {
    return (await this.#quorate.get("/v1/user-groups")).groups;
  }
  /** Creates a group, or replaces its members. For admins. */
  async setGroup(group, members) {
    await this.#quorate.put("/v1/user-groups/{group}", { path: { group }, body: { members: [...members] } });
  }
  async deleteGroup(group) {
    await this.#quorate.delete("/v1/user-groups/{group}", { path: { group } });
  }
};

// ../sdk/typescript/src/client/notifications.ts
var Notifications = class {
  #quorate;
  /** @internal */
  constructor(quorate) {
    this.#quorate = quorate;
  }
  rules() {
    return this.#quorate.get("/v1/me/notifications");
  }
  /** Replaces the rules, for all devices. */
  async setRules(rules) {
    await this.#quorate.put("/v1/me/notifications", { body: rules });
  }
  /**
   * Returns the pause, the keywords and the language. A `data` event for `notification-preferences` reports changes.
   * Needs cluster version 7.
   */
  preferences() {
    return this.#quorate.get("/v1/me/notifications/preferences");
  }
  /** Changes the given preferences, and keeps the others. `paused_until: null` ends a pause. */
  async updatePreferences(patch) {
    await this.#quorate.patch("/v1/me/notifications/preferences", { body: patch });
  }
  /** Returns whether a message notifies the user now, and why. Ask it before you show a notification of your own. */
  concern(room, seq) {
    return this.#quorate.get("/v1/rooms/{room}/messages/{seq}/concern", { path: { room, seq } });
  }
  /** Returns the `applicationServerKey` for `pushManager.subscribe()`. */
  async publicKey() {
    return (await this.#quorate.get("/v1/push/key")).public_key;
  }
  async devices() {
    return (await this.#quorate.get("/v1/me/devices")).devices;
  }
  /**
   * Registers a webhook, a browser or a phone. `device` is any name; an existing device with it is replaced.
   */
  async setDevice(device, target, options = {}) {
    const body = {
      ...destinationOf(target),
      ...typeof options.secret === "string" ? { secret: options.secret } : {},
      ...options.exclusive ? { exclusive: true } : {},
      ...options.atLeastOnce ? { at_least_once: true } : {},
      ...options.allEvents ? { all_events: true } : {}
    };
    await this.#quorate.put("/v1/me/devices/{device}/push", { path: { device }, body });
  }
  async removeDevice(device, options = {}) {
    await this.#quorate.delete("/v1/me/devices/{device}/push", { ...options, path: { device } });
  }
};
function destinationOf(target) {
  if (has(target, "token")) {
    const { app, token, voipToken } = target;
    return { phone: { app, token, ...voipToken ? { voip_token: voipToken } : {} } };
  }
  return has(target, "url") ? { url: target.url } : { web_push: subscriptionOf(target) };
}
function subscriptionOf({ endpoint, keys: { p256dh, auth } = {} }) {
  if (endpoint === void 0 || p256dh === void 0 || auth === void 0) {
    throw new TypeError("a device needs { url }, { app, token }, or what toJSON() of a PushSubscription gives");
  }
  return { endpoint, keys: { p256dh, auth } };
}

// ../sdk/typescript/src/client/quorate.ts
init_path();
init_random();

// ../sdk/typescript/src/client/search.ts
async function search(quorate, q, options) {
  const { before, after, hasFile, withPublic, forms, languages = [], operators, timeZone, signal, ...rest } = options;
  const codes = new Set(languages.flatMap((tag) => /^[a-z]{2,3}\b/i.exec(tag) ?? []));
  return quorate.get("/v1/search", {
    query: {
      ...rest,
      q,
      public: withPublic ? "true" : void 0,
      before: timeOf(before),
      after: timeOf(after),
      has_file: hasFile ? "true" : void 0,
      forms: forms ? "true" : void 0,
      language: [...codes].join() || void 0,
      operators: operators ? "true" : void 0,
      time_zone: operators ? timeZone ?? localZone() : void 0
    },
    signal
  });
}
function localZone() {
  const { timeZone } = new Intl.DateTimeFormat().resolvedOptions();
  return /^(?!Etc\/Unknown)\w+\//.test(timeZone) ? timeZone : void 0;
}
function timeOf(time) {
  return time instanceof Date ? time.toISOString() : time;
}

// ../sdk/typescript/src/util/base64.ts
function toBase64Url(bytes) {
  const text = btoa(String.fromCharCode(...new Uint8Array(bytes)));
  return text.replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
}
function fromBase64Url(text) {
  const binary = atob(text.replaceAll("-", "+").replaceAll("_", "/"));
  return Uint8Array.from(binary, (char) => char.charCodeAt(0));
}

// ../sdk/typescript/src/client/webauthn.ts
async function createCredential(json) {
  const { challenge, user, excludeCredentials } = json;
  const publicKey = {
    ...json,
    challenge: fromBase64Url(challenge),
    user: decodeId(user),
    excludeCredentials: excludeCredentials.map(decodeId)
  };
  const credential = await navigator.credentials.create({ publicKey });
  const response = credential.response;
  return {
    rawId: toBase64Url(credential.rawId),
    response: {
      clientDataJSON: toBase64Url(response.clientDataJSON),
      attestationObject: toBase64Url(response.attestationObject)
    }
  };
}
async function getCredential(json) {
  const { challenge, allowCredentials } = json;
  const publicKey = {
    ...json,
    challenge: fromBase64Url(challenge),
    allowCredentials: allowCredentials.map(decodeId)
  };
  const credential = await navigator.credentials.get({ publicKey });
  const response = credential.response;
  return {
    rawId: toBase64Url(credential.rawId),
    response: {
      clientDataJSON: toBase64Url(response.clientDataJSON),
      authenticatorData: toBase64Url(response.authenticatorData),
      signature: toBase64Url(response.signature),
      userHandle: response.userHandle && toBase64Url(response.userHandle)
    }
  };
}
function decodeId(item) {
  return { ...item, id: fromBase64Url(item.id) };
}

// ../sdk/typescript/src/client/security.ts
var Security = class {
  #quorate;
  /** @internal */
  constructor(quorate) {
    this.#quorate = quorate;
  }
  async factors(options = {}) {
    const { user } = await this.#quorate.get("/v1/me", options);
    return this.#quorate.get("/v1/users/{user}/factors", { ...options, path: { user } });
  }
  /** Confirms the session for five minutes. */
  async confirm(shown, options = {}) {
    const answer = async () => {
      const { public_key } = await this.#quorate.post("/v1/me/confirmation/begin", options);
      return { credential: await getCredential(public_key) };
    };
    await this.#quorate.post("/v1/me/confirmation", {
      ...options,
      body: has(shown, "passkey") ? await answer() : shown
    });
  }
  /** Ends the user's other sessions and their keys. */
  async changePassword(old, password, options = {}) {
    await this.#quorate.put("/v1/me/password", { ...options, body: { old_password: old, password } });
  }
  /** Returns whether the policy lets users erase themselves, and the user's request, if there is one. */
  erasure(options = {}) {
    return this.#quorate.get("/v1/me/erasure", options);
  }
  /** Erases the user for good, which ends the session. If `erased` is false, a request waits for an admin instead. */
  erase(options = {}) {
    return this.#quorate.post("/v1/me/erasure", options);
  }
  async withdrawErasure(options = {}) {
    await this.#quorate.delete("/v1/me/erasure", options);
  }
  /** Returns a new secret to show to the user's authenticator app. Pass it to `addTotp()` with the app's code. */
  beginTotp(options = {}) {
    return this.#quorate.post("/v1/me/totp/begin", options);
  }
  /** Returns recovery codes to show to the user, unless the user has some already. */
  async addTotp(secret, code, options = {}) {
    return (await this.#quorate.put("/v1/me/totp", { ...options, body: { secret, code } })).recovery_codes;
  }
  /** Lets the browser make a passkey. Returns recovery codes like `addTotp()`. */
  async addPasskey(name, options = {}) {
    const { public_key } = await this.#quorate.post("/v1/me/passkeys/begin", options);
    const body = { name, credential: await createCredential(public_key) };
    return (await this.#quorate.post("/v1/me/passkeys/finish", { ...options, body })).recovery_codes;
  }
};

// ../sdk/typescript/src/client/session-requests.ts
init_error();
var DISCARD_MS = 2e3;
var SessionRequests = class {
  #send;
  constructor(send) {
    this.#send = send;
  }
  async signIn(credentials, until) {
    const post = (path, body) => this.#send("post", path, { body, withoutKey: true }, void 0, until);
    const withPasskey = async ({ user, password, device }) => {
      const begin = "/v1/sessions/passkey/begin";
      const { public_key } = await post(begin, { user, password });
      return post("/v1/sessions/passkey/finish", { credential: await getCredential(public_key), device });
    };
    const answer = has(credentials, "passkey") ? withPasskey(credentials) : post("/v1/sessions", credentials);
    const session = await answer;
    try {
      return { session, userId: await this.userId(session.token, {}, until) };
    } catch (error) {
      this.discard(session);
      throw error;
    }
  }
  async userId(token, input, until) {
    return (await this.#send("get", "/v1/me", input, token, until)).id;
  }
  /** A lagging node may briefly refuse a new token. This linearizable read shows whether the session has ended. */
  async isValid(token, signal, until) {
    return await unlessEnded(this.#send("get", "/v1/me", { signal }, token, until)) !== void 0;
  }
  /** Asks a node for the remaining lifetime, because this machine's clock may be wrong. */
  async timeLeftMs({ token }, signal) {
    const route = "/v1/sessions";
    const { sessions } = await this.#send("get", route, { signal }, token);
    return sessions.find(({ current }) => current)?.expires_in_ms ?? Infinity;
  }
  async extend(session, jwt, signal) {
    const answer = await this.#send("post", "/v1/sessions", { body: { jwt }, signal }, session.token);
    return { ...session, ...answer };
  }
  async end({ token }, input = {}) {
    await unlessEnded(this.#send("delete", "/v1/sessions/current", input, token));
  }
  /** Ends a session that the client has not used. */
  discard(session) {
    this.end(session, { deadlineMs: DISCARD_MS }).catch(() => void 0);
  }
};
function unlessEnded(request) {
  return request.catch((error) => {
    if (!hasCode(error, "unauthenticated")) {
      throw error;
    }
  });
}

// ../sdk/typescript/src/client/transport.ts
init_error();

// ../sdk/typescript/src/client/leader.ts
init_time();
init_abort();
var SILENCE_MS2 = 400;
var PAUSE_MIN_MS2 = 50;
var PAUSE_MAX_MS4 = 1e3;
var IDENTIFY_MS_MAX = 2e3;
async function identify(node) {
  node.id = (await withTimeLimit(IDENTIFY_MS_MAX, (signal) => probe(node, signal))).get("x-quorate-node") ?? void 0;
}
async function watchLeader(leaderId, others, isLongPoll, signal, onReplaced) {
  const ask = async (node) => {
    const headers = await probe(node, signal);
    const named = headers.get("x-quorate-leader");
    if (named && named !== leaderId && named !== headers.get("x-quorate-node") && !signal.aborted) {
      onReplaced();
    }
  };
  try {
    await sleep(isLongPoll ? PAUSE_MAX_MS4 : SILENCE_MS2, signal);
    for (let pauseMs = isLongPoll ? PAUSE_MAX_MS4 : PAUSE_MIN_MS2; others.length > 0; pauseMs *= 2) {
      void Promise.allSettled(others.map(ask));
      await sleep(Math.min(pauseMs, PAUSE_MAX_MS4), signal);
    }
  } catch {
  }
}
async function probe({ url }, signal) {
  const response = await fetch(`${url}/livez`, { ...uncached(), credentials: "omit", signal });
  await response.text();
  return response.headers;
}

// ../sdk/typescript/src/client/stall/watch.ts
init_time();
var ANSWER_MS_MIN = 1e3;
var ANSWER_MS_MAX = 4e3;
var PROBE_MS_MAX = 5e3;
var PROBES_MAX = 12;
var StallWatch = class _StallWatch {
  #url;
  #listeners = /* @__PURE__ */ new Set();
  #probing;
  #since;
  #hasSpare = false;
  /** The time that the last answered probe took, or that of a faster request since then. */
  #roundTripMs = 0;
  constructor(url) {
    this.#url = url;
  }
  /** Only browsers with a single https URL need a watch. A client with several URLs turns to another one. */
  static forNodes([url, ...others]) {
    const page = globalThis;
    const isNeeded = page.location && page.WebSocket && others.length === 0;
    return isNeeded && url?.startsWith("https:") ? new _StallWatch(url) : void 0;
  }
  isFor(urls) {
    return urls.every((url) => url === this.#url);
  }
  /** The wall-clock time of the first unanswered probe, or `undefined` if there is no stall. */
  get since() {
    return this.#since;
  }
  /** The mode for the next `fetch`. It selects the spare connection if that has answered during this stall. */
  get credentials() {
    return this.#hasSpare ? "same-origin" : "omit";
  }
  /** Calls the listener when a stall begins, and at once if there is one. Ends when `signal` aborts. */
  onStall(listener, signal) {
    if (!signal.aborted) {
      this.#listeners.add(listener);
      signal.addEventListener("abort", () => this.#listeners.delete(listener));
      if (this.#since !== void 0) {
        listener();
      }
    }
  }
  /** Probes the connection, unless `answered` aborts soon. */
  expectAnswer(answered) {
    void sleep(this.#answerMs, answered).then(
      () => this.probe(),
      () => void 0
    );
  }
  /** Reports that a response has arrived after `ms`, so the connection works. */
  answered(ms) {
    this.#roundTripMs = Math.min(this.#roundTripMs, ms);
    this.#endStall();
  }
  get #answerMs() {
    return Math.min(Math.max(ANSWER_MS_MIN, 2 * this.#roundTripMs), ANSWER_MS_MAX);
  }
  #endStall() {
    this.#probing?.abort();
    this.#probing = this.#since = void 0;
    this.#hasSpare = false;
  }
  /** Asks for something that a node answers at once. This tells a silent connection from a slow request. */
  async probe() {
    if (this.#probing) {
      return;
    }
    const probing = this.#probing = new AbortController();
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
    while (probes++ < PROBES_MAX && !probing.signal.aborted && await this.#timesOut(probing.signal)) {
    }
    clearTimeout(timer);
    if (!probing.signal.aborted) {
      this.#endStall();
    }
  }
  /** Only the page's own origin has a spare. It gets the page's cookies anyway, and no other origin should. */
  async #probeSpare(signal) {
    if (new URL(this.#url).origin === location.origin) {
      const probe2 = fetch(`${this.#url}/livez`, { cache: "no-store", credentials: "same-origin", signal });
      const response = await probe2.catch(() => void 0);
      if (response?.ok && !signal.aborted) {
        this.#hasSpare = true;
      }
    }
  }
  /** A network error is no stall: the browser has dropped the connection, and the next request gets a new one. */
  async #timesOut(probing) {
    const abort = new AbortController();
    const timer = setTimeout(() => {
      abort.abort();
    }, PROBE_MS_MAX);
    const began = performance.now();
    await fetch(`${this.#url}/livez`, { cache: "no-store", credentials: "omit", signal: abort.signal }).then((response) => {
      if (!probing.aborted) {
        this.#roundTripMs = performance.now() - began;
      }
      return response.text();
    }).catch(() => void 0);
    clearTimeout(timer);
    return abort.signal.aborted;
  }
};

// ../sdk/typescript/src/client/transport.ts
init_time();

// ../sdk/typescript/src/client/xhr/events.ts
var LENGTH_MAX = 2 ** 20;
var HEADERS_RECEIVED = 2;
function openEvents(url, attempt) {
  const request = openRequest(url, attempt);
  let text = "";
  let offset = 0;
  let hasEnded = false;
  let wake = () => void 0;
  const read2 = async () => {
    while (offset === text.length && !hasEnded) {
      await new Promise((resolve) => wake = resolve);
    }
    const added = text.slice(offset);
    offset = text.length;
    return added || void 0;
  };
  return new Promise((resolve, reject) => {
    request.onreadystatechange = () => {
      if (request.readyState === HEADERS_RECEIVED && request.status === 200) {
        resolve({ response: responseOf(request, ""), read: read2 });
      }
    };
    request.onprogress = () => {
      text = hasEnded ? text : request.responseText;
      if (request.status === 200 && /\n\r?\n/.test(text.slice(LENGTH_MAX))) {
        hasEnded = true;
        request.abort();
      }
      wake();
    };
    request.onload = () => {
      text = request.responseText;
      resolve({ response: responseOf(request, text), read: read2 });
    };
    request.onloadend = () => {
      hasEnded = true;
      wake();
      reject(connectionLost());
    };
    request.send(null);
  });
}

// ../sdk/typescript/src/client/transport.ts
init_abort();
var GRACE_MS = 500;
var REQUEST_TIMEOUT_MAX_MS = 6e4;
var CHECKED_BEFORE_THE_KEY = [400, 401, 405, 413, 415];
var NODE_SPECIFIC_CODES = ["no_leader", "not_ready", "shutting_down"];
var TRANSFERS_MAX = 5;
var UNKNOWN_AUTHORITY = /^UNABLE_TO_(VERIFY_LEAF|GET_ISSUER)|SELF_SIGNED_CERT|^CERT_SIGNATURE_FAILURE/;
var INVALID_CERTIFICATE = /^CERT_(HAS_EXPIRED|NOT_YET_VALID)|^ERR_TLS_CERT_ALTNAME_INVALID/;
var Transport = class {
  /** Whether responses can be read while they arrive. */
  canStream = hasStreamingFetch();
  #stalls;
  #following;
  #nodes;
  #random;
  /** The function that closes each open stream that can resume at another node, and the stream's node. */
  #streams = /* @__PURE__ */ new Map();
  /** The sockets that carry a copy of a send. */
  #copies = /* @__PURE__ */ new Set();
  constructor(nodes, random, following) {
    this.#nodes = nodes;
    this.#random = random;
    this.#following = following;
    this.#stalls = StallWatch.forNodes(nodes.urls);
  }
  /** A client that has learnt other nodes turns to those instead. */
  get stalls() {
    return this.#stalls?.isFor(this.#nodes.urls) ? this.#stalls : void 0;
  }
  /** Sends the request, and returns the response's headers and its whole body as text. */
  async call(request, timeouts, signal) {
    return this.#perform(request, timeouts, signal, async (response) => {
      const text = await response.text();
      this.canStream &&= text === "" || Boolean(response.body);
      return { headers: response.headers, text };
    });
  }
  /** Like `call`, but returns the body as a `Blob`. */
  async blob(request, timeouts, signal) {
    return this.#perform(request, timeouts, signal, (response) => response.blob());
  }
  /**
   * Opens a streaming response. The time limits apply only until its headers arrive. A stream that `canResume` is closed
   * when its node is a leader that was replaced. Any other stream stays, because the node may still complete it.
   */
  async open(request, timeouts, signal, canResume) {
    let readEvents;
    const byRequest = async (url, attempt) => {
      const { response, read: read2 } = await openEvents(url, attempt);
      readEvents = read2;
      return response;
    };
    const send = this.canStream || typeof XMLHttpRequest !== "function" ? void 0 : byRequest;
    return this.#perform({ ...request, send }, timeouts, signal, (response, abort, node) => {
      const chunks = readEvents ? void 0 : response.body?.getReader();
      const readText = chunks ? textOf2(chunks) : readEvents;
      if (!readText) {
        throw new TypeError("this runtime cannot read the body of an answer as a stream");
      }
      signal.addEventListener("abort", abort, { once: true });
      const close = () => {
        this.#streams.delete(close);
        signal.removeEventListener("abort", abort);
        abort();
      };
      if (canResume) {
        this.#streams.set(close, node);
      }
      const lost = () => {
        this.#nodes.failed(node, performance.now(), 0, this.#random());
      };
      return { chunks, readText, close, lost };
    });
  }
  /** Treats a connection that the caller opens to the preferred node like a stream that can resume. */
  track(close) {
    const node = this.#nodes.preferredNode;
    this.#streams.set(close, node);
    return {
      forget: () => this.#streams.delete(close),
      lost: () => {
        this.#nodes.failed(node, performance.now(), 0, this.#random());
      }
    };
  }
  #closeStreamsAt(node) {
    for (const [close, at] of this.#streams) {
      if (at === node) {
        close();
      }
    }
  }
  async #perform(request, { deadlineMs, attemptMs, waitMs: pollMs = 0, attemptMaxMs = Infinity }, signal, read2) {
    const prefersLeader = request.isLogWrite === true && mayAbandon(request);
    let deadline = performance.now() + deadlineMs;
    let transfers = 0;
    let uncertain = false;
    let throttled = 0;
    let pauseMs = 0;
    let last = { detail: "" };
    const untrustedUrls = /* @__PURE__ */ new Set();
    for (; ; ) {
      throwIfAborted(signal);
      const obstacle = abortReason(request.until) ?? request.check?.();
      if (obstacle) {
        throw withOutcome(obstacle, uncertain ? "unknown" : "not_applied");
      }
      const { node, waitMs } = this.#nodes.choose(performance.now(), prefersLeader);
      const asLeader = prefersLeader && node === this.#nodes.leader;
      const leftMs = deadline - performance.now();
      pauseMs = Math.max(pauseMs, waitMs);
      if (pauseMs >= leftMs) {
        throw new QuorateError({
          ...last,
          detail: `no answer within ${deadlineMs / 1e3} s: ${last.detail}`,
          outcome: uncertain ? "unknown" : "not_applied"
        });
      }
      if (pauseMs > 0) {
        await sleep(pauseMs, signal, request.until).catch(() => void 0);
        pauseMs = 0;
        continue;
      }
      this.#nodes.recordAttempt(node);
      const responseMs = Math.min(attemptMs + GRACE_MS, attemptMaxMs, leftMs);
      const budgetMs = Math.min(responseMs + pollMs, leftMs);
      const nodeMs = nodeTimeMs(responseMs);
      const began = performance.now();
      let movedAt = began;
      const outcome = await this.#attempt(node, request, { budgetMs, nodeMs, pollMs }, signal, read2, {
        moved: () => movedAt = performance.now(),
        // The response to the request does not say whether the copy was applied.
        copied: () => uncertain = true
      });
      if (movedAt > began && transfers++ < TRANSFERS_MAX) {
        deadline += movedAt - began;
      }
      if ("result" in outcome) {
        this.#nodes.succeeded(node, asLeader);
        if (prefersLeader) {
          void Promise.allSettled(this.#nodes.beginSearch(performance.now()).map(identify));
        }
        return outcome.result;
      }
      if ("refused" in outcome) {
        this.#nodes.succeeded(node, asLeader);
        throw refusalError(request, outcome.refused, uncertain);
      }
      const { problem, retryAfterMs } = outcome.retry;
      uncertain ||= outcome.retry.uncertain;
      if (problem.cause !== void 0 && (problem.cause !== "quota" || retryAfterMs >= deadline - performance.now())) {
        this.#nodes.succeeded(node, asLeader);
        throw new QuorateError(uncertain ? { ...problem, outcome: "unknown" } : problem, retryAfterMs || void 0);
      }
      const wasCutShort = outcome.retry.timedOut && budgetMs === leftMs && last.detail !== "";
      if (problem.code !== void 0 || last.code === void 0 && !wasCutShort) {
        last = { ...problem, detail: `${node.url}: ${problem.detail}` };
      }
      if (uncertain && request.isOnce) {
        throw new QuorateError({ ...last, outcome: "unknown" });
      }
      if (problem.code === "rate_limited") {
        pauseMs = Math.max(retryAfterMs, backoffMs(throttled++, this.#random()));
      } else {
        this.#nodes.failed(node, performance.now(), retryAfterMs, this.#random());
      }
      if (!outcome.retry.isUntrusted) {
        untrustedUrls.delete(node.url);
        continue;
      }
      untrustedUrls.add(node.url);
      if (this.#nodes.urls.every((url) => untrustedUrls.has(url))) {
        const detail = `${node.url}: ${problem.detail}`;
        throw new QuorateError({ detail, outcome: uncertain ? "unknown" : "not_applied" });
      }
    }
  }
  async #attempt(node, request, { budgetMs, nodeMs, pollMs }, signal, read2, { moved, copied }) {
    const isWrite = request.method !== "GET";
    const abort = new AbortController();
    const stop = () => {
      abort.abort();
    };
    signal?.addEventListener("abort", stop, { once: true });
    let timer = setTimeout(stop, budgetMs);
    const restartTimer = () => {
      if (!abort.signal.aborted) {
        clearTimeout(timer);
        timer = setTimeout(stop, budgetMs);
        moved();
      }
    };
    const answered = new AbortController();
    let silence = `no answer within ${Math.round(budgetMs)} ms`;
    if (node.leaderId !== void 0 && mayAbandon(request)) {
      void watchLeader(node.leaderId, this.#nodes.except(node), pollMs > 0, answered.signal, () => {
        silence = "the leader did not answer, and another node has replaced it";
        node.leaderId = void 0;
        stop();
        this.#closeStreamsAt(node);
      });
    }
    try {
      const url = node.url + request.path;
      const attempt = {
        method: request.method,
        headers: { ...request.headers, "request-timeout-ms": String(nodeMs) },
        body: request.body ?? null,
        ...uncached(),
        credentials: this.stalls?.credentials ?? "omit",
        signal: abort.signal
      };
      const response = await (request.transfer ? request.transfer(url, attempt, restartTimer) : this.#orOverSocket(
        (request.send ?? fetch)(url, attempt),
        node,
        request,
        pollMs > 0,
        answered.signal,
        copied
      ));
      answered.abort();
      this.#nodes.recordRoles(node, response.headers);
      this.#following?.recordTag(response.headers.get("x-quorate-node-list"));
      const isPage = !request.transfer && response.headers.get("content-type")?.startsWith("text/html") === true;
      if (response.ok && !isPage) {
        return { result: await read2(response, stop, node) };
      }
      const problem = await problemOf(response, node);
      const { status } = response;
      if (status < 500 && status !== 408 && status !== 429 || status === 507) {
        return { refused: problem };
      }
      const retryAfterMs = NODE_SPECIFIC_CODES.includes(problem.code) ? 0 : retryAfter(response.headers);
      return { retry: { problem, retryAfterMs, uncertain: isWrite && problem.outcome !== "not_applied" } };
    } catch (error) {
      throwIfAborted(signal);
      const timedOut = abort.signal.aborted;
      const code = networkCodeOf(error);
      const isUntrusted = UNKNOWN_AUTHORITY.test(code) || INVALID_CERTIFICATE.test(code);
      const hint = UNKNOWN_AUTHORITY.test(code) ? " (set NODE_EXTRA_CA_CERTS to the path of the cluster's ca.crt)" : corsHint(node);
      const problem = { detail: timedOut ? silence : describe(error) + hint };
      const uncertain = isWrite && !isUntrusted && code !== "ECONNREFUSED";
      return { retry: { problem, retryAfterMs: 0, uncertain, timedOut, isUntrusted } };
    } finally {
      answered.abort();
      if (request.transfer || request.sendsTo !== void 0) {
        stop();
      }
      clearTimeout(timer);
      signal?.removeEventListener("abort", stop);
    }
  }
  /** Returns the response, or that to a copy over a WebSocket if the connection stalls and the copy is faster. */
  #orOverSocket(response, node, request, isLongPoll, answered, copied) {
    const { stalls } = this;
    if (!stalls) {
      return response;
    }
    if (!isLongPoll) {
      stalls.expectAnswer(answered);
    }
    const maySend = () => {
      const isWanted = stalls.since !== void 0 && !request.until?.aborted && !request.check?.();
      if (isWanted) {
        copied();
      }
      return isWanted;
    };
    const began = performance.now();
    const isOnSpare = stalls.credentials !== "omit";
    return new Promise((resolve, reject) => {
      response.then((response2) => {
        if (!isOnSpare) {
          stalls.answered(performance.now() - began);
        }
        resolve(response2);
      }, reject);
      stalls.onStall(
        () => void sendOverSocket(node.url, request, this.#copies, answered, maySend).then(resolve),
        answered
      );
    });
  }
};
function textOf2(chunks) {
  let decoder;
  return async () => {
    const chunk = await chunks.read().catch(() => void 0);
    return chunk?.value && (decoder ??= new TextDecoder()).decode(chunk.value, { stream: true });
  };
}
function mayAbandon(request) {
  return !request.isOnce && !request.transfer;
}
function nodeTimeMs(budgetMs) {
  const ms = Math.max(budgetMs - GRACE_MS, budgetMs / 2, 1);
  return Math.min(Math.ceil(ms), REQUEST_TIMEOUT_MAX_MS);
}
function refusalError(request, problem, uncertain) {
  const isKeyed = "idempotency-key" in request.headers;
  const isUnknown = uncertain && !(isKeyed && !CHECKED_BEFORE_THE_KEY.includes(problem.status));
  return new QuorateError(isUnknown ? { ...problem, outcome: "unknown" } : problem);
}
async function problemOf(response, node) {
  const text = await response.text();
  try {
    const problem = JSON.parse(text);
    if (typeof problem?.code === "string") {
      return problem;
    }
  } catch {
  }
  const isRefused2 = response.status < 500;
  const answer = `HTTP status ${response.status}: ${text.slice(0, 200).trim()}`.replace(/: $/, "");
  return {
    type: "about:blank",
    title: response.statusText,
    status: response.status,
    detail: isRefused2 ? `the answer of ${node.url} is not from a Quorate node: ${answer}` : answer,
    code: isRefused2 ? "bad_request" : "internal",
    request_id: "",
    retryable: !isRefused2,
    outcome: isRefused2 ? "not_applied" : "unknown"
  };
}
function retryAfter(headers) {
  const seconds = Number(headers.get("retry-after") ?? 0);
  return Number.isFinite(seconds) ? seconds * 1e3 : 0;
}
function networkCodeOf(error) {
  const cause = error instanceof Error ? error.cause : void 0;
  return typeof cause?.code === "string" ? cause.code : "";
}
function corsHint(node) {
  const page = globalThis;
  const origin = page.location?.origin;
  const isOtherOrigin = origin !== void 0 && origin !== originOf(node.url);
  return isOtherOrigin ? ` (the node is down, or runs without --cors-origin ${origin})` : "";
}
function describe(error) {
  const cause = error instanceof Error && error.cause instanceof Error ? error.cause : error;
  return cause instanceof Error ? `${cause.name} ${cause.message}`.trim() : String(cause);
}

// ../sdk/typescript/src/client/cluster/following.ts
init_abort();
var PAUSE_MS = 1e3;
var QUIET_MS2 = 1e4;
var RETRY_PAUSE_MAX_MS = 6e4;
var ANSWER_MS_MAX2 = 3e3;
var NODES_MAX = 128;
var Following = class _Following {
  /** The newest list from a node that was ready. */
  list;
  onChange;
  #nodes;
  #given;
  #accepts;
  /** The URLs that were given or are in use, and that a list has had. Any other may be a proxy, and always stays. */
  #members = /* @__PURE__ */ new Set();
  #timer;
  #dueAt = Infinity;
  #isAsking = false;
  #isResting = false;
  /** Whether a response has had another tag since the last round began. */
  #isOutdated = false;
  /** When a response last had the tag of `list`. */
  #confirmedAt = -Infinity;
  #pauseMs = PAUSE_MS;
  #retryAt = Infinity;
  #retryPauseMs = PAUSE_MS;
  constructor(nodes, accepts) {
    this.#nodes = nodes;
    this.#given = nodes.urls;
    this.#accepts = accepts;
  }
  /** Records the tag in a response. Nodes of earlier releases send none, and are never asked for their list. */
  recordTag(tag) {
    if (!tag) {
      return;
    }
    const wasResting = this.#isResting;
    this.#isResting = false;
    if (tag !== this.list?.tag || wasResting) {
      this.#isOutdated = true;
      this.#schedule(performance.now() + this.#pauseMs);
    } else {
      this.#confirmedAt = performance.now();
    }
  }
  /** Asks nothing more until the client makes another call. */
  rest() {
    this.#isResting = true;
    this.#dueAt = Infinity;
    clearTimeout(this.#timer);
  }
  /** Returns `undefined` if no node answers there. */
  listAt(url) {
    return withTimeLimit(ANSWER_MS_MAX2, async (signal) => {
      const response = await fetch(`${url}/v1/nodes`, { ...uncached(), credentials: "omit", signal });
      const list = await response.json();
      return list.nodes?.every(({ url: url2 }) => typeof url2 === "string") ? list : void 0;
    }).catch(() => void 0);
  }
  /** The timer keeps neither the process nor a dropped client alive. */
  #schedule(at) {
    if (at < this.#dueAt && !this.#isAsking && !this.#isResting) {
      clearTimeout(this.#timer);
      this.#dueAt = at;
      this.#timer = _Following.#startTimer(weakly(this), at - performance.now());
      this.#timer.unref?.();
    }
  }
  static #startTimer(following, ms) {
    return setTimeout(() => {
      const alive = following.deref();
      void (alive && alive.#run());
    }, ms);
  }
  async #run() {
    const dueAt = this.#dueAt;
    this.#dueAt = Infinity;
    const quietAt = this.#confirmedAt + QUIET_MS2;
    if (!this.#isOutdated && quietAt > dueAt && this.#retryAt > dueAt) {
      this.#schedule(Math.min(quietAt, this.#retryAt));
      return;
    }
    this.#isAsking = true;
    try {
      await this.#ask(dueAt);
    } finally {
      this.#isAsking = false;
    }
    const now = performance.now();
    if (this.#isOutdated) {
      this.#schedule(now + this.#pauseMs);
    } else if (!this.list || this.#members.size > 0) {
      this.#schedule(Math.max(now + this.#pauseMs, Math.min(now + QUIET_MS2, this.#retryAt)));
    }
  }
  async #ask(dueAt) {
    this.#isOutdated = false;
    const newest = await this.#currentList();
    const isChanged = newest !== void 0 && newest.tag !== this.list?.tag;
    const list = this.list = newest ?? this.list;
    this.#pauseMs = newest ? PAUSE_MS : Math.min(2 * this.#pauseMs, QUIET_MS2 / 2);
    const listed = list?.nodes.slice(0, NODES_MAX).flatMap(({ url }) => normalUrl(url) ?? []) ?? [];
    const isListed = (url) => listed.some((other) => isSameUrl(url, other));
    this.#nodes.urls.filter(isListed).forEach((url) => this.#members.add(url));
    if (this.#members.size === 0) {
      return;
    }
    if (isChanged || !newest || this.#retryAt <= dueAt) {
      const pauseMs = isChanged ? PAUSE_MS : Math.min(2 * this.#retryPauseMs, RETRY_PAUSE_MAX_MS);
      const missing = listed.filter((url) => this.#mayUse(url) && !this.#isInUse(url));
      const hasAll = await this.#addReachable(missing);
      [this.#retryPauseMs, this.#retryAt] = [pauseMs, hasAll ? Infinity : performance.now() + pauseMs];
    }
    if (!newest) {
      await this.#addReachable(this.#given.filter((url) => !this.#isInUse(url)));
    } else if (listed.length > 0) {
      for (const url of this.#nodes.urls.filter((url2) => this.#members.has(url2) && !isListed(url2))) {
        if (this.#nodes.remove(url) && !this.#given.includes(url)) {
          this.#members.delete(url);
        }
      }
    }
    if (isChanged) {
      this.onChange?.();
    }
  }
  async #currentList() {
    for (const url of /* @__PURE__ */ new Set([this.#nodes.preferred, ...this.#nodes.urls])) {
      const list = this.#isResting ? void 0 : await this.listAt(url);
      if (list?.current && this.#isOurs(list)) {
        return list;
      }
    }
    return void 0;
  }
  /** Adds each node that answers as a member of the cluster. Returns whether all did. */
  async #addReachable(urls) {
    const add = async (url) => {
      const list = this.#isResting ? void 0 : await this.listAt(url);
      const isMember = list !== void 0 && this.#isOurs(list);
      if (isMember) {
        this.#nodes.add(url);
        this.#members.add(url);
      }
      return isMember;
    };
    return (await Promise.all(urls.map(add))).every(Boolean);
  }
  /** Once the cluster is known, no other cluster's list counts. */
  #isOurs({ cluster_id }) {
    return cluster_id === (this.list?.cluster_id ?? cluster_id);
  }
  #isInUse(url) {
    return this.#nodes.urls.some((other) => isSameUrl(url, other));
  }
  /** A client that was given only https never sends its token unencrypted. */
  #mayUse(url) {
    return (url.startsWith("https:") || this.#given.some((given) => given.startsWith("http:"))) && this.#accepts(url);
  }
};
function weakly(value) {
  return typeof WeakRef === "function" ? new WeakRef(value) : { deref: () => value };
}

// ../sdk/typescript/src/client/quorate.ts
var TEST_MAIL_MS = 14e4;
var WITHOUT_KEY = [
  "/v1/files/{file}/link",
  "/v1/me/confirmation",
  "/v1/me/hand-over",
  "/v1/me/password",
  "/v1/presence",
  "/v1/push/apps/{app}/test",
  "/v1/receipts",
  "/v1/rooms/{room}/messages/{seq}/append",
  "/v1/rooms/{room}/receipts",
  "/v1/rooms/{room}/signals",
  "/v1/rooms/{room}/threads/{seq}/follow",
  "/v1/rooms/{room}/threads/{seq}/read",
  "/v1/rooms/{room}/typing",
  "/v1/sessions",
  "/v1/sessions/current"
];
var NEVER_REPEATED = [
  "/v1/invite-links",
  "/v1/me/passkeys/finish",
  "/v1/me/recovery-codes",
  "/v1/me/totp",
  "/v1/rooms/{room}/incoming",
  "/v1/users/{user}/keys",
  // This creates no secret, but a second attempt could remove a later user of that name.
  "/v1/users/{user}/removal"
];
var WITH_CLEAR_TEXT = [
  "PUT /v1/me/scheduled/{name}",
  "POST /v1/rooms/{room}/messages",
  "POST /v1/rooms/{room}/messages/batch",
  "PATCH /v1/rooms/{room}/messages/{seq}"
];
var AT_READ_NODE = [
  // Nodes never redirect these to the leader. A snapshot is taken by the node that receives the request.
  "POST /v1/cluster/nodes/{id}/refill",
  "POST /v1/cluster/skip",
  "POST /v1/cluster/snapshot",
  // A link names the node for reads, so its request must notice if that node is dead.
  "POST /v1/files/{file}/link",
  // Appended text stays at the node that receives it, so a change of leader must not move the appends.
  "POST /v1/rooms/{room}/messages/{seq}/append",
  // These write no log entry.
  "POST /v1/invite-links/preview",
  "POST /v1/invite-links/recipients",
  "POST /v1/mail/test",
  "POST /v1/me/confirmation/begin",
  "POST /v1/me/hand-over",
  "POST /v1/me/passkeys/begin",
  "POST /v1/me/totp/begin",
  "PUT /v1/presence",
  "POST /v1/push/apps/{app}/test",
  "POST /v1/rooms/{room}/signals",
  "PUT /v1/rooms/{room}/typing",
  "POST /v1/sessions/passkey/begin"
];
var Quorate = class extends Store {
  access = new AccessApi(this);
  admin = new Admin(this);
  files = new Files(this);
  notifications = new Notifications(this);
  mentions = new MentionApi(this);
  mail = new MailApi(this);
  team = new TeamApi(this, () => this.#json("get", "/v1/team", {}));
  security = new Security(this);
  /** @internal */
  sessions;
  /** @internal */
  following;
  #timeouts;
  #ifUnencrypted;
  #nodes;
  #transport;
  #sessionRequests;
  /** The position of this client's newest write. */
  #lastWritePosition = "";
  constructor(options = {}) {
    super();
    const page = globalThis;
    const { nodes = page.location ? [page.location.origin] : [], random = Math.random } = options;
    this.#ifUnencrypted = options.ifUnencrypted ?? false;
    this.#timeouts = { deadlineMs: options.deadlineMs ?? 3e4, attemptMs: options.attemptMs ?? 5e3 };
    this.#nodes = new Nodes(nodes, random(), page.location?.origin);
    const { followCluster = true } = options;
    const accepts = followCluster === true ? () => true : followCluster;
    this.following = accepts ? new Following(this.#nodes, accepts) : void 0;
    this.#transport = new Transport(this.#nodes, random, this.following);
    const requests = new SessionRequests((...request) => this.#json(...request));
    this.sessions = new Sessions(options, requests, () => {
      this.notify();
    });
    this.#sessionRequests = requests;
  }
  /** The current session, or `undefined` if there is none. */
  get session() {
    return this.sessions.session;
  }
  get isSignedIn() {
    return this.sessions.token !== void 0;
  }
  /** The URL of the node that responded last. */
  get node() {
    return this.#nodes.respondedLast;
  }
  /** @internal The URL of the node for reads, feeds and links. */
  get readNode() {
    return this.#nodes.preferred;
  }
  /** Resumes the session in `storage`, or signs in with `getJwt`. Returns false if the user has to sign in. */
  async resume() {
    await this.sessions.resume();
    return this.isSignedIn;
  }
  /** Returns the cluster's issuers for OpenID Connect, and whether it has passkeys and sign-up. */
  async signInMethods() {
    return await this.#json("get", "/v1/sign-in", {});
  }
  /**
   * Starts a new session. A previous session stays valid, but this client stops using it. If the error's `cause` is
   * `second_factor`, call it again with `code` or `passkey`.
   */
  signIn(credentials) {
    return this.sessions.signIn(() => this.#sessionRequests.signIn(credentials));
  }
  /** Creates an account and signs in. The nodes must run with `--sign-up open`. */
  signUp(user) {
    return this.sessions.signIn(async () => {
      await this.#json("post", "/v1/users", { body: user });
      return this.#sessionRequests.signIn({ user: user.user, password: user.password });
    });
  }
  /** Ends the session on all nodes. The client drops the session even if no node can be reached. */
  signOut() {
    return this.sessions.signOut();
  }
  get(path, ...input) {
    return this.#call("get", path, input);
  }
  post(path, ...input) {
    return this.#call("post", path, input);
  }
  put(path, ...input) {
    return this.#call("put", path, input);
  }
  patch(path, ...input) {
    return this.#call("patch", path, input);
  }
  delete(path, ...input) {
    return this.#call("delete", path, input);
  }
  /** Finds messages in the user's rooms by words and "phrases". */
  search(words, options = {}) {
    return search(this, words, options);
  }
  /**
   * Sends a message that grows by each token, and resolves with it when it has ended. A reader's stop, the `signal`, a
   * redaction and the limit of 64 KiB end it early. If `tokens` throws, the message stays unfinished,
   * and the error is rethrown. If a message with this `client_id` is finished already, no token is read.
   */
  stream(room, tokens, options = {}) {
    return streamMessage(userApi(this), room, tokens, options);
  }
  /**
   * Streams a zip of all that is stored about a user, for that user and for admins. The stream fails if the zip is
   * incomplete.
   */
  exportUser(user, options = {}) {
    return exportUser(this, user, options);
  }
  /** @internal Uploads or downloads a file. A node may be silent for `moreMs` longer than in other calls. */
  transfer(method, path, input, transfer, moreMs) {
    const request = { ...this.#request(method, path, input), transfer };
    const timeouts = { deadlineMs: this.#timeouts.deadlineMs + moreMs, attemptMs: this.#timeouts.attemptMs + moreMs };
    const terms = { isRead: method === "get", deadlineMs: timeouts.deadlineMs, signal: input.signal };
    return this.sessions.call(
      terms,
      (token, until) => this.#transport.blob(withToken(request, token, until), timeouts, input.signal)
    );
  }
  /** @internal Opens a streaming response. */
  openStream(path, signal, options = {}) {
    const { canResume = true, scope } = options;
    const request = this.#request("get", path, {});
    return this.sessions.call(
      { isRead: false, deadlineMs: this.#timeouts.deadlineMs, signal, scope },
      (token, until) => this.#transport.open(withToken(request, token, until), this.#timeouts, signal, canResume)
    );
  }
  /** @internal Registers a connection to `readNode`, which is closed if that node leads and is replaced. */
  trackStream(close) {
    return this.#transport.track(close);
  }
  /** @internal */
  get canStream() {
    return this.#transport.canStream;
  }
  /** @internal */
  get stalls() {
    return this.#transport.stalls;
  }
  async #call(method, path, [input = {}]) {
    const request = { ...this.#request(method, path, input), check: input.scope?.check };
    const usualWaitMs = path === "/v1/mail/test" ? TEST_MAIL_MS : 0;
    const { wait_ms: waitMs = usualWaitMs } = input.body ?? input.query ?? {};
    const { deadlineMs = this.#timeouts.deadlineMs + waitMs, attemptMaxMs } = input;
    const timeouts = { ...this.#timeouts, waitMs, deadlineMs, attemptMaxMs };
    const terms = { isRead: method === "get", deadlineMs, signal: input.signal, scope: input.scope };
    const send = (token, until) => this.#send(withToken(request, token, until), timeouts, input);
    return await this.sessions.call(terms, send);
  }
  /** Sends a request with exactly this token. */
  async #json(method, path, input, token, until) {
    const timeouts = { ...this.#timeouts, deadlineMs: input.deadlineMs ?? this.#timeouts.deadlineMs };
    return this.#send(withToken(this.#request(method, path, input), token, until), timeouts, input);
  }
  async #send(request, timeouts, options) {
    const { headers, text } = await this.#transport.call(request, timeouts, options.signal);
    options.onHeaders?.(headers);
    if (request.method !== "GET") {
      this.#lastWritePosition = laterPosition(this.#lastWritePosition, headers.get("x-quorate-position") ?? "");
    }
    return text === "" ? void 0 : JSON.parse(text);
  }
  #request(method, template, input) {
    const { path, query, body } = input;
    const headers = {};
    const isOnce = (method === "post" || method === "put") && NEVER_REPEATED.includes(template);
    if (body !== void 0) {
      headers["content-type"] = "application/json";
    }
    if (method === "get") {
      if (query?.level === "local" && this.#lastWritePosition !== "") {
        headers["x-quorate-min-position"] = this.#lastWritePosition;
      }
    } else if (!isOnce && !input.withoutKey && !WITHOUT_KEY.includes(template) && !has(body, "client_id")) {
      headers["idempotency-key"] = randomId();
    }
    if (this.#ifUnencrypted && WITH_CLEAR_TEXT.includes(`${method.toUpperCase()} ${template}`)) {
      headers["if-unencrypted"] = "true";
    }
    for (const [name, value] of Object.entries(input.headers ?? {})) {
      headers[name.toLowerCase()] = value;
    }
    return {
      method: method.toUpperCase(),
      path: pathOf(template, path, query),
      headers,
      isOnce,
      isLogWrite: method !== "get" && !AT_READ_NODE.includes(`${method.toUpperCase()} ${template}`),
      sendsTo: method === "post" && isPlainSend(template, input) ? String(path?.room) : void 0,
      body: body === void 0 ? void 0 : JSON.stringify(body)
    };
  }
};
function isPlainSend(template, { body, headers, query }) {
  return template === "/v1/rooms/{room}/messages" && has(body, "client_id") && !headers && !query;
}
function withToken(request, token, until) {
  const headers = token === void 0 ? request.headers : { ...request.headers, authorization: `Bearer ${token}` };
  return { ...request, headers, until };
}

// ../sdk/typescript/src/chat/chat.ts
var Chat = class extends Store {
  /** The underlying client, for all other calls of docs/API.md. */
  quorate;
  #connection;
  constructor(options = {}) {
    super();
    this.quorate = new Quorate(options);
    this.#connection = new Connection(this, this.quorate, options);
  }
  get #view() {
    return this.#connection.view;
  }
  get status() {
    return this.#connection.status;
  }
  /**
   * The error that closed the chat because the user is suspended. The session stays, so `resume()` succeeds once the
   * suspension has ended.
   */
  get suspension() {
    return this.#connection.suspension;
  }
  /**
   * Why the app's `token` or `getJwt` gave the chat no session. While the status is `connecting`, the chat tries again
   * by itself. Otherwise `resume()` does.
   */
  get signInError() {
    return this.#connection.signInError;
  }
  /** The signed-in user. */
  get me() {
    return this.#view.me.id < 0 ? void 0 : this.#view.me;
  }
  /** The user's rooms, most recently active first. Returns a new array whenever any of them has changed. */
  get rooms() {
    return this.#view.rooms.list;
  }
  get unread() {
    return this.#view.rooms.unread;
  }
  /** The unread replies in the threads that the user follows, without muted rooms. */
  get threadUnread() {
    return this.rooms.reduce((sum, room) => sum + (room.summary.muted ? 0 : room.threadUnread), 0);
  }
  /** The unread mentions in the threads of all rooms. */
  get threadMentions() {
    return this.rooms.reduce((sum, room) => sum + room.threadMentions, 0);
  }
  /** What needs the user's attention, for lists of rooms, badges and "mark all as read". */
  get attention() {
    return this.#view.attention;
  }
  /** The sections that the user has made in their list of rooms. */
  get sections() {
    return this.#view.sections;
  }
  /** Rooms that the user may `join()` or `decline()`. */
  get invitations() {
    return this.#view.invitations.all;
  }
  get files() {
    return this.quorate.files;
  }
  get notifications() {
    return this.quorate.notifications;
  }
  /** Finds messages in the user's rooms by words and "phrases". */
  search(words, options) {
    return this.quorate.search(words, options);
  }
  /**
   * Follows the user's rooms that have an attribute, such as `status:open`, also those that are not in memory. Rooms
   * enter and leave the list as their attributes change. Close the filter when you no longer show it.
   */
  filterRooms(attribute) {
    return this.#connection.filterRooms(attribute);
  }
  /** Returns the room if it is in memory. */
  room(name) {
    return this.#view.rooms.get(name);
  }
  /**
   * Returns the profile for a message's `sender_id` or a current user name. The first call starts loading it and
   * returns `undefined`. Subscribers are notified when the profile arrives or changes.
   */
  person(idOrName) {
    return this.#view.people.get(idOrName);
  }
  /** Like `person()`, for a name in a mention or another stored text. It also finds a user who has been renamed since. */
  personByAnyName(name) {
    return this.#view.people.getByAnyName(name);
  }
  /** The profiles that `person()` has loaded. It is the same array until one changes. */
  get knownPeople() {
    return this.#view.people.all;
  }
  /** Returns the presence of a user that was passed to `watchPresence()`. */
  presence(user) {
    return this.#connection.presences.get(user);
  }
  /** Resumes the session in `storage`, or signs in with `getJwt`. Returns false if the user has to sign in. */
  resume() {
    return this.#connection.resume();
  }
  /** Signs in, and resolves when the rooms are loaded. */
  async signIn(credentials) {
    await this.#connection.start(() => this.quorate.signIn(credentials));
  }
  /** Creates an account and signs in. The nodes must run with `--sign-up open`. */
  async signUp(user) {
    await this.#connection.start(() => this.quorate.signUp(user));
  }
  signOut() {
    return this.#connection.signOut();
  }
  /** Reads `me.role` again. Call it after an admin has added or shown a second factor, which no event reports. */
  reloadRole() {
    return this.#view.reloadRole();
  }
  /** Closes the connection and ends all timers, but stays signed in. Call `resume()` to reconnect. */
  close() {
    this.#connection.close();
    this.quorate.following?.rest();
  }
  /** Returns a room that the user is a member of, and loads it if it is not in memory. */
  open(name) {
    return this.#view.rooms.find(name);
  }
  /** Joins a room that is open to the user. With `create`, creates a public room if it does not exist. */
  async join(name, { create = false } = {}) {
    const { api, me } = this.#view;
    const member = { path: { room: name, user: me.user } };
    try {
      await api.put("/v1/rooms/{room}/members/{user}", member);
    } catch (error) {
      if (!create || !hasCode(error, "not_found")) {
        throw error;
      }
      try {
        await api.post("/v1/rooms", { body: { room: name, kind: "public" } });
      } catch (refusal) {
        if (!hasCode(refusal, "already_exists")) {
          throw refusal;
        }
        await api.put("/v1/rooms/{room}/members/{user}", member);
      }
    }
    return this.#openAs(api, name);
  }
  async create(room) {
    const { api } = this.#view;
    await api.post("/v1/rooms", { body: room });
    return this.#openAs(api, room.room);
  }
  /** Returns the room for direct messages with this user, and creates it if necessary. */
  async direct(user) {
    const { api } = this.#view;
    const { room } = await api.put("/v1/direct/{user}", { path: { user } });
    return this.#openAs(api, room);
  }
  /** Returns the direct chat with up to 8 other users, and creates it if necessary. Their order does not matter. */
  async directWith(users) {
    const { api } = this.#view;
    return this.#openAs(api, (await api.put("/v1/direct", { body: { users: [...users] } })).room);
  }
  /** Returns the room for the user's own notes, and creates it if necessary. */
  async notes() {
    const { api } = this.#view;
    return this.#openAs(api, (await api.put("/v1/me/notes")).room);
  }
  /**
   * Has the cluster send a message once, at `at` or else now. Returns the message's name, which is `client_id` if you
   * give one. A later call with that `client_id` replaces the message, or fails with `conflict` if it was sent.
   */
  async schedule(room, draft, at) {
    const { client_id: name = randomId(), text = "", files, ...rest } = draft;
    const body = { room, send_at: at?.toISOString(), message: { ...rest, text, files: files && fileIds(files) } };
    await this.#view.api.put("/v1/me/scheduled/{name}", { path: { name }, body });
    return name;
  }
  /** Returns the messages that wait or have a `failure`. A `data` event for `scheduled-messages` reports changes. */
  async scheduled() {
    return (await this.#view.api.get("/v1/me/scheduled")).scheduled;
  }
  /** Fails with `not_found` if the message was already sent. */
  async cancelScheduled(name) {
    await this.#view.api.delete("/v1/me/scheduled/{name}", { path: { name } });
  }
  /** Forwards a message to a room, and returns the forward's place. For a person, get the room from `direct`. */
  forward({ room, seq }, to, { text = "", files, ...rest } = {}) {
    const body = { original: { room, seq }, comment: { ...rest, text, files: files && fileIds(files) } };
    return this.#view.api.post("/v1/rooms/{room}/forwards", { path: { room: to }, body });
  }
  /**
   * Returns what a message with `forward` set shows. Afterwards `files` can get its files. Do not store the
   * answer, because it ends with the original.
   */
  async forwarded({ room, seq }) {
    const path = { room, seq };
    const shown = await this.#view.api.get("/v1/rooms/{room}/messages/{seq}/forwarded", { path });
    for (const { id } of shown.messages.flatMap(({ files = [] }) => files)) {
      this.files.reachThrough(id, path);
    }
    return shown;
  }
  /** Sets a reminder with a text, of a message, or both. Returns its name. A reminder of the same name is replaced. */
  async remind(at, what) {
    const { text, about, name = randomId() } = what;
    const body = { remind_at: at.toISOString(), text, about: about && { room: about.room, seq: about.seq } };
    await this.#view.api.put("/v1/me/reminders/{name}", { path: { name }, body });
    return name;
  }
  /** Returns the reminders that have not arrived. They are also among the `scheduled` messages. */
  async reminders() {
    return (await this.#view.api.get("/v1/me/reminders")).reminders;
  }
  /** Fails with `not_found` if the reminder has already arrived. */
  cancelReminder(name) {
    return this.cancelScheduled(name);
  }
  /** The first call starts loading the favourites. Subscribers are notified when they arrive or change. */
  isFavourite(room) {
    return this.#view.favourites.value.has(room.summary.id);
  }
  /** Adds a room to the favourites on all of the user's devices, or removes it with `false`. */
  setFavourite(room, isFavourite = true) {
    return this.#view.favourites.set(room.summary.id, isFavourite);
  }
  /** Stores a status in the user's profile, or removes it. `userStatusOf` reads it. */
  async setUserStatus(status) {
    const { api, me } = this.#view;
    const attributes = { status_text: status?.text ?? null, status_until: status?.until?.toISOString() ?? null };
    await api.patch("/v1/users/{user}", { path: { user: me.user }, body: { attributes } });
  }
  /** Declines an invitation. */
  async decline(room) {
    const { api, me } = this.#view;
    const path = { room, user: me.user };
    await api.delete("/v1/rooms/{room}/invitations/{user}", { path });
  }
  /** Sets the users whose presence the feed reports, at most 500. */
  watchPresence(users) {
    this.#connection.watchPresence(users);
  }
  /**
   * Calls the listener for each event with this name, after the event has been applied. Returns a function that removes
   * the listener.
   */
  on(event, listener) {
    return this.#connection.listeners.add(event, listener);
  }
  /** Opens the room that an earlier request has joined, unless the user has changed since. */
  #openAs({ owner }, name) {
    return owner === this.#view.api.owner ? this.#view.rooms.findNewest(name) : Promise.reject(userChanged());
  }
};

// ../sdk/typescript/src/index.ts
init_error();

// ../sdk/typescript/src/client/oidc.ts
init_random();
var STORAGE_KEY = "quorate.sign-in";
var TICKET_PREFIX = "#quorate_ticket=";
async function leaveForIssuer(issuer, returnTo = location.href, { forMatrixApp = false } = {}) {
  const [url, back] = [new URL(issuer.url), new URL(returnTo, location.href)];
  const pending = { hash: back.hash };
  back.hash = forMatrixApp ? "matrix_app" : "";
  url.search = `return_to=${encodeURIComponent(back.href)}`;
  if (isSecureContext) {
    pending.verifier = randomId() + randomId();
    const hash = await crypto.subtle.digest("SHA-256", new TextEncoder().encode(pending.verifier));
    url.search += `&challenge=${toBase64Url(hash)}`;
  }
  sessionStorage.setItem(STORAGE_KEY, JSON.stringify(pending));
  location.assign(url);
}
function takeTicket() {
  if (!location.hash.startsWith(TICKET_PREFIX)) {
    return void 0;
  }
  const ticket = location.hash.slice(TICKET_PREFIX.length);
  const pending = JSON.parse(sessionStorage.getItem(STORAGE_KEY) ?? "null");
  sessionStorage.removeItem(STORAGE_KEY);
  location.replace(`${location.href.slice(0, -location.hash.length)}#${pending?.hash.slice(1) ?? ""}`);
  return pending ? { ticket, verifier: pending.verifier } : void 0;
}

// ../sdk/typescript/src/bus/breaker.ts
init_error();
var CircuitOpenError = class extends Error {
  name = "CircuitOpenError";
  retryAfterMs;
  /** @internal */
  constructor(retryAfterMs, cause) {
    super(`the circuit is open for ${retryAfterMs} ms more`, { cause });
    this.retryAfterMs = retryAfterMs;
  }
};
var CircuitBreaker = class {
  #options;
  #failures = 0;
  #cause;
  /** When the next trial call is allowed. `undefined` if the circuit is closed. */
  #openUntil;
  /** Incremented when the circuit opens or closes, so that the results of calls started earlier are ignored. */
  #period = 0;
  constructor(options = {}) {
    const {
      failuresMax = 5,
      openMs = 5e3,
      isFailure = (error) => !isRefusal(error),
      now = () => performance.now()
    } = options;
    if (!(failuresMax >= 1 && openMs >= 0)) {
      throw new RangeError("failuresMax is at least 1, and openMs at least 0");
    }
    this.#options = { failuresMax, openMs, isFailure, now };
  }
  /** The state of the circuit. `half-open` means that the next call is a trial. */
  get state() {
    if (this.#openUntil === void 0) {
      return "closed";
    }
    return this.#options.now() < this.#openUntil ? "open" : "half-open";
  }
  /** Makes the call, or throws `CircuitOpenError`. */
  async run(call) {
    const { now, openMs, isFailure } = this.#options;
    if (this.#openUntil !== void 0) {
      const leftMs = this.#openUntil - now();
      if (leftMs > 0) {
        throw new CircuitOpenError(Math.ceil(leftMs), this.#cause);
      }
      this.#openUntil = now() + openMs;
    }
    const period = this.#period;
    try {
      const result = await call();
      this.#succeeded(period);
      return result;
    } catch (error) {
      if (!(error instanceof Error && error.name === "AbortError")) {
        if (isFailure(error)) {
          this.#failed(period, error);
        } else {
          this.#succeeded(period);
        }
      }
      throw error;
    }
  }
  #succeeded(period) {
    if (period === this.#period) {
      this.#period += this.#openUntil === void 0 ? 0 : 1;
      this.#openUntil = void 0;
      this.#failures = 0;
    }
  }
  #failed(period, error) {
    const { failuresMax, now, openMs } = this.#options;
    if (period === this.#period && (this.#failures += 1) >= failuresMax) {
      this.#period += 1;
      this.#openUntil = now() + openMs;
      this.#cause = error;
    }
  }
};

// ../sdk/typescript/src/bus/retry.ts
init_error();
init_time();
var POLL_MS = 1e4;
function isRetryable(error) {
  return error instanceof QuorateError && error.retryable;
}
async function withRetries(call, signal, onError) {
  for (let failures = 0; ; failures += 1) {
    try {
      return await call();
    } catch (error) {
      if (signal?.aborted) {
        return void 0;
      }
      if (!isRetryable(error)) {
        throw error;
      }
      onError?.(error);
    }
    await sleepUnlessAborted(backoffMs(failures, Math.random()), signal);
  }
}
async function sleepUnlessAborted(ms, signal) {
  await sleep(Math.max(ms, 0), signal).catch(() => void 0);
}
function logError(error) {
  console.error(error);
}

// ../sdk/typescript/src/bus/changes.ts
async function* changes(quorate, options) {
  const { room, events, signal } = options;
  let { position = "now" } = options;
  for (; ; ) {
    const query = { position, room, events: events?.join(","), wait_ms: position === "now" ? 0 : POLL_MS };
    const page = await withRetries(() => quorate.get("/v1/changes", { query, signal }), signal);
    if (!page) {
      return;
    }
    for (const change of page.changes) {
      if (signal?.aborted) {
        return;
      }
      if (!quorate.isCurrent()) {
        throw userChanged();
      }
      yield change;
    }
    position = page.position;
  }
}

// ../sdk/typescript/src/bus/webhook.ts
var SIGNATURES_MAX = 8;
var WebhookError = class extends Error {
  name = "WebhookError";
};
async function verifyWebhook(secret, headers, body, options = {}) {
  return await verifySigned(secret, headers, body, options);
}
async function verifyNotification(secret, headers, body, options = {}) {
  return await verifySigned(secret, headers, body, options);
}
async function verifySigned(secret, headers, body, { toleranceMs = 3e5 }) {
  const secretBytes = fromBase64(secret.replace(/^whsec_/, ""));
  if (!secretBytes?.length) {
    throw new TypeError("secret: expected whsec_ and base64, as the hook or check gave it");
  }
  const id = header(headers, "webhook-id");
  const timestamp = header(headers, "webhook-timestamp");
  if (!/^\d+$/.test(timestamp) || !(Math.abs(Date.now() - Number(timestamp) * 1e3) <= toleranceMs)) {
    throw new WebhookError("webhook-timestamp is invalid or too far from the current time");
  }
  const content = bytesOf(body);
  const signed = await new Blob([`${id}.${timestamp}.`, content]).arrayBuffer();
  const key = await crypto.subtle.importKey("raw", secretBytes, { name: "HMAC", hash: "SHA-256" }, false, ["verify"]);
  const signatures = header(headers, "webhook-signature").split(" ").filter((one) => one.startsWith("v1,"));
  for (const text of signatures.slice(0, SIGNATURES_MAX)) {
    const signature = fromBase64(text.slice("v1,".length));
    if (signature && await crypto.subtle.verify("HMAC", key, signature, signed)) {
      return { ...JSON.parse(new TextDecoder().decode(content)), id };
    }
  }
  throw new WebhookError("webhook-signature does not match");
}
function header(headers, name) {
  const value = typeof headers.get === "function" ? headers.get(name) : Object.entries(headers).find(([key]) => key.toLowerCase() === name)?.[1];
  if (typeof value !== "string" || value === "") {
    throw new WebhookError(`the header ${name} is missing`);
  }
  return value;
}
function bytesOf(body) {
  if (typeof body === "string") {
    return new TextEncoder().encode(body);
  }
  if (body instanceof Uint8Array || body instanceof ArrayBuffer) {
    return new Uint8Array(body.slice(0));
  }
  throw new TypeError("body: expected the text or bytes of the request, not parsed JSON");
}
function fromBase64(text) {
  try {
    return Uint8Array.from(atob(text), (character) => character.charCodeAt(0));
  } catch {
    return void 0;
  }
}

// ../sdk/typescript/src/bus/check.ts
var Check = class {
  #quorate;
  #path;
  /** @internal */
  constructor(quorate, check) {
    this.#quorate = quorate;
    this.#path = { check };
  }
  /** Creates the check, or replaces its settings. Only this response contains the `secret`. */
  async set(settings, options = {}) {
    const check = await this.#quorate.put("/v1/checks/{check}", { ...options, path: this.#path, body: settings });
    return check;
  }
  async delete(options = {}) {
    await this.#quorate.delete("/v1/checks/{check}", { ...options, path: this.#path });
  }
};
async function verifyCheck(secret, headers, body, options = {}) {
  return await verifySigned(secret, headers, body, options);
}

// ../sdk/typescript/src/bus/elections.ts
init_path();
init_random();

// ../sdk/typescript/src/bus/guard.ts
init_error();

// ../sdk/typescript/src/bus/heartbeat.ts
var TTL_MS = 1e4;
var HEARTBEAT_MS_MAX = 1e4;
var PAUSE_MIN_MS3 = 10;
function heartbeatOptions(ttlMs) {
  const deadlineMs = Math.min(Math.ceil(ttlMs / 2), HEARTBEAT_MS_MAX);
  return { deadlineMs, attemptMaxMs: deadlineMs / 2, withoutKey: true };
}
var Heartbeat = class {
  #stopping = new AbortController();
  #ended;
  /** Aborted to cut short the pause before the next heartbeat. */
  #pause = new AbortController();
  /** `sentAt` is the `performance.now()` time at which the last heartbeat was sent. */
  constructor(ttlMs, sentAt, beat, failed) {
    const { signal } = this.#stopping;
    const run = async () => {
      for (let nextAt = sentAt + ttlMs / 3; ; ) {
        await sleepUnlessAborted(nextAt - performance.now(), this.#pause.signal);
        if (signal.aborted) {
          return;
        }
        this.#pause = new AbortController();
        const began = performance.now();
        nextAt = began + ttlMs / 3;
        try {
          await beat(heartbeatOptions(ttlMs));
        } catch (error) {
          failed(error);
          nextAt = isRetryable(error) ? began + PAUSE_MIN_MS3 : nextAt;
        }
      }
    };
    this.#ended = run();
  }
  /** Sends the next heartbeat immediately. */
  sendNow() {
    this.#pause.abort();
  }
  /**
   * Stops the heartbeats, and resolves when none is in flight. Wait for it before removing what the heartbeats keep
   * alive, because a heartbeat that arrived after the removal would undo it.
   */
  stop() {
    this.#stopping.abort();
    this.sendNow();
    return this.#ended;
  }
};

// ../sdk/typescript/src/bus/guard.ts
init_abort();
var MARGIN = 0.1;
function ifLock(name, token) {
  return { "if-lock": `${encodeURIComponent(name)};token=${token}` };
}
function lockLost(detail) {
  return new QuorateError({ code: "lock_lost", status: 412, detail, retryable: false });
}
var Guard = class {
  /** The fencing token: each later grant has a larger one. */
  token;
  /** The `If-Lock` header. A write that carries it is refused once the grant has ended. */
  headers;
  /** Aborts with `lock_lost` shortly before the grant could expire, when a renewal is refused, and on release. */
  signal;
  #grant;
  #ended = new AbortController();
  #heartbeat;
  #validUntil = 0;
  #timer;
  #released;
  /** @internal */
  constructor(grant) {
    this.#grant = grant;
    this.token = grant.token;
    this.headers = ifLock(grant.name, grant.token);
    this.signal = this.#ended.signal;
    this.#extend(grant.sentAt + grant.ttlMs);
    const renew = async (options) => {
      const sentAt = performance.now();
      if (this.isHeld) {
        this.#extend(sentAt + await grant.renew(options));
      }
    };
    this.#heartbeat = new Heartbeat(grant.ttlMs, grant.sentAt, renew, (error) => {
      if (!isRetryable(error)) {
        this.#end(
          hasCode(error, "lock_lost") ? error : lockLost(`"${grant.name}" cannot be renewed: ${String(error)}`)
        );
      }
    });
  }
  /** Whether the grant is still held. It reads the clock, so it is correct even if blocking code delayed the timers. */
  get isHeld() {
    if (performance.now() >= this.#validUntil) {
      this.#expire();
    }
    return !this.signal.aborted;
  }
  /**
   * Releases the grant, and succeeds even if it was already lost. Throws if no node responds; the grant then expires
   * after its ttl.
   */
  release(options = {}) {
    this.#released ??= this.#release(options);
    return this.#released;
  }
  /** @internal Renews immediately, to find out whether the grant has ended. */
  check() {
    this.#heartbeat.sendNow();
  }
  async #release(options) {
    this.#end(lockLost(`"${this.#grant.name}" was released`));
    await this.#heartbeat.stop();
    try {
      await this.#grant.release(options);
    } catch (error) {
      if (!hasCode(error, "lock_lost") && !hasCode(error, "not_found") && !isUserChange(error)) {
        throw error;
      }
    }
  }
  #extend(until) {
    if (!this.signal.aborted) {
      this.#validUntil = until - this.#grant.ttlMs * MARGIN;
      clearTimeout(this.#timer);
      this.#timer = setTimeout(
        () => {
          this.#expire();
        },
        Math.max(this.#validUntil - performance.now(), 0)
      );
    }
  }
  #expire() {
    this.#end(lockLost(`"${this.#grant.name}" was not renewed in time, and may be lost`));
  }
  #end(reason) {
    clearTimeout(this.#timer);
    void this.#heartbeat.stop();
    abortWith(this.#ended, reason);
  }
};

// ../sdk/typescript/src/bus/state-stream.ts
var SILENT_MS_MAX2 = 2e4;
async function* streamStates(quorate, path, event, signal = new AbortController().signal) {
  for (let failures = 0; ; failures += 1) {
    const stream = await withRetries(() => quorate.openStream(path, signal), signal);
    if (!stream) {
      return;
    }
    try {
      const frames = new SseDecoder();
      for (let text = await read(stream); text !== void 0; text = await read(stream)) {
        const newest = frames.push(text).findLast((frame) => frame.event === event);
        if (newest) {
          failures = 0;
          yield JSON.parse(newest.data);
        }
      }
    } finally {
      stream.close();
    }
    if (signal.aborted) {
      return;
    }
    if (!quorate.isCurrent()) {
      throw userChanged();
    }
    stream.lost();
    await sleepUnlessAborted(backoffMs(failures + 5, Math.random()), signal);
  }
}
async function read(stream) {
  const timer = setTimeout(() => {
    stream.close();
  }, SILENT_MS_MAX2);
  const text = await stream.readText();
  clearTimeout(timer);
  return text;
}

// ../sdk/typescript/src/bus/elections.ts
init_abort();
var CANDIDATE = "/v1/elections/{election}/candidates/{id}";
async function campaign(quorate, election, options) {
  const { id = randomId(), ttlMs = TTL_MS, data, signal } = options;
  const path = { election, id };
  const putCandidate = (call) => quorate.put(CANDIDATE, { ...call, path, body: { ttl_ms: ttlMs, data } });
  const withdraw = (call) => quorate.delete(CANDIDATE, { ...call, path });
  throwIfAborted(signal);
  let pause = new AbortController();
  const wake = () => {
    pause.abort();
  };
  const watching = new AbortController();
  let guard;
  const watch = async () => {
    for await (const { leader } of watchElection(quorate, election, watching.signal)) {
      if (guard && leader?.token !== guard.token) {
        guard.check();
      } else if (leader?.id === id) {
        wake();
      }
    }
  };
  let watched;
  signal?.addEventListener("abort", wake);
  try {
    for (; ; ) {
      pause = new AbortController();
      let sentAt = 0;
      const state = await withRetries(() => {
        sentAt = performance.now();
        return putCandidate(heartbeatOptions(ttlMs));
      }, signal);
      throwIfAborted(signal);
      watched ??= watch().catch(() => void 0);
      if (state?.leader?.id === id) {
        const { token } = state.leader;
        const headers = ifLock(election, token);
        const renew = async (call) => {
          if ((await putCandidate({ ...call, headers })).leader?.token !== token) {
            throw lockLost(`"${election}" has another leader`);
          }
          return ttlMs;
        };
        const release = (call) => withdraw({ ...call, headers });
        guard = new Guard({ name: election, token, ttlMs, sentAt, renew, release });
        guard.signal.addEventListener("abort", () => {
          watching.abort();
        });
        return guard;
      }
      await sleepUnlessAborted(sentAt + ttlMs / 3 - performance.now(), pause.signal);
      throwIfAborted(signal);
    }
  } catch (error) {
    watching.abort();
    if (signal?.aborted) {
      await withdraw(heartbeatOptions(ttlMs)).catch(() => void 0);
    }
    throw error;
  } finally {
    signal?.removeEventListener("abort", wake);
  }
}
function watchElection(quorate, election, signal) {
  return streamStates(quorate, pathOf("/v1/elections/{election}/stream", { election }), "election", signal);
}

// ../sdk/typescript/src/bus/consumer.ts
init_error();
init_random();

// ../sdk/typescript/src/bus/deadline.ts
init_abort();
var HEADER_MS_MAX = 6e4;
var TIMER_MS_MAX = 2147483647;
var Deadline = class _Deadline {
  #endsAt;
  #expiry;
  #timer;
  constructor(ms) {
    if (!(ms >= 0 && ms <= TIMER_MS_MAX)) {
      throw new RangeError(`a deadline is 0 to ${TIMER_MS_MAX} ms away, not ${ms}`);
    }
    this.#endsAt = performance.now() + ms;
  }
  /** Creates the deadline for an incoming request from its `Request-Timeout-Ms` header, capped at `maxMs`. */
  static from(header2, maxMs) {
    return new _Deadline(typeof header2 === "string" && /^\d+$/.test(header2) ? Math.min(Number(header2), maxMs) : maxMs);
  }
  get leftMs() {
    return Math.max(Math.floor(this.#endsAt - performance.now()), 0);
  }
  /** Options for calls of this client. A call that times out reports whether it may have been applied. */
  get options() {
    return { deadlineMs: this.leftMs };
  }
  /** A signal for `fetch` and other APIs. It aborts with a `TimeoutError` at the deadline. */
  get signal() {
    if (!this.#expiry) {
      this.#expiry = new AbortController();
      this.#scheduleAbort();
    }
    return this.#expiry.signal;
  }
  /** Headers that pass the remaining time on to another service. */
  get headers() {
    return { "request-timeout-ms": String(Math.min(Math.max(this.leftMs, 1), HEADER_MS_MAX)) };
  }
  /** @internal Moves the deadline to a time on the clock of `performance.now()`. */
  moveTo(endsAt) {
    this.#endsAt = endsAt;
    this.#expiry = this.#expiry?.signal.aborted ? void 0 : this.#expiry;
    this.#scheduleAbort();
  }
  #scheduleAbort() {
    const abort = () => {
      if (this.#expiry) {
        abortWith(this.#expiry, namedError("TimeoutError", "the deadline has passed"));
      }
    };
    clearTimeout(this.#timer);
    if (this.leftMs === 0) {
      abort();
    } else if (this.#expiry) {
      this.#timer = setTimeout(abort, this.leftMs);
      this.#timer.unref?.();
    }
  }
};

// ../sdk/typescript/src/bus/lease.ts
var VISIBILITY_FRACTION = 0.9;
var EXTEND_FRACTION = 0.5;
var RETRY_FRACTION = 0.1;
var Lease = class {
  deadline;
  #terms;
  /** The ids of the running delivery and those after it. */
  #ids;
  #startedAt = 0;
  /** True if the running handler has reached `extendMaxMs`. */
  #isOverdue = false;
  #timer;
  constructor(terms, ids) {
    this.deadline = new Deadline(terms.visibilityMs * VISIBILITY_FRACTION);
    this.#terms = terms;
    this.#ids = ids;
  }
  /** Whether the deadline has passed before all handlers have finished. */
  get isExpired() {
    return this.#ids.length > 0 && this.deadline.leftMs === 0;
  }
  /** Call it before the first handler. */
  start() {
    this.#startedAt = performance.now();
    this.#schedule(0);
  }
  /** Call it after each handler that succeeded. */
  advance() {
    this.#startedAt = performance.now();
    this.#ids.shift();
    if (this.#isOverdue) {
      this.#isOverdue = false;
      this.#schedule(0);
    }
  }
  end() {
    clearTimeout(this.#timer);
    this.#ids = [];
  }
  #schedule(minMs) {
    if (this.#ids.length > 0) {
      const dueMs = this.deadline.leftMs - this.#terms.visibilityMs * EXTEND_FRACTION;
      this.#timer = setTimeout(() => void this.#extend(), Math.max(dueMs, minMs));
    }
  }
  async #extend() {
    const { quorate, group, visibilityMs, extendMaxMs, onError } = this.#terms;
    const sentAt = performance.now();
    this.#isOverdue = sentAt - this.#startedAt >= extendMaxMs;
    if (this.#ids.length === 0 || this.#isOverdue) {
      return;
    }
    try {
      const input = { path: { group }, body: { ids: this.#ids, visibility_ms: visibilityMs }, withoutKey: true };
      const { late } = await quorate.post("/v1/consumers/{group}/extend", input);
      if (this.#ids.some((id) => late.includes(id))) {
        this.deadline.moveTo(0);
      } else {
        this.deadline.moveTo(sentAt + visibilityMs * VISIBILITY_FRACTION);
        this.#schedule(0);
      }
    } catch (error) {
      if (isRetryable(error) && this.#ids.length > 0) {
        onError(error);
        this.#schedule(visibilityMs * RETRY_FRACTION);
      }
    }
  }
};

// ../sdk/typescript/src/bus/consumer.ts
init_utf8();
var DELIVERIES_MAX = 1e3;
var REASON_BYTES_MAX = 256;
var DELAY_MS_MAX = 36e5;
var EXTEND_MAX_MS = 15 * 6e4;
var EXPIRY_CHECK_MS = 1e3;
var Consumer = class {
  #quorate;
  #path;
  #handler;
  #options;
  /**
   * The batches of each room, of which the first is being handled. The others wait, because a slow handler may still be
   * running when new deliveries of its room arrive.
   */
  #rooms = /* @__PURE__ */ new Map();
  /** The number of deliveries that have been received but not yet acknowledged or given back. */
  #held = 0;
  #whenSettled;
  /** The ids for the next `ack`. They are collected while the previous `ack` is in flight. */
  #pendingAcks = [];
  #acknowledged = Promise.resolve();
  /** True once an `ack` has failed to reach any node during shutdown. No later `ack` is sent. */
  #hasGivenUp = false;
  constructor(quorate, group, handler, options) {
    this.#quorate = quorate;
    this.#path = { group };
    this.#handler = handler;
    this.#options = options;
  }
  async run() {
    const { max = 100, extendMaxMs = EXTEND_MAX_MS, signal } = this.#options;
    if (!Number.isInteger(max) || max < 1 || max > DELIVERIES_MAX) {
      throw new RangeError(`max: ${max} is not a whole number from 1 to ${DELIVERIES_MAX}`);
    }
    const path = this.#path;
    const group = await withRetries(
      () => this.#quorate.get("/v1/consumers/{group}", { path, signal }),
      signal,
      this.#report
    );
    try {
      while (group && !signal?.aborted) {
        const free = max - this.#countUsedSlots();
        if (free <= 0) {
          await this.#waitForSlot();
          continue;
        }
        const headers = { "idempotency-key": randomId() };
        const input = { path, body: { max: free, wait_ms: POLL_MS }, headers, signal };
        const response = await withRetries(
          () => this.#quorate.post("/v1/consumers/{group}/next", input),
          signal,
          this.#report
        );
        if (response?.lost) {
          this.#reportLost(response.lost);
        }
        const terms = { ...path, quorate: this.#quorate, visibilityMs: group.visibility_ms, extendMaxMs };
        this.#dispatch(response?.deliveries ?? [], { ...terms, onError: this.#report });
      }
    } finally {
      await Promise.all([...this.#rooms.values()].map(({ done }) => done));
    }
  }
  /**
   * Drops the waiting batches that have expired, and returns how many deliveries count against `max`. The nodes deliver
   * expired changes again, so the batches behind a handler that hangs give their slots back.
   */
  #countUsedSlots() {
    let expired = 0;
    for (const { batches } of this.#rooms.values()) {
      const [running, ...waiting] = batches;
      for (const batch of waiting.filter(({ lease }) => lease.isExpired)) {
        batches.splice(batches.indexOf(batch), 1);
        this.#held -= batch.deliveries.length;
      }
      if (running?.lease.isExpired) {
        expired += running.deliveries.length - 1;
        this.#reportOverdue(running);
      }
    }
    return this.#held - expired;
  }
  #waitForSlot() {
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, EXPIRY_CHECK_MS);
      this.#whenSettled = () => {
        clearTimeout(timer);
        resolve();
      };
    });
  }
  #dispatch(deliveries, terms) {
    const byRoom = /* @__PURE__ */ new Map();
    for (const delivery of deliveries) {
      const room = delivery.event === "room_deleted" ? void 0 : delivery.room;
      const roomDeliveries = byRoom.get(room) ?? [];
      roomDeliveries.push(delivery);
      byRoom.set(room, roomDeliveries);
    }
    this.#held += deliveries.length;
    for (const [room, roomDeliveries] of byRoom) {
      const ids = roomDeliveries.map(({ id }) => id);
      const batch = { deliveries: roomDeliveries, lease: new Lease(terms, ids) };
      const queue = this.#rooms.get(room);
      if (queue) {
        queue.batches.push(batch);
      } else {
        const batches = [batch];
        this.#rooms.set(room, { batches, done: this.#handleRoom(room, batches) });
      }
    }
  }
  async #handleRoom(room, batches) {
    for (let batch = batches[0]; batch; batch = batches[0]) {
      await this.#handleInOrder(batch).catch(this.#report);
      batches.shift();
      this.#release(batch.deliveries.length);
    }
    this.#rooms.delete(room);
  }
  #release(count) {
    this.#held -= count;
    this.#whenSettled?.();
  }
  /** Removes each delivery from the list when it has been handled. */
  async #handleInOrder({ deliveries, lease }) {
    lease.start();
    for (const delivery of [...deliveries]) {
      if (lease.deadline.leftMs === 0 || !this.#quorate.isCurrent()) {
        break;
      }
      try {
        await this.#handler(delivery, lease.deadline);
      } catch (error) {
        lease.end();
        this.#report(error, delivery);
        await this.#acknowledged;
        await this.#nack(delivery, error);
        return;
      }
      lease.advance();
      deliveries.shift();
      this.#acknowledge(delivery.id);
    }
    lease.end();
    await this.#acknowledged;
  }
  #acknowledge(id) {
    if (this.#pendingAcks.push(id) > 1) {
      return;
    }
    const body = { ids: this.#pendingAcks };
    this.#acknowledged = this.#acknowledged.then(async () => {
      this.#pendingAcks = [];
      const send = async () => {
        const input = { path: this.#path, body, withoutKey: true, onHeaders: this.#reportLate };
        await this.#quorate.post("/v1/consumers/{group}/ack", input);
        return true;
      };
      if (!this.#hasGivenUp) {
        this.#hasGivenUp = !await withRetries(send, this.#options.signal, this.#report);
      }
    }).catch(this.#report).then(() => {
      this.#release(body.ids.length);
    });
  }
  /** Sends a `nack`. The nodes also take back the later deliveries of the same room. */
  async #nack(delivery, error) {
    const delayMs = this.#options.delayMs?.(delivery, error) ?? Math.min(100 * 2 ** (delivery.attempt - 1), 6e4);
    const delay_ms = Math.min(Math.max(Math.round(delayMs), 0), DELAY_MS_MAX);
    const body = { ids: [delivery.id], delay_ms, reason: reasonOf(error) };
    await this.#quorate.post("/v1/consumers/{group}/nack", { path: this.#path, body, withoutKey: true });
  }
  #reportOverdue(batch) {
    const [delivery] = batch.deliveries;
    if (delivery !== batch.overdue) {
      batch.overdue = delivery;
      const detail = `a handler of the group "${this.#path.group}" is still running after its deadline, and its room waits`;
      this.#report(new QuorateError({ code: "conflict", status: 409, detail, retryable: false }), delivery);
    }
  }
  #reportLost(lost) {
    const { onLost } = this.#options;
    if (onLost) {
      runCallback(() => {
        onLost(lost);
      });
    } else {
      const detail = `the group "${this.#path.group}" has lost the changes from ${lost.from} to ${lost.to}`;
      this.#report(new QuorateError({ code: "position_expired", status: 410, detail, retryable: false }));
    }
  }
  #reportLate = (headers) => {
    const count = Number(headers.get("x-quorate-late"));
    const { onLate } = this.#options;
    if (count > 0 && onLate) {
      runCallback(() => {
        onLate(count);
      });
    } else if (count > 0) {
      const detail = `the group "${this.#path.group}" may handle ${count} changes twice, because their ack was late`;
      this.#report(new QuorateError({ code: "conflict", status: 409, detail, retryable: false }));
    }
  };
  #report = (error, delivery) => {
    runCallback(() => {
      (this.#options.onError ?? logError)(error, delivery);
    });
  };
};
function reasonOf(error) {
  const line = (error instanceof Error ? error.message : String(error)).replace(/\p{Cc}+/gu, " ").trim();
  const bytes = toUtf8(line);
  return fromUtf8(bytes.subarray(0, boundaryAt(bytes, REASON_BYTES_MAX))) || void 0;
}

// ../sdk/typescript/src/bus/group.ts
var Group = class {
  #quorate;
  #path;
  /** @internal */
  constructor(quorate, group) {
    this.#quorate = quorate;
    this.#path = { group };
  }
  /**
   * Creates the group or replaces its settings. Omit `position` in a member's start-up code, because every start would
   * then reset the whole group to that position in the change feed.
   */
  set(settings = {}, options = {}) {
    return this.#quorate.put("/v1/consumers/{group}", {
      ...options,
      path: this.#path,
      body: settings
    });
  }
  get(options = {}) {
    return this.#quorate.get("/v1/consumers/{group}", { ...options, path: this.#path });
  }
  async delete(options = {}) {
    await this.#quorate.delete("/v1/consumers/{group}", { ...options, path: this.#path });
  }
  /**
   * Consumes changes as a member of the group. Rooms are handled concurrently, and the changes of each room in order.
   * Resolves once the signal has aborted and all received changes are handled. Throws if the nodes refuse a request,
   * for example because the group was deleted.
   */
  consume(handler, options = {}) {
    return new Consumer(busApi(this.#quorate), this.#path.group, handler, options).run();
  }
  /** Lists the dead letters: changes that failed too many times. */
  dead(options = {}) {
    return paginate(
      (query) => this.#quorate.get("/v1/consumers/{group}/dead", { ...options, path: this.#path, query }),
      ({ dead }) => dead
    );
  }
  /** Redelivers the dead letters at these positions, or the oldest ones if no positions are given. */
  requeue(positions, options = {}) {
    const input = { ...options, path: this.#path, body: { positions } };
    return this.#quorate.post("/v1/consumers/{group}/dead/requeue", input);
  }
};

// ../sdk/typescript/src/bus/hook.ts
var Hook = class {
  #quorate;
  #path;
  /** @internal */
  constructor(quorate, hook) {
    this.#quorate = quorate;
    this.#path = { hook };
  }
  /** Creates the hook, or replaces its settings and resumes it. Only this response contains the `secret`. */
  set(settings, options = {}) {
    return this.#quorate.put("/v1/hooks/{hook}", { ...options, path: this.#path, body: settings });
  }
  get(options = {}) {
    return this.#quorate.get("/v1/hooks/{hook}", { ...options, path: this.#path });
  }
  async delete(options = {}) {
    await this.#quorate.delete("/v1/hooks/{hook}", { ...options, path: this.#path });
  }
  deliveries(state, options = {}) {
    return paginate(
      (page) => this.#quorate.get("/v1/hooks/{hook}/deliveries", { ...options, path: this.#path, query: { ...page, state } }),
      ({ deliveries }) => deliveries
    );
  }
  /** Sends a failed or delivered change again. */
  async retry(id, options = {}) {
    await this.#quorate.post("/v1/hooks/{hook}/deliveries/{id}/retry", { ...options, path: { ...this.#path, id } });
  }
};

// ../sdk/typescript/src/bus/locks.ts
init_error();
init_path();
init_time();
var WAIT_MS_MAX = 36e5;
var RETRY_PAUSE_MS = 100;
var RENEWALS_MAX2 = 3;
async function acquire(quorate, lock, options) {
  const { owner = "javascript", ttlMs = TTL_MS, waitMs = 0, mode, data, signal } = options;
  const path = { lock };
  const endsAt = performance.now() + waitMs;
  const leftMs = () => Math.min(Math.max(Math.ceil(endsAt - performance.now()), 0), WAIT_MS_MAX);
  const tryAcquire = async () => {
    let sentAt = performance.now();
    const body = { owner, ttl_ms: ttlMs, wait_ms: leftMs(), mode, data };
    const { token, expires_in_ms } = await quorate.put("/v1/locks/{lock}", { path, body, signal });
    const renew = async (call) => (await quorate.post("/v1/locks/{lock}/renew", { ...call, path, body: { token } }).catch(throwAsLockLost)).expires_in_ms;
    const release = (call) => quorate.delete("/v1/locks/{lock}", { ...call, path, query: { token } }).catch(throwAsLockLost);
    sentAt -= ttlMs - expires_in_ms;
    try {
      for (let renewals = 0; performance.now() - sentAt > ttlMs / 2 && renewals < RENEWALS_MAX2; renewals += 1) {
        sentAt = performance.now();
        sentAt -= ttlMs - await renew({ signal, withoutKey: true });
      }
    } catch (error) {
      await release(heartbeatOptions(ttlMs)).catch(() => void 0);
      throw error;
    }
    return new Guard({ name: lock, token, ttlMs, sentAt, renew, release });
  };
  for (; ; ) {
    try {
      return await tryAcquire();
    } catch (error) {
      const endedEarly = hasCode(error, "lock_held") || hasCode(error, "lock_lost");
      if (!endedEarly || leftMs() < RETRY_PAUSE_MS) {
        throw error;
      }
    }
    await sleep(RETRY_PAUSE_MS, signal);
  }
}
function throwAsLockLost(error) {
  throw hasCode(error, "forbidden") ? lockLost(error.message) : error;
}
function watchLock(quorate, lock, signal) {
  return streamStates(quorate, pathOf("/v1/locks/{lock}/stream", { lock }), "lock", signal);
}

// ../sdk/typescript/src/bus/records.ts
init_error();
init_path();
init_time();

// ../sdk/typescript/src/bus/txn.ts
init_path();
function operation(method, path, input) {
  const { path: names, query, body } = input;
  return { method: method.toUpperCase(), path: pathOf(path, names, query), body };
}

// ../sdk/typescript/src/bus/records.ts
var RECORD = "/v1/records/{collection}/{key}";
var UPDATE_MS_MAX = 3e4;
var Records = class {
  #quorate;
  #collection;
  /** @internal */
  constructor(quorate, collection) {
    this.#quorate = quorate;
    this.#collection = collection;
  }
  /** Returns the record, or `undefined` if it does not exist. */
  async get(key, options = {}) {
    try {
      return await this.#quorate.get(RECORD, { ...options, path: this.#path(key) });
    } catch (error) {
      if (hasCode(error, "not_found")) {
        return void 0;
      }
      throw error;
    }
  }
  async put(key, value, options = {}) {
    const input = { ...withPrecondition(options), path: this.#path(key), body: { value, ttl_ms: options.ttlMs } };
    return await this.#quorate.put(RECORD, input);
  }
  async delete(key, options = {}) {
    await this.#quorate.delete(RECORD, { ...withPrecondition(options), path: this.#path(key) });
  }
  /**
   * Reads the record, applies `change` and writes the result. Retries on a conflict, so `change` may run many times.
   */
  async update(key, change, options = {}) {
    const { signal, deadlineMs = UPDATE_MS_MAX } = options;
    const deadline = new Deadline(deadlineMs);
    for (let conflicts = 0; ; conflicts += 1) {
      const before = await this.get(key, { signal, ...deadline.options });
      const value = await change(before?.value);
      try {
        return await this.put(key, value, { ...options, ...deadline.options, rev: before?.rev ?? null });
      } catch (error) {
        const pauseMs = backoffMs(conflicts, Math.random());
        if (!hasCode(error, "precondition_failed") || pauseMs >= deadline.leftMs) {
          throw error;
        }
        await sleep(pauseMs, signal);
      }
    }
  }
  /** Lists the records in key order. Each page of up to 500 records is read from one consistent state. */
  list({ prefix, ...options } = {}) {
    const path = { collection: this.#collection };
    return paginate(
      (page) => this.#quorate.get("/v1/records/{collection}", { ...options, path, query: { ...page, prefix } }),
      ({ records }) => records
    );
  }
  /** Returns a transaction condition: the record is still as `get` returned it, or is absent if given `undefined`. */
  unchanged(key, record) {
    const path = pathOf(RECORD, this.#path(key));
    return record ? { path, rev: record.rev } : { path, absent: true };
  }
  /** Returns a transaction operation that writes the record. */
  toPut(key, value, { ttlMs } = {}) {
    return operation("put", RECORD, { path: this.#path(key), body: { value, ttl_ms: ttlMs } });
  }
  /** Returns a transaction operation that deletes the record. */
  toDelete(key) {
    return operation("delete", RECORD, { path: this.#path(key) });
  }
  #path(key) {
    return { collection: this.#collection, key };
  }
};
function withPrecondition({ rev, signal, deadlineMs, headers }) {
  const condition = rev === null ? { "if-none-match": "*" } : { "if-match": `"${rev ?? ""}"` };
  return { signal, deadlineMs, headers: rev === void 0 ? headers : { ...headers, ...condition } };
}

// ../sdk/typescript/src/bus/services.ts
init_error();
var INSTANCE = "/v1/services/{service}/{instance}";
var Registration = class _Registration {
  #quorate;
  #path;
  #heartbeat;
  #body;
  /** The last request. Requests are sent one at a time, so that an older state cannot overwrite a newer one. */
  #last = Promise.resolve();
  #isClosed = false;
  /** Every heartbeat fails after a change of user, but `onError` is called only for the first. */
  #hasReportedUserChange = false;
  /** @internal */
  static async create(quorate, path, state, options) {
    const body = { ...state, ttl_ms: options.ttlMs ?? TTL_MS };
    const sentAt = performance.now();
    await quorate.put(INSTANCE, { path, body, withoutKey: true });
    return new _Registration(quorate, path, body, sentAt, options);
  }
  constructor(quorate, path, body, sentAt, { onError = logError }) {
    this.#quorate = quorate;
    this.#path = path;
    this.#body = body;
    const failed = (error) => {
      const isRepeated = this.#hasReportedUserChange && isUserChange(error);
      this.#hasReportedUserChange = isUserChange(error);
      if (!isRepeated) {
        runCallback(() => {
          onError(error);
        });
      }
    };
    this.#heartbeat = new Heartbeat(body.ttl_ms, sentAt, (options) => this.#send({}, options), failed);
  }
  /** Changes `health`, `address` or `attributes`. If this throws, heartbeats keep sending the previous state. */
  async update(change, options = {}) {
    if (this.#isClosed) {
      throw new TypeError("the registration is closed");
    }
    await this.#send(change, { ...options, withoutKey: true });
  }
  /** Removes the instance. Throws if no node responds; the instance then expires after its ttl. */
  async close(options = {}) {
    this.#isClosed = true;
    await this.#heartbeat.stop();
    await this.#last;
    try {
      await this.#quorate.delete(INSTANCE, { ...options, path: this.#path });
    } catch (error) {
      if (!hasCode(error, "not_found") && !isUserChange(error)) {
        throw error;
      }
    }
  }
  #send(change, options) {
    const sent = this.#last.then(async () => {
      const body = { ...this.#body, ...change };
      await this.#quorate.put(INSTANCE, { ...options, path: this.#path, body });
      this.#body = body;
      this.#hasReportedUserChange = false;
    });
    this.#last = sent.catch(() => void 0);
    return sent;
  }
};
async function* watchService(quorate, service, signal) {
  const read2 = (position2) => {
    const query = { healthy: "true", position: position2, wait_ms: position2 === void 0 ? 0 : POLL_MS };
    return quorate.get("/v1/services/{service}", { path: { service }, query, signal });
  };
  const restartIfExpired = (error) => {
    if (!hasCode(error, "position_expired")) {
      throw error;
    }
    return read2();
  };
  let position;
  let lastYielded;
  for (; ; ) {
    const response = await withRetries(() => read2(position).catch(restartIfExpired), signal);
    if (!response) {
      return;
    }
    position = response.position;
    const text = JSON.stringify(response.instances);
    if (text !== lastYielded) {
      lastYielded = text;
      yield response.instances;
    }
  }
}

// ../sdk/typescript/src/bus/bus.ts
var Bus = class {
  /** The underlying client, for all other API calls. */
  quorate;
  constructor(quorate) {
    this.quorate = quorate instanceof Quorate ? quorate : new Quorate(quorate);
  }
  /** Yields every change after a position, in order. Throws `position_expired` if the position is too old. */
  changes(options = {}) {
    return changes(busApi(this.quorate), options);
  }
  group(name) {
    return new Group(this.quorate, name);
  }
  hook(name) {
    return new Hook(this.quorate, name);
  }
  check(name) {
    return new Check(this.quorate, name);
  }
  async checks(options = {}) {
    return (await this.quorate.get("/v1/checks", options)).checks;
  }
  /** Acquires the lock and renews it until `release()`. Throws `lock_held` if the wait times out. */
  lock(name, options = {}) {
    return acquire(busApi(this.quorate), name, options);
  }
  /** Yields the lock's state now and after each change. Intermediate states may be skipped. */
  watchLock(name, { signal } = {}) {
    return watchLock(busApi(this.quorate), name, signal);
  }
  /** Joins the election and resolves when this candidate becomes the leader. It leads until `release()`. */
  campaign(election, options = {}) {
    return campaign(busApi(this.quorate), election, options);
  }
  /** Yields the election's state now and after each change. Intermediate states may be skipped. */
  watchElection(election, { signal } = {}) {
    return watchElection(busApi(this.quorate), election, signal);
  }
  /** Registers a service instance and sends its heartbeats until `close()`. */
  register(service, instance, state, options = {}) {
    return Registration.create(busApi(this.quorate), { service, instance }, state, options);
  }
  /** Returns the healthy instances of a service. */
  async discover(service, options = {}) {
    const input = { ...options, path: { service }, query: { healthy: "true" } };
    return (await this.quorate.get("/v1/services/{service}", input)).instances;
  }
  /** Yields the healthy instances now and after each change. */
  watchService(service, { signal } = {}) {
    return watchService(busApi(this.quorate), service, signal);
  }
  /** Returns a collection of records. `T` is the type of its values, which is not checked at run time. */
  records(collection) {
    return new Records(this.quorate, collection);
  }
  /** Applies the `then` operations if all conditions hold, otherwise the `else` operations. The branch is atomic. */
  txn(transaction, options = {}) {
    return this.quorate.post("/v1/txn", { ...options, body: transaction });
  }
};

// ../sdk/typescript/src/bus/presses.ts
function pressOf(change) {
  const event = "event" in change ? change.event : change.type;
  return event === "press" && !change.gone ? change.data : void 0;
}

// ../sdk/typescript/src/call/calls.ts
init_error();

// ../sdk/typescript/src/call/incoming.ts
init_coalesce();
init_record();
var RING_MS = 45e3;
var CALLS_MAX = 50;
var SEARCHED_ROOMS_MAX = 10;
var SEARCHED_MESSAGES_MAX = 30;
var IncomingCalls = class {
  list = [];
  #chat;
  #changed;
  #entries = /* @__PURE__ */ new Map();
  /** The value of `chat.me` at the last search. The chat replaces it whenever it loads the list of rooms. */
  #searchedFor;
  constructor(chat, changed) {
    this.#chat = chat;
    this.#changed = changed;
    chat.on("message", (message) => {
      this.#add(message);
    });
    for (const event of ["edit", "redact"]) {
      chat.on(event, ({ room, seq }) => void this.#entries.get(keyOf2(room, seq))?.check());
    }
    chat.on("left", ({ room }) => {
      this.removeIn(room);
    });
    chat.subscribe(() => {
      this.#chatChanged();
    });
    this.#chatChanged();
  }
  /** Stops the ringing of the room's call on this device. */
  removeIn(room) {
    for (const key of this.#entries.keys()) {
      if (key.startsWith(keyOf2(room, ""))) {
        this.#remove(key);
      }
    }
  }
  #chatChanged() {
    const { me, status } = this.#chat;
    if (!me) {
      for (const key of this.#entries.keys()) {
        this.#remove(key);
      }
    } else if (status === "online" && me !== this.#searchedFor) {
      this.#searchedFor = me;
      this.#search();
    }
  }
  /** Finds the calls that began before the feed's position. Other messages may have followed them. */
  #search() {
    const { rooms, quorate } = this.#chat;
    const recent = rooms.slice(0, SEARCHED_ROOMS_MAX).flatMap(({ summary }) => summary.last_message ?? []);
    const newest = Math.max(...recent.map(({ sent_at }) => Date.parse(sent_at)));
    const since = Math.min(newest, Date.now()) - RING_MS;
    for (const { room } of recent.filter(({ sent_at }) => Date.parse(sent_at) >= since)) {
      quorate.get("/v1/rooms/{room}/messages", { path: { room }, query: { limit: SEARCHED_MESSAGES_MAX } }).then(
        ({ messages }) => {
          for (const message of messages) {
            this.#add(message);
          }
        },
        () => void 0
      );
    }
  }
  #add(message) {
    const { me } = this.#chat;
    const { room, seq } = message;
    const key = keyOf2(room, seq);
    const mayRing = me !== void 0 && message.sender_id !== me.id && callRecordOf(message)?.isRunning;
    if (mayRing && !this.#entries.has(key) && this.#entries.size < CALLS_MAX) {
      const entry = { check: coalesce(() => this.#check(room, seq, entry)) };
      this.#entries.set(key, entry);
      void entry.check();
    }
  }
  async #check(room, seq, entry) {
    const key = keyOf2(room, seq);
    const call = await this.#chat.quorate.get("/v1/rooms/{room}/calls/{seq}", { path: { room, seq }, deadlineMs: RING_MS }).catch(() => void 0);
    if (this.#entries.get(key) !== entry) {
      return;
    }
    const from = call?.participants[0]?.user;
    if (!call || call.ring_ms === 0 || from === void 0) {
      this.#remove(key);
      return;
    }
    entry.call = { room, seq, video: call.video, from };
    entry.timer ??= setTimeout(() => {
      this.#remove(key);
    }, call.ring_ms);
    this.#publish();
  }
  #remove(key) {
    const entry = this.#entries.get(key);
    clearTimeout(entry?.timer);
    this.#entries.delete(key);
    if (entry?.call) {
      this.#publish();
    }
  }
  #publish() {
    this.list = [...this.#entries.values()].flatMap(({ call }) => call ?? []);
    this.#changed();
  }
};
function keyOf2(room, seq) {
  return `${room}/${seq}`;
}

// ../sdk/typescript/src/call/calls.ts
var instances2 = /* @__PURE__ */ new WeakMap();
var Calls = class _Calls extends Store {
  #chat;
  #incoming;
  #current;
  /** Returns the chat's calls. It looks out for incoming calls from the first use on. */
  static of(chat) {
    const calls = instances2.get(chat) ?? new _Calls(chat);
    instances2.set(chat, calls);
    return calls;
  }
  constructor(chat) {
    super();
    this.#chat = chat;
    this.#incoming = new IncomingCalls(chat, () => {
      if (this.incoming.length > 0) {
        Promise.resolve().then(() => (init_call(), call_exports)).catch(() => void 0);
      }
      this.notify();
    });
  }
  /** The calls that ring, oldest first. */
  get incoming() {
    return this.#incoming.list;
  }
  /** The call that this device is in, or is entering. */
  get current() {
    return this.#current;
  }
  /**
   * Starts a call in the room, or joins the one that is running there. It leaves the current call of another room.
   * Resolves when the user is in the call, or has left it meanwhile. Rejects with a `DeviceError` if there is no
   * microphone to use, and with a `QuorateError` if a node refuses.
   */
  start(room, options = {}) {
    return this.#enter(room, void 0, options);
  }
  /**
   * Accepts an incoming call, or joins the call of a message. It is like `start`, but never starts a new call. The
   * error's `cause` is `call_ended` or `call_full` if it is too late.
   */
  join({ room, seq }, options = {}) {
    return this.#enter(room, seq, options);
  }
  /** Stops the ringing on all devices of the user. It ends the call of a direct room. */
  async decline({ room, seq }) {
    this.#incoming.removeIn(room);
    try {
      await this.#chat.quorate.post("/v1/rooms/{room}/calls/{seq}/decline", { path: { room, seq }, withoutKey: true });
    } catch (error) {
      if (!hasCode(error, "conflict")) {
        throw error;
      }
    }
  }
  async #enter(room, seq, { video = false }) {
    const user = this.#chat.me?.id;
    this.#incoming.removeIn(room);
    const { Call: Call2 } = await Promise.resolve().then(() => (init_call(), call_exports));
    if (user === void 0 || user !== this.#chat.me?.id) {
      throw new Error("cannot call: the chat is not signed in");
    }
    const before = this.#current;
    if (before?.room === room && (seq === void 0 || (before.seq ?? seq) === seq)) {
      return before;
    }
    before?.leave();
    const call = new Call2(this.#chat, room, seq, () => {
      if (call.state === "ended" && this.#current === call) {
        this.#current = void 0;
      }
      this.notify();
    });
    this.#current = call;
    this.notify();
    await call.enter(video);
    return call;
  }
};

// ../sdk/typescript/src/call/index.ts
init_device_error();
init_record();
export {
  Bookmarks,
  Bus,
  Calls,
  Chat,
  CircuitBreaker,
  CircuitOpenError,
  Deadline,
  DeviceError,
  InviteLinks,
  Quorate,
  QuorateError,
  WebhookError,
  callRecordOf,
  leaveForIssuer,
  mentionsUser,
  newestFirst,
  operation,
  pressOf,
  takeTicket,
  topicOf,
  userStatusOf,
  verifyCheck,
  verifyNotification,
  verifyWebhook
};

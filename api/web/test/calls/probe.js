// Observes the WebRTC connections and the captured tracks of a page.

import { eventually } from "../../../sdk/typescript/test/until.js";

/** Runs in the page before its scripts. It keeps the media on loopback, and the video small. */
export function installProbe({ size = { width: 160, height: 90, frameRate: 5 } } = {}) {
  const probe = (window.probe = { connections: [], tracks: [], tones: [], constraints: {}, refusals: 0 });
  window.RTCPeerConnection = class extends window.RTCPeerConnection {
    constructor(configuration) {
      super(configuration);
      probe.connections.push(this);
    }
    createDataChannel(...options) {
      return (this.channel = super.createDataChannel(...options));
    }
    async setRemoteDescription(description) {
      return super.setRemoteDescription(probe.refusals-- > 0 ? { ...description, sdp: "invalid" } : description);
    }
    async addIceCandidate(candidate) {
      return candidate.candidate.includes(" 127.0.0.1 ") ? super.addIceCandidate(candidate) : undefined;
    }
  };
  window.AudioContext = class extends window.AudioContext {
    constructor() {
      super();
      probe.tones.push(this);
    }
  };
  const devices = window.navigator.mediaDevices;
  if (devices) {
    const capture = devices.getUserMedia.bind(devices);
    // The fake camera stands in for the screen. Its width tells the two apart.
    devices.getDisplayMedia = async () => {
      const stream = await capture({ video: { ...size, width: 120 } });
      probe.tracks.push(...stream.getTracks());
      return stream;
    };
    devices.getUserMedia = async ({ audio, video }) => {
      // Noise suppression would remove the beeps of the fake microphone.
      const plain = { echoCancellation: false, noiseSuppression: false, autoGainControl: false };
      const stream = await capture({
        audio: audio && plain,
        video: video && size,
        ...probe.constraints,
      });
      await probe.prompt;
      probe.tracks.push(...stream.getTracks());
      return stream;
    };
  }
}

/** Makes the page's newest connection report this state. The media is not affected. */
export function reportState(page, value) {
  return page.evaluate((value) => {
    const connection = window.probe.connections.at(-1);
    Object.defineProperty(connection, "connectionState", { value, configurable: true });
    connection.dispatchEvent(new window.Event("connectionstatechange"));
  }, value);
}

/** Ends the captured track of this kind, as the browser does when its device is unplugged. */
export function unplug(page, kind) {
  return page.evaluate((kind) => {
    const track = window.probe.tracks.findLast((one) => one.kind === kind);
    track.stop();
    track.dispatchEvent(new window.Event("ended"));
  }, kind);
}

/** Returns what each open connection of the page has received. */
export function statsOf(page) {
  return page.evaluate(() => {
    const open = window.probe.connections.filter(({ signalingState }) => signalingState !== "closed");
    return Promise.all(
      open.map(async (connection) => {
        const report = await connection.getStats();
        const find = (type, kind) => [...report.values()].find((one) => one.type === type && one.kind === kind);
        const pair = report.get(find("transport")?.selectedCandidatePairId);
        return {
          energy: find("inbound-rtp", "audio")?.totalAudioEnergy ?? 0,
          seconds: find("inbound-rtp", "audio")?.totalSamplesDuration ?? 0,
          frames: find("inbound-rtp", "video")?.framesDecoded ?? 0,
          route: [pair?.localCandidateId, pair?.remoteCandidateId].map((id) => report.get(id)?.candidateType),
        };
      }),
    );
  });
}

/** Less sound energy than this is silence. */
const SILENCE = 0.001;

/** Returns what the page captures and shows, and what each open connection sends and receives. */
function stateOf(page) {
  return page.evaluate(async () => {
    const { connections, tracks } = window.probe;
    const open = connections.filter(({ signalingState }) => signalingState !== "closed");
    const describe = async (connection) => ({
      states: [connection.signalingState, connection.connectionState, connection.channel.readyState],
      senders: connection.getSenders().map(({ track }) => track && `${track.kind} ${track.readyState}`),
      streams: [...(await connection.getStats()).values()]
        .filter(({ type }) => type === "inbound-rtp" || type === "outbound-rtp")
        .map((one) => `${one.type} ${one.kind} ${one.ssrc}: ${one.packetsReceived ?? one.packetsSent} packets`),
    });
    return {
      captured: tracks.filter(({ readyState }) => readyState === "live").map(({ kind }) => kind),
      buttons: [...document.querySelectorAll(".qr-call button")].map((one) => one.ariaLabel ?? one.textContent),
      connections: await Promise.all(open.map(describe)),
    };
  });
}

/**
 * Waits until each page gets new sound from every other page, and with `video` also new frames. A failure describes all
 * pages, because its cause is often at the sender.
 */
export async function mediaFlows(pages, { video = false } = {}) {
  const seen = pages.map(() => ({}));
  const flows = async (page, number) => {
    const read = async () => (seen[number].last = await statsOf(page));
    await eventually(async () => (await read()).length === pages.length - 1, "a connection to each other");
    const before = (seen[number].before = seen[number].last);
    const hasGrown = ({ energy, frames }, index) =>
      energy > before[index].energy + SILENCE && (!video || frames > before[index].frames + 2);
    const allHaveGrown = (stats) => stats.length === before.length && stats.every(hasGrown);
    await eventually(async () => allHaveGrown(await read()), "sound and pictures arrive");
    seen[number].flows = true;
  };
  try {
    await Promise.all(pages.map(flows));
  } catch (cause) {
    const states = await Promise.all(pages.map((page) => stateOf(page).catch(String)));
    const lines = states.map((state, number) => `page ${number}: ${JSON.stringify({ ...seen[number], state })}`);
    throw new Error([cause.message, ...lines].join("\n"), { cause });
  }
}

/** Waits until the page's only connection has been silent for longer than the pause between two beeps. */
export async function staysSilent(page) {
  let [since] = await statsOf(page);
  await eventually(async () => {
    const [now] = await statsOf(page);
    since = now.energy > since.energy + SILENCE ? now : since;
    return now.seconds > since.seconds + 1.5;
  }, "silence");
}

/** Waits until the page captures exactly these kinds of tracks. */
export function captures(page, kinds) {
  return page.waitForFunction((expected) => {
    const live = window.probe.tracks.filter(({ readyState }) => readyState === "live");
    return String(live.map(({ kind }) => kind).sort()) === expected;
  }, String(kinds));
}

/** Waits until the page has no device, no connection and no tone left. */
export async function hasHungUp(page) {
  await page.locator(".qr-call").waitFor({ state: "detached" });
  await captures(page, []);
  await page.waitForFunction(
    ({ connections, tones } = window.probe) =>
      connections.every(({ signalingState }) => signalingState === "closed")
      && tones.every(({ state }) => state === "closed"),
  );
}

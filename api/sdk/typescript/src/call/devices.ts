import { DeviceError } from "./device-error.js";

const MICROPHONE = { echoCancellation: true, noiseSuppression: true, autoGainControl: true };
/** The picture is small, because the browser encodes it once for each other participant. */
const CAMERA = { width: 640, height: 360, frameRate: 24, facingMode: "user" };
/** Text needs many pixels and few frames. */
const SCREEN = { width: { max: 1920 }, height: { max: 1080 }, frameRate: { max: 10 } };

/** This device's microphone, camera and screen during one call. */
export class Devices {
  microphone: MediaStreamTrack | undefined;
  /** The camera's picture, while it is on. */
  camera: MediaStream | undefined;
  /** The shared screen. It is sent in place of the camera's picture. */
  screen: MediaStream | undefined;
  /** The reason why a device is off although the user did not turn it off. */
  error: DeviceError | undefined;
  readonly #changed: () => void;
  #wantsMicrophone = true;
  #wantsCamera = false;
  #wantsScreen = false;
  #isClosed = false;

  constructor(changed: () => void) {
    this.#changed = changed;
  }

  get isMuted(): boolean {
    return !this.#wantsMicrophone;
  }

  /** Opens the microphone, or throws. A camera that cannot be used only sets `error`. */
  async open(withCamera: boolean): Promise<void> {
    if (!("isSecureContext" in globalThis) || !("RTCPeerConnection" in globalThis)) {
      throw new DeviceError("microphone", "unsupported");
    }
    if (!isSecureContext) {
      throw new DeviceError("microphone", "insecure_origin");
    }
    this.#wantsCamera = withCamera;
    if (withCamera) {
      // Ask for both devices together, so that the browser shows one prompt.
      await this.#capture("camera", { audio: MICROPHONE, video: CAMERA }).catch(() => undefined);
    }
    if (!this.microphone) {
      await this.#capture("microphone", { audio: MICROPHONE });
    }
  }

  async setMuted(isMuted: boolean): Promise<void> {
    this.#wantsMicrophone = !isMuted;
    this.#apply();
    if (!isMuted && !this.microphone) {
      await this.#capture("microphone", { audio: MICROPHONE });
    }
  }

  async setCamera(isOn: boolean): Promise<void> {
    this.#wantsCamera = isOn;
    this.#apply();
    if (isOn && !this.camera) {
      await this.#capture("camera", { video: CAMERA });
    }
  }

  async setScreen(isOn: boolean): Promise<void> {
    this.#wantsScreen = isOn && !this.#isClosed;
    if (this.#wantsScreen && !this.screen) {
      const stream = await navigator.mediaDevices.getDisplayMedia({ video: SCREEN });
      this.#stopScreen();
      this.screen = stream;
      for (const track of stream.getTracks()) {
        track.contentHint = "detail";
        // The browser has a button of its own that ends the sharing.
        track.onended = () => void this.setScreen(false);
      }
    }
    this.#apply();
  }

  /** Releases the devices, and also those that the browser grants later. */
  close(): void {
    this.#isClosed = true;
    this.#wantsCamera = this.#wantsScreen = false;
    this.microphone?.stop();
    this.microphone = undefined;
    this.#stopCamera();
    this.#stopScreen();
  }

  async #capture(device: DeviceError["device"], constraints: MediaStreamConstraints): Promise<void> {
    if (this.#isClosed) {
      return;
    }
    try {
      const stream = await navigator.mediaDevices.getUserMedia(constraints);
      for (const track of stream.getTracks()) {
        this.#keepOrStop(track);
      }
      if (this.error?.device === device) {
        this.error = undefined;
      }
    } catch (cause) {
      this.error = new DeviceError(device, reasonOf(cause), cause);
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
  #keepOrStop(track: MediaStreamTrack): void {
    if (!this.#isClosed && track.kind === "audio" && !this.microphone) {
      this.microphone = track;
      track.onended = () => {
        this.microphone = undefined;
        // Go on with the system's next microphone.
        this.setMuted(this.isMuted).catch(() => undefined);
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

  #apply(): void {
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

  #stopScreen(): void {
    this.screen?.getTracks()[0]?.stop();
    this.screen = undefined;
  }

  /** Stops the track, because a track that is only disabled can keep the camera's light on. */
  #stopCamera(): void {
    this.camera?.getTracks()[0]?.stop();
    this.camera = undefined;
  }
}

function reasonOf(error: unknown): DeviceError["reason"] {
  const { name } = error as Error;
  if (name === "NotAllowedError" || name === "SecurityError") {
    return "denied";
  }
  return name === "NotFoundError" || name === "OverconstrainedError" ? "missing" : "busy";
}

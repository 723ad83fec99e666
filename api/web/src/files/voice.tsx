import type { VNode } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { chat } from "../chat.js";
import { Icon } from "../icons.js";
import { say } from "../notices.js";
import { t } from "../texts.js";
import { Attachments } from "./attachments.js";

/** The maximum length of a recording (about 4 MB), in case the user forgets to stop it. */
const RECORDING_MAX_S = 900;
const BITS_PER_S = 32_000;

/** Browsers allow microphone access only on https and localhost. */
const canRecord = "mediaDevices" in navigator && "MediaRecorder" in window;

/** Records a voice message and attaches it, so that the user can listen before sending. */
export function Voice({ place }: { place: string }): VNode | null {
  const button = useRef<HTMLButtonElement>(null);
  const [isWanted, setIsWanted] = useState(false);
  const [began, setBegan] = useState<number | undefined>(undefined);
  const [seconds, setSeconds] = useState(0);
  const isKept = useRef(true);

  // Leaving the room ends the recording too, and keeps it as a draft.
  useLayoutEffect(() => {
    if (!isWanted) {
      return;
    }
    const stop = new AbortController();
    const user = chat.me?.id;
    isKept.current = true;
    const attachments = Attachments.of(place);
    attachments.keepBack();
    attachments.stopRecording = () => {
      setIsWanted(false);
    };
    void record(stop.signal, setBegan)
      .then(
        (file) => {
          if (file && isKept.current && chat.me?.id === user) {
            Attachments.of(place).add([file]);
          }
        },
        () => {
          say(t.noMicrophone);
        },
      )
      .then(() => {
        if (!stop.signal.aborted) {
          setIsWanted(false);
        }
      });
    return () => {
      stop.abort();
      attachments.stopRecording = undefined;
      setBegan(undefined);
    };
  }, [isWanted]);

  useEffect(() => {
    setSeconds(0);
    if (began === undefined) {
      return;
    }
    const timer = setInterval(() => {
      const passed = Math.round((performance.now() - began) / 1000);
      setSeconds(passed);
      if (passed >= RECORDING_MAX_S) {
        setIsWanted(false);
      }
    }, 1000);
    return () => {
      clearInterval(timer);
    };
  }, [began]);

  if (!canRecord) {
    return null;
  }
  const label = isWanted ? t.stopRecording : t.record;
  return (
    <>
      {began !== undefined && (
        <>
          <span class="recording" role="timer" aria-label={t.recording}>
            {Math.floor(seconds / 60)}:{String(seconds % 60).padStart(2, "0")}
          </span>
          <button
            class="plain"
            type="button"
            aria-label={t.discardRecording}
            title={t.discardRecording}
            onClick={() => {
              isKept.current = false;
              setIsWanted(false);
              button.current?.focus();
            }}
          >
            <Icon name="remove" />
          </button>
        </>
      )}
      <button
        ref={button}
        class="plain"
        type="button"
        aria-label={label}
        title={label}
        disabled={!isWanted && Attachments.of(place).isFull}
        onClick={() => {
          setIsWanted(!isWanted);
        }}
      >
        <Icon name={isWanted ? "stop" : "microphone"} />
      </button>
    </>
  );
}

/** Records until `stop` aborts or the microphone is disconnected. Returns `undefined` if nothing was recorded. */
async function record(stop: AbortSignal, began: (at: number) => void): Promise<File | undefined> {
  const microphone = await navigator.mediaDevices.getUserMedia({ audio: true });
  try {
    if (stop.aborted) {
      return undefined;
    }
    const recorder = new MediaRecorder(microphone, { audioBitsPerSecond: BITS_PER_S });
    stop.addEventListener("abort", () => {
      recorder.stop();
    });
    // Record in one chunk, because only then can the browser write the duration into the file.
    const { data } = await new Promise<BlobEvent>((resolve) => {
      recorder.ondataavailable = resolve;
      recorder.start();
      began(performance.now());
    });
    const ending = data.type.includes("mp4") ? "m4a" : data.type.includes("ogg") ? "ogg" : "weba";
    return data.size === 0 ? undefined : new File([data], `${t.voice}.${ending}`);
  } finally {
    for (const track of microphone.getTracks()) {
      track.stop();
    }
  }
}

import { type ReactNode, useEffect, useRef, useState } from "react";
import { useUi } from "../context/ui.js";
import { IconButton } from "../ui/icons.js";
import { useLayoutEffect } from "../ui/layout-effect.js";

/** The maximum length of a recording (about 4 MB), in case the user forgets to stop it. */
const RECORDING_MAX_S = 900;
const BITS_PER_S = 32_000;

/** Records a voice message and attaches it, so that the user can listen before sending. */
export function Voice({ draftId }: { draftId: string }): ReactNode {
  const { chat, t, state, showNotice } = useUi();
  const button = useRef<HTMLButtonElement>(null);
  const [isRecording, setIsRecording] = useState(false);
  const [startedAt, setStartedAt] = useState<number | undefined>(undefined);
  const [seconds, setSeconds] = useState(0);
  const shouldKeep = useRef(true);

  // Leaving the room ends the recording too, and keeps it as a draft.
  useLayoutEffect(() => {
    if (!isRecording) {
      return;
    }
    const stop = new AbortController();
    const user = chat.me?.id;
    shouldKeep.current = true;
    const attachments = state.uploads.of(draftId);
    attachments.cancelSend();
    attachments.stopRecording = () => {
      setIsRecording(false);
    };
    void record(t.voice, stop.signal, setStartedAt)
      .then(
        (file) => {
          if (file && shouldKeep.current && chat.me?.id === user) {
            state.uploads.of(draftId).add([file]);
          }
        },
        () => {
          showNotice(t.noMicrophone);
        },
      )
      .then(() => {
        if (!stop.signal.aborted) {
          setIsRecording(false);
        }
      });
    return () => {
      stop.abort();
      attachments.stopRecording = undefined;
      setStartedAt(undefined);
    };
  }, [isRecording]);

  useEffect(() => {
    setSeconds(0);
    if (startedAt === undefined) {
      return;
    }
    const timer = setInterval(() => {
      const passed = Math.round((performance.now() - startedAt) / 1000);
      setSeconds(passed);
      if (passed >= RECORDING_MAX_S) {
        setIsRecording(false);
      }
    }, 1000);
    return () => {
      clearInterval(timer);
    };
  }, [startedAt]);

  // Browsers allow microphone access only on https and localhost.
  if (typeof MediaRecorder === "undefined" || !("mediaDevices" in navigator)) {
    return null;
  }
  const label = isRecording ? t.stopRecording : t.record;
  return (
    <>
      {startedAt !== undefined && (
        <>
          <span className="qr-recording" role="timer" aria-label={t.recording}>
            {Math.floor(seconds / 60)}:{String(seconds % 60).padStart(2, "0")}
          </span>
          <IconButton
            icon="remove"
            label={t.discardRecording}
            onClick={() => {
              shouldKeep.current = false;
              setIsRecording(false);
              button.current?.focus();
            }}
          />
        </>
      )}
      <IconButton
        icon={isRecording ? "stop" : "microphone"}
        buttonRef={button}
        label={label}
        disabled={!isRecording && state.uploads.of(draftId).isFull}
        onClick={() => {
          setIsRecording(!isRecording);
        }}
      />
    </>
  );
}

/** Records until `stop` aborts or the microphone is disconnected. Returns `undefined` if nothing was recorded. */
async function record(name: string, stop: AbortSignal, startedAt: (at: number) => void): Promise<File | undefined> {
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
      startedAt(performance.now());
    });
    const extension = data.type.includes("mp4") ? "m4a" : data.type.includes("ogg") ? "ogg" : "weba";
    return data.size === 0 ? undefined : new File([data], `${name}.${extension}`);
  } finally {
    for (const track of microphone.getTracks()) {
      track.stop();
    }
  }
}

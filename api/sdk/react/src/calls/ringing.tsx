import type { IncomingCall } from "@quorate/client";
import { type ReactNode, useRef } from "react";
import { useUi } from "../context/ui.js";
import { UserAvatar } from "../ui/avatar.js";
import { useLoaded } from "../ui/loaded.js";
import { useStore } from "../ui/observable.js";
import { useCallAction, useCalls } from "./hooks.js";
import { CallIcon } from "./icons.js";
import { useTone } from "./tone.js";
import { useLayoutEffect } from "../ui/layout-effect.js";

/** The dialog of an incoming call. Escape declines. */
export function Ringing({ call }: { call: IncomingCall }): ReactNode {
  const { chat, t, fullNameOf, titleOf } = useUi();
  const { calls, current } = useCalls();
  const run = useCallAction();
  const dialog = useRef<HTMLDialogElement>(null);
  const content = useRef<HTMLDivElement>(null);
  useStore(chat);
  // The call is silent if it would notify no phone, as during a pause. An older node cannot say.
  const { value: concern, error } = useLoaded(() => chat.notifications.concern(call.room, call.seq));
  const isAudible = concern?.notifies ?? error !== undefined;
  // The microphone of a running call would pick up the tone.
  useTone(isAudible && !current ? "incoming" : undefined);
  useLayoutEffect(() => {
    const element = dialog.current;
    element?.showModal();
    // Take the focus from the first button, which a user who is typing would press by accident.
    content.current?.focus();
    return () => element?.close();
  }, []);
  const room = chat.room(call.room);
  const title = t.callFrom(fullNameOf(call.from, call.from));
  const kind = call.video ? t.videoCall : t.voiceCall;
  const accept = (video: boolean) => () => {
    run(calls.join(call, { video }));
  };
  const decline = () => {
    run(calls.decline(call));
  };
  // The dialog blocks the page, so it must offer a way to stop a caller who keeps calling.
  const mute = () => {
    run(
      chat
        .open(call.room)
        .then((one) => one.mute())
        .finally(decline),
    );
  };
  return (
    <div className="quorate qr-call-ringing">
      <dialog ref={dialog} className="qr-modal" aria-label={title} onCancel={decline}>
        <div ref={content} className="qr-dialog" tabIndex={-1}>
          <UserAvatar user={call.from} fallback={call.from} />
          <div>
            <h2>{title}</h2>
            <p>{room && room.summary.kind !== "direct" ? `${kind} · ${titleOf(room)}` : kind}</p>
          </div>
          <div className="qr-call-choices">
            <button className="qr-main" type="button" onClick={accept(call.video)}>
              <CallIcon name={call.video ? "camera" : "phone"} /> {t.acceptCall}
            </button>
            {call.video && (
              <button type="button" onClick={accept(false)}>
                <CallIcon name="phone" /> {t.acceptWithoutCamera}
              </button>
            )}
            <button className="qr-danger" type="button" onClick={decline}>
              <CallIcon name="hangUp" /> {t.declineCall}
            </button>
          </div>
          <button className="qr-link" type="button" onClick={mute}>
            {t.declineAndMute}
          </button>
        </div>
      </dialog>
    </div>
  );
}

import { Calls, type Room } from "@quorate/client";
import type { ReactNode } from "react";
import { useUi } from "../context/ui.js";
import { Dialog } from "../ui/dialog.js";
import { useStore } from "../ui/observable.js";
import { useCallAction, useLayerCount } from "./hooks.js";
import { CallIcon, IconButton } from "./icons.js";

export interface CallButtonsProps {
  room: Room;
}

/** The buttons that start a call in the room. A narrow window has one button, which asks for the kind of call. */
export function CallButtons({ room }: CallButtonsProps): ReactNode {
  const { chat, t, open, close } = useUi();
  const run = useCallAction();
  const hasLayer = useLayerCount().value > 0;
  useStore(room);
  if (!hasLayer || !room.maySend || room.isNotes) {
    return null;
  }
  const start = (video: boolean) => () => {
    close();
    run(Calls.of(chat).start(room.name, { video }));
  };
  const ask = () => {
    open(
      <Dialog title={t.startCall}>
        <div className="qr-call-choices">
          <button type="button" onClick={start(false)}>
            <CallIcon name="phone" /> {t.voiceCall}
          </button>
          <button type="button" onClick={start(true)}>
            <CallIcon name="camera" /> {t.videoCall}
          </button>
        </div>
      </Dialog>,
    );
  };
  return (
    <span className="quorate qr-call-buttons">
      <IconButton className="is-wide" icon="phone" label={t.startVoiceCall} onClick={start(false)} />
      <IconButton className="is-wide" icon="camera" label={t.startVideoCall} onClick={start(true)} />
      <IconButton className="is-narrow" icon="phone" label={t.startCall} onClick={ask} />
    </span>
  );
}

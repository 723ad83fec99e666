import { type Room, type RoomMessage, callRecordOf } from "@quorate/client";
import type { ReactNode } from "react";
import { useUi } from "../context/ui.js";
import { useStore } from "../ui/observable.js";
import { durationOf } from "./duration.js";
import { useCallAction, useCalls, useLayerCount } from "./hooks.js";
import { CallIcon } from "./icons.js";

export interface CallMessageProps {
  room: Room;
  message: RoomMessage;
}

/** Further participants are only counted. */
const NAMES_MAX = 6;

/** The texts that nodes give a call. `CallMessage` would hide any other text from readers and moderators. */
const CALL_TEXT = /^(Voice|Video|Missed voice|Missed video) call$/;

export function isCallMessage(message: RoomMessage): boolean {
  return callRecordOf(message) !== undefined && CALL_TEXT.test(message.text ?? "");
}

/** The content of a call's message: who took part, and how it ended. A running call can be joined. */
export function CallMessage({ room, message }: CallMessageProps): ReactNode {
  const { chat, t, nameOf } = useUi();
  const hasLayer = useLayerCount().value > 0;
  // The names arrive later.
  useStore(chat);
  const record = callRecordOf(message);
  if (!record || message.state !== "sent") {
    return null;
  }
  const { video, state, isRunning } = record;
  const isMine = message.sender_id === chat.me?.id;
  const outcome = {
    waiting: t.callRunning,
    active: t.callRunning,
    completed: t.callCompleted(durationOf(record.durationMs)),
    missed: isMine ? t.callUnanswered : t.callMissed,
    declined: t.callDeclined,
  }[state];
  const ids = isRunning ? record.present : state === "completed" ? record.joined : [];
  const names = ids.slice(0, NAMES_MAX).map((id) => nameOf(id, "?"));
  const more = ids.length > NAMES_MAX ? ` +${ids.length - NAMES_MAX}` : "";
  return (
    <div className={`qr-call-message ${isRunning ? "is-running" : state === "missed" && !isMine ? "is-missed" : ""}`}>
      <CallIcon name={video ? "camera" : "phone"} />
      <p>
        <strong>{video ? t.videoCall : t.voiceCall}</strong>
        <small>{names.length > 0 ? `${outcome} · ${names.join(", ")}${more}` : outcome}</small>
      </p>
      {isRunning && hasLayer && room.maySend && <Join room={room.name} seq={message.seq} />}
    </div>
  );
}

/** Joins with the camera off. */
function Join({ room, seq }: { room: string; seq: number }): ReactNode {
  const { t } = useUi();
  const { calls, current } = useCalls();
  const run = useCallAction();
  if (current?.room === room && (current.seq ?? seq) === seq) {
    return null;
  }
  return (
    <button
      className="qr-main"
      type="button"
      onClick={() => {
        run(calls.join({ room, seq }));
      }}
    >
      {t.joinCall}
    </button>
  );
}

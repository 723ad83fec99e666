import type { Participant } from "@quorate/client";
import { type ReactNode, useEffect, useRef, useState } from "react";
import { useUi } from "../context/ui.js";
import { UserAvatar } from "../ui/avatar.js";
import { CallIcon } from "./icons.js";

interface Properties extends Pick<Participant, "state" | "isMuted" | "video" | "isSharingScreen"> {
  userId: number | undefined;
  name: string;
  isOwn?: boolean;
  children?: ReactNode;
}

/** One person's picture or avatar, with their name and state. */
export function Tile({
  userId,
  name,
  state,
  isMuted,
  video,
  isSharingScreen,
  isOwn = false,
  children,
}: Properties): ReactNode {
  const { t } = useUi();
  const note = {
    connecting: t.callConnecting,
    reconnecting: t.callReconnecting,
    failed: t.callNotConnected,
    connected: isSharingScreen ? t.sharedScreen : undefined,
    closed: undefined,
  }[state];
  return (
    <li className={`qr-call-tile is-${state} ${isOwn ? "is-own" : ""} ${isSharingScreen ? "is-screen" : ""}`}>
      {video && state === "connected" ? <Picture stream={video} /> : <UserAvatar user={userId} fallback={name} />}
      <p>
        {isMuted && (
          <span role="img" aria-label={t.microphoneMuted} title={t.microphoneMuted}>
            <CallIcon name="microphoneOff" />
          </span>
        )}
        <span>{note === undefined ? name : `${name} · ${note}`}</span>
      </p>
      {children}
    </li>
  );
}

function Picture({ stream }: { stream: MediaStream }): ReactNode {
  const element = useRef<HTMLVideoElement>(null);
  useEffect(() => {
    if (element.current) {
      element.current.srcObject = stream;
    }
  }, [stream]);
  return <video ref={element} autoPlay muted playsInline aria-hidden />;
}

/** Plays a participant's sound. It shows a button if the browser wants a click for that. */
export function Sound({ stream }: { stream: MediaStream }): ReactNode {
  const { t } = useUi();
  const element = useRef<HTMLAudioElement>(null);
  const [isBlocked, setIsBlocked] = useState(false);
  const play = () => {
    setIsBlocked(false);
    element.current?.play().catch((error: unknown) => {
      setIsBlocked(error instanceof DOMException && error.name === "NotAllowedError");
    });
  };
  useEffect(() => {
    if (element.current) {
      element.current.srcObject = stream;
      play();
    }
  }, [stream]);
  return (
    <>
      <audio ref={element} />
      {isBlocked && (
        <button className="qr-main" type="button" onClick={play}>
          {t.playCallSound}
        </button>
      )}
    </>
  );
}

import type { Call } from "@quorate/client";
import { type CSSProperties, type ReactNode, useEffect, useRef, useState } from "react";
import { useUi } from "../context/ui.js";
import { useStore } from "../ui/observable.js";
import { durationOf } from "./duration.js";
import { callErrorText, useCalls } from "./hooks.js";
import { IconButton } from "./icons.js";
import { Sound, Tile } from "./tile.js";
import { useTone } from "./tone.js";
import { useLayoutEffect } from "../ui/layout-effect.js";

/** The current call: its controls, and a tile for each person. */
export function CallView({ call }: { call: Call }): ReactNode {
  const { chat, t, nameOf, titleOf, showNotice } = useUi();
  const [isLarge, setIsLarge] = useState(false);
  const section = useRef<HTMLElement>(null);
  useCalls();
  useStore(chat);
  const { participants, connectedAt, isMuted, video, screen } = call;
  const isAlone = call.state === "joined" && participants.length === 0;
  useTone(isAlone && connectedAt === undefined ? "outgoing" : undefined);

  // Move the focus to the controls, and give it back afterwards unless the user has moved it.
  useLayoutEffect(() => {
    const [element, before] = [section.current, document.activeElement];
    element?.focus();
    return () => {
      if (before instanceof HTMLElement && element?.contains(document.activeElement)) {
        before.focus();
      }
    };
  }, []);

  // Nobody can read a screen in a small tile.
  const seesScreen = participants.some((one) => one.isSharingScreen);
  useLayoutEffect(() => {
    setIsLarge(seesScreen);
  }, [seesScreen]);
  const toggleScreen = () => {
    call.setScreenSharing(!screen).catch(() => {
      showNotice(t.screenNotShared);
    });
  };

  const room = chat.room(call.room);
  const title = room ? titleOf(room) : call.room;
  const status =
    call.state === "starting" ? t.callStarting : isAlone ? t.callWaiting : connectedAt ? undefined : t.callConnecting;
  const failed = participants.filter(({ state }) => state === "failed").map(({ user }) => nameOf(user, user));
  const hasVideo = (screen ?? video) !== undefined || participants.some((one) => one.video);
  // A failure shows as `call.deviceError`.
  const ignore = () => undefined;
  return (
    <section
      ref={section}
      className={`quorate qr-call ${hasVideo ? (isLarge ? "has-video is-large" : "has-video") : ""}`}
      aria-label={t.callWith(title)}
      tabIndex={-1}
    >
      <div className="qr-header">
        <div className="qr-title">
          <strong>{title}</strong>
          <small role="status">{status}</small>
          {status === undefined && connectedAt !== undefined && <Duration since={connectedAt} />}
        </div>
        {/* This button comes first, so that another person's camera moves no button under the user's finger. */}
        {hasVideo && (
          <IconButton
            icon={isLarge ? "shrink" : "enlarge"}
            label={isLarge ? t.shrinkCall : t.enlargeCall}
            onClick={() => {
              setIsLarge(!isLarge);
            }}
          />
        )}
        <IconButton
          className={isMuted ? "is-off" : ""}
          icon={isMuted ? "microphoneOff" : "microphone"}
          label={isMuted ? t.unmuteMicrophone : t.muteMicrophone}
          onClick={() => void call.setMuted(!isMuted).catch(ignore)}
        />
        <IconButton
          className={video ? "" : "is-off"}
          icon={video ? "camera" : "cameraOff"}
          label={video ? t.turnCameraOff : t.turnCameraOn}
          onClick={() => void call.setCamera(!video).catch(ignore)}
        />
        {call.canShareScreen && (
          <IconButton
            className={screen ? "is-on" : ""}
            icon="screen"
            label={screen ? t.stopSharingScreen : t.shareScreen}
            onClick={toggleScreen}
          />
        )}
        <IconButton
          className="qr-call-leave"
          icon="hangUp"
          label={t.leaveCall}
          onClick={() => {
            call.leave();
          }}
        />
      </div>
      <div className="qr-problem" role="alert">
        {call.state !== "starting" && call.deviceError && <p>{callErrorText(call.deviceError, t)}</p>}
        {failed.length > 0 && <p>{t.callBlocked(failed.join(", "))}</p>}
      </div>
      <ul className="qr-call-tiles" style={{ "--qr-tiles": participants.length + 1 } as CSSProperties}>
        {participants.map((one) => (
          <Tile key={`${one.userId}/${one.peer}`} {...one} name={nameOf(one.userId, one.user)}>
            {one.audio && <Sound stream={one.audio} />}
          </Tile>
        ))}
        <Tile
          userId={chat.me?.id}
          name={t.you}
          isMuted={isMuted}
          video={screen ?? video}
          isSharingScreen={screen !== undefined}
          state="connected"
          isOwn
        />
      </ul>
    </section>
  );
}

function Duration({ since }: { since: number }): ReactNode {
  const [now, setNow] = useState(Date.now);
  useEffect(() => {
    const timer = setInterval(() => {
      setNow(Date.now());
    }, 1000);
    return () => {
      clearInterval(timer);
    };
  }, []);
  return <small role="timer">{durationOf(now - since)}</small>;
}

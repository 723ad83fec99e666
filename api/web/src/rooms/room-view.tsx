import { QuorateError, type Room, type RoomInfo } from "@quorate/client";
import { Composer, MessageList, Thread, Typing, useMembers } from "@quorate/react";
import { SidePanel, UnsentText, isModerator, lazy, openRoom, useStore } from "@quorate/react/internal";
import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { canModerate, chat, errorText, runAction, titleOf, ui } from "../chat.js";
import { PinList, PublicRoom, ThreadList } from "../parts.js";
import { type Reports, useReports } from "./reports.js";
import { RoomHeader } from "./room-header.js";
import { type Side, hrefOf } from "../routing/route.js";
import { Successor } from "./successor.js";
import { t } from "../texts.js";
import { Topic } from "./topic.js";

const Members = lazy(async () => (await import("./panels/index.js")).Members);
const ReportList = lazy(async () => (await import("./panels/index.js")).ReportList);
const RoomSettings = lazy(async () => (await import("./panels/index.js")).RoomSettings);

interface Properties {
  name: string;
  side: Side | undefined;
  at: number | undefined;
}

export function RoomView({ name, side, at }: Properties): VNode {
  useStore(chat);
  const room = chat.room(name);
  return room ? (
    <OpenRoom key={room.summary.id} room={room} side={side} at={at} />
  ) : (
    <ClosedRoom key={name} name={name} at={at ?? (typeof side === "number" ? side : undefined)} />
  );
}

/** Shown for a room that is not in memory, because the user is not a member or the room was too inactive. */
function ClosedRoom({ name, at }: Omit<Properties, "side">): VNode {
  const [problem, setProblem] = useState<unknown>(undefined);
  const [info, setInfo] = useState<RoomInfo>();
  useEffect(() => {
    openRoom(chat, name, setInfo).catch(setProblem);
  }, [name]);
  if (info?.kind === "public") {
    return <PublicRoom info={info} at={at} />;
  }
  const code = problem instanceof QuorateError ? problem.code : undefined;
  const mayJoin = code === "not_a_member";
  return (
    <main class="empty" aria-label={name}>
      <h1 class="qr-visually-hidden">{name}</h1>
      <p role="status">
        {problem === undefined
          ? t.loading
          : mayJoin
            ? t.notInRoom(name)
            : code === "not_found"
              ? t.noSuchRoom(name)
              : errorText(problem)}
      </p>
      {problem !== undefined && <UnsentText of={name} />}
      {problem !== undefined && (
        <div class="qr-choices">
          <a class="button" href={hrefOf({ page: "home" })}>
            {t.back}
          </a>
          {mayJoin && (
            <button class="qr-main" type="button" onClick={() => void runAction(() => chat.join(name))}>
              {t.join}
            </button>
          )}
        </div>
      )}
    </main>
  );
}

function OpenRoom({ room, side, at }: { room: Room } & Omit<Properties, "name">): VNode {
  useStore(room);
  const members = useMembers(room);
  useEffect(() => {
    ui.state.watchPresence(members.map(({ user }) => user));
  }, [members]);
  const reports = useReports(room);
  return (
    <>
      <main class="qr-pane qr-conversation" aria-label={titleOf(room)}>
        <RoomHeader room={room} side={side} reportCount={reports.value?.length ?? 0} />
        <Topic of={room.summary} />
        {room.summary.matrix_call && (
          <p class="matrix-call" role="status">
            {t.matrixCall}
          </p>
        )}
        <MessageList room={room} at={typeof side === "number" ? undefined : at} />
        <Typing names={room.typing} />
        <Successor of={room.summary} />
        <Composer room={room} autoFocus />
      </main>
      {typeof side === "number" ? (
        <Thread key={side} room={room} seq={side} at={at} />
      ) : side === "threads" ? (
        <ThreadList room={room} />
      ) : side === "pins" ? (
        <PinList room={room} />
      ) : (
        side && <LazyPanel key={side} room={room} side={side} reports={reports} />
      )}
    </>
  );
}

function LazyPanel({
  room,
  side,
  reports,
}: {
  room: Room;
  side: "people" | "reports" | "settings";
  reports: Reports;
}): VNode {
  const title = { people: t.peopleHere, reports: t.reports, settings: t.roomSettings }[side];
  const isAllowed = { people: true, reports: isModerator(room), settings: canModerate(room) }[side];
  return (
    <SidePanel room={room} title={title}>
      {!isAllowed ? (
        <p class="qr-hint">{t.errors.forbidden}</p>
      ) : side === "people" ? (
        <Members room={room} />
      ) : side === "reports" ? (
        <ReportList room={room} reports={reports} />
      ) : (
        <RoomSettings room={room} />
      )}
    </SidePanel>
  );
}

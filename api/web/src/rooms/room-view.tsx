import { QuorateError, type Room } from "@quorate/client";
import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { RoomAvatar } from "../ui/avatar.js";
import { chat, errorText, canModerate, titleOf } from "../chat.js";
import { Composer } from "../messages/composer.js";
import { Icon } from "../ui/icons.js";
import { useStore } from "../ui/observable.js";
import { MEMBERS_MAX, useMembers } from "./members.js";
import { Messages } from "../messages/message-list.js";
import { runAction } from "../ui/notices.js";
import { MembersPanel } from "./members-panel.js";
import { type Side, hrefOf } from "../routing/route.js";
import { t } from "../texts.js";
import { ThreadBadges } from "../messages/thread-badges.js";
import { ThreadList, ThreadPanel } from "../messages/threads.js";
import { Typing } from "../messages/typing.js";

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
    <ClosedRoom key={name} name={name} />
  );
}

/** Shown for a room that is not in memory, because the user is not a member or the room was too inactive. */
function ClosedRoom({ name }: { name: string }): VNode {
  const [problem, setProblem] = useState<unknown>(undefined);
  useEffect(() => {
    chat.open(name).catch(setProblem);
  }, [name]);
  const code = problem instanceof QuorateError ? problem.code : undefined;
  const mayJoin = code === "not_a_member";
  return (
    <main class="empty" aria-label={name}>
      <p>
        {problem === undefined
          ? t.loading
          : mayJoin
            ? t.notInRoom(name)
            : code === "not_found"
              ? t.noSuchRoom(name)
              : errorText(problem)}
      </p>
      {problem !== undefined && (
        <div class="choices">
          <a class="button" href={hrefOf({ page: "home" })}>
            {t.back}
          </a>
          {mayJoin && (
            <button class="main" type="button" onClick={() => void runAction(() => chat.join(name))}>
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
  const members = useMembers(room.name);
  const [editing, setEditing] = useState<number | undefined>(undefined);
  const title = titleOf(room);
  const { threadUnread, threadMentions } = room;
  const threadNews = [
    ...(threadUnread > 0 ? [t.unreadReplies(threadUnread)] : []),
    ...(threadMentions > 0 ? [t.mentions(threadMentions)] : []),
  ];
  const hasAllMembers = members.length > 0 && members.length < MEMBERS_MAX;
  const here = { page: "room", room: room.name } as const;
  const toggle = (to: Side) => hrefOf({ ...here, side: side === to ? undefined : to });

  const editLast = () => {
    const own = room.messages.findLast(
      (message) => message.state === "sent" && message.sender_id === chat.me?.id && message.redacted_at === undefined,
    );
    setEditing(own?.seq);
  };

  return (
    <>
      <main class="conversation" aria-label={title}>
        <header>
          <a class="plain back" href={hrefOf({ page: "home" })} aria-label={t.back}>
            <Icon name="back" />
          </a>
          <RoomAvatar room={room} />
          <div class="title">
            <h1>{title}</h1>
            <small>
              {room.peer === undefined
                ? t.members(hasAllMembers ? members.length : room.summary.member_count)
                : t[chat.presence(room.peer)?.state ?? "offline"]}
            </small>
          </div>
          <a
            class="plain"
            href={hrefOf({ page: "search", query: { room: room.name } })}
            aria-label={t.searchHere}
            title={t.searchHere}
          >
            <Icon name="find" />
          </a>
          <a
            class="plain"
            href={toggle("threads")}
            aria-label={threadNews.length > 0 ? `${t.threads}: ${threadNews.join(", ")}` : t.threads}
            title={t.threads}
          >
            <Icon name="thread" />
            <ThreadBadges unread={threadUnread} mentions={threadMentions} following />
          </a>
          <a class="plain" href={toggle("people")} aria-label={t.peopleHere} title={t.peopleHere}>
            <Icon name="people" />
          </a>
        </header>
        <Messages
          room={room}
          at={typeof side === "number" ? undefined : at}
          editing={editing}
          setEditing={setEditing}
        />
        <Typing names={room.typing} />
        {room.maySend ? (
          <Composer
            draftId={room.name}
            label={room.peer === undefined ? t.messageTo(title) : t.messageToPerson(title)}
            members={members}
            mayMentionAll={canModerate(room)}
            send={(message) => void runAction(() => room.send(message))}
            type={(isTyping) => {
              room.setTyping(isTyping);
            }}
            editLast={editLast}
          />
        ) : (
          <p class="hint">{t.readOnly}</p>
        )}
      </main>
      {side === "people" && <MembersPanel room={room} members={members} />}
      {side === "threads" && <ThreadList room={room} />}
      {typeof side === "number" && <ThreadPanel key={side} room={room} seq={side} at={at} members={members} />}
    </>
  );
}

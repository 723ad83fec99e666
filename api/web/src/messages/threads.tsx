import type { Room } from "@quorate/client";
import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { UserAvatar } from "../ui/avatar.js";
import { chat, errorText, canModerate, nameOf } from "../chat.js";
import { Composer } from "./composer.js";
import { summaryOf } from "../files/format.js";
import { MessageFiles } from "../files/message-files.js";
import { useStore } from "../ui/observable.js";
import type { Member } from "../rooms/members.js";
import { Messages } from "./message-list.js";
import { runAction } from "../ui/notices.js";
import { SidePanel } from "../rooms/side-panel.js";
import { hrefOf } from "../routing/route.js";
import { t } from "../texts.js";
import { shortTimeOf } from "../ui/time.js";
import { trackReply } from "./unsent.js";

interface ThreadProperties {
  room: Room;
  seq: number;
  at: number | undefined;
  members: readonly Member[];
}

export function ThreadPanel({ room, seq, at, members }: ThreadProperties): VNode {
  const thread = room.thread(seq);
  useStore(thread);
  const [editing, setEditing] = useState<number | undefined>(undefined);
  const { root, isFollowing } = thread;
  const follow = root && (
    <button type="button" class="link" onClick={() => void runAction(() => thread.follow(!isFollowing))}>
      {isFollowing ? t.unfollow : t.follow}
    </button>
  );
  return (
    <SidePanel room={room} title={t.thread} action={follow}>
      {root && (
        <blockquote>
          <UserAvatar user={root.sender_id} fallback={root.sender} />
          <p>
            <strong>{nameOf(root.sender_id, root.sender)}</strong>{" "}
            <time dateTime={root.sent_at}>{shortTimeOf(root.sent_at)}</time>
          </p>
          <p class="text">{root.redacted_at === undefined ? root.text : t.removed}</p>
          {root.files && <MessageFiles files={root.files} />}
        </blockquote>
      )}
      <Messages room={room} thread={thread} at={at} editing={editing} setEditing={setEditing} />
      {room.maySend ? (
        <Composer
          draftId={`${room.name}/${seq}`}
          label={t.replyHere}
          members={members}
          mayMentionAll={canModerate(room)}
          send={(message) => {
            trackReply(room, seq);
            void runAction(() => thread.send(message));
          }}
          type={(isTyping) => {
            room.setTyping(isTyping);
          }}
          editLast={() => {
            const own = thread.messages.findLast(
              (message) => message.state === "sent" && message.sender_id === chat.me?.id,
            );
            setEditing(own?.seq);
          }}
        />
      ) : (
        <p class="hint">{t.readOnly}</p>
      )}
    </SidePanel>
  );
}

type Listed = Awaited<ReturnType<typeof threadsOf>>[number];

async function threadsOf(room: string) {
  const { threads } = await chat.quorate.get("/v1/rooms/{room}/threads", { path: { room }, query: { limit: 50 } });
  return threads;
}

/** Lists the room's threads, those with the newest replies first. */
export function ThreadList({ room }: { room: Room }): VNode {
  const [threads, setThreads] = useState<readonly Listed[] | undefined>(undefined);
  const [problem, setProblem] = useState("");
  useEffect(() => {
    const load = () => {
      threadsOf(room.name).then(setThreads, (error: unknown) => {
        setProblem(errorText(error));
      });
    };
    load();
    return chat.on("message", ({ room: where, thread }) => {
      if (where === room.name && thread !== undefined) {
        load();
      }
    });
  }, [room]);
  return (
    <SidePanel room={room} title={t.threads}>
      <div class="scroll-area">
        {!threads && <p class="hint">{problem || t.loading}</p>}
        {threads?.length === 0 && <p class="hint">{t.noThreads}</p>}
        <ul class="threads">
          {threads?.map(({ message, replies, unread }) => (
            <li key={message.seq}>
              <a href={hrefOf({ page: "room", room: room.name, side: message.seq })}>
                <UserAvatar user={message.sender_id} fallback={message.sender} />
                <strong>{nameOf(message.sender_id, message.sender)}</strong>
                <span class="last">{message.redacted_at === undefined ? summaryOf(message) : t.removed}</span>
                <small>{t.replies(replies)}</small>
                {unread > 0 && (
                  <span class="badge" role="img" aria-label={t.unread(unread)}>
                    {unread}
                  </span>
                )}
              </a>
            </li>
          ))}
        </ul>
      </div>
    </SidePanel>
  );
}

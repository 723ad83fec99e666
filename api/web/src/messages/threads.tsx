import type { Message, Room, ThreadInfo } from "@quorate/client";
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
import { runAction, showNotice } from "../ui/notices.js";
import { SidePanel } from "../rooms/side-panel.js";
import { hrefOf } from "../routing/route.js";
import { t } from "../texts.js";
import { ThreadBadges } from "./thread-badges.js";
import { shortTimeOf } from "../ui/time.js";
import { trackReply } from "./unsent.js";

const LIST_PAGE = 50;

/** Whether this is the stand-in for a root message that retention has removed. An erased user's message has an id. */
function isExpired({ sender, sender_id }: Message): boolean {
  return sender === "(erased)" && sender_id === undefined;
}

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
  const follow = async (wanted: boolean) => {
    await thread.follow(wanted);
    if (thread.isFollowing === undefined) {
      showNotice(wanted ? t.followed : t.unfollowed);
    }
  };
  // Nodes do not say before the first reply whether the user follows, so both actions are offered until then.
  const actions = [true, false]
    .filter((wanted) => root && wanted !== isFollowing)
    .map((wanted) => (
      <button type="button" class="link" onClick={() => void runAction(() => follow(wanted))}>
        {wanted ? t.follow : t.unfollow}
      </button>
    ));
  return (
    <SidePanel room={room} title={t.thread} action={actions}>
      {root && isExpired(root) && <blockquote class="is-expired">{t.rootExpired}</blockquote>}
      {root && !isExpired(root) && (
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

/** Lists the room's threads: first the unread ones, and within each part those with the newest replies first. */
export function ThreadList({ room }: { room: Room }): VNode {
  const { threadList, unreadThreadList } = room;
  useStore(threadList);
  useStore(unreadThreadList);
  const [pages, setPages] = useState(1);
  const [problem, setProblem] = useState("");
  const [isMarking, setIsMarking] = useState(false);
  const unread = unreadThreadList.threads ?? [];
  // The list of all threads repeats the unread ones, so it needs that many more.
  const count = (pages + Math.ceil(unread.length / LIST_PAGE)) * LIST_PAGE;
  useEffect(() => {
    setProblem("");
    Promise.all([threadList.load(count), unreadThreadList.load()]).catch((error: unknown) => {
      setProblem(errorText(error));
    });
  }, [room, count]);

  const unreadSeqs = new Set(unread.map(({ message }) => message.seq));
  const others = threadList.threads?.filter(({ message }) => !unreadSeqs.has(message.seq));
  const markAll = async () => {
    setIsMarking(true);
    await runAction(() => unreadThreadList.markRead());
    setIsMarking(false);
  };
  const action = unread.length > 0 && (
    <button type="button" class="link" disabled={isMarking} onClick={() => void markAll()}>
      {t.markAllRead}
    </button>
  );
  return (
    <SidePanel room={room} title={t.threads} action={action}>
      <div class="scroll-area">
        <ul class="threads">
          {[...unread, ...(others ?? [])].map((thread) => (
            <ThreadLink
              key={thread.message.seq}
              room={room}
              thread={thread}
              isUnread={unreadSeqs.has(thread.message.seq)}
            />
          ))}
        </ul>
        <p class="hint">
          {problem || (!others ? t.loading : others.length + unread.length === 0 ? t.noThreads : "")}
          {threadList.hasMore && threadList.isFull && t.olderThreads}
        </p>
        {threadList.hasMore && !threadList.isFull && (
          <p class="hint">
            <button
              type="button"
              onClick={() => {
                setPages(pages + 1);
              }}
            >
              {t.moreResults}
            </button>
          </p>
        )}
      </div>
    </SidePanel>
  );
}

function ThreadLink({ room, thread, isUnread }: { room: Room; thread: ThreadInfo; isUnread: boolean }): VNode {
  const { message, replies } = thread;
  return (
    <li>
      <a href={hrefOf({ page: "room", room: room.name, side: message.seq })}>
        {isExpired(message) ? (
          <span class="last">{t.rootExpired}</span>
        ) : (
          <>
            <UserAvatar user={message.sender_id} fallback={message.sender} />
            <strong>{nameOf(message.sender_id, message.sender)}</strong>
            <span class="last">{message.redacted_at === undefined ? summaryOf(message) : t.removed}</span>
          </>
        )}
        <small>{t.replies(replies)}</small>
        {isUnread && <ThreadBadges {...thread} />}
      </a>
    </li>
  );
}

import type { Message, Room } from "@quorate/client";
import type { ReactNode } from "react";
import { useUi } from "../context/ui.js";
import { SidePanel } from "../rooms/side-panel.js";
import { useStore } from "../ui/observable.js";
import { Composer } from "../composer/composer.js";
import { MessageCard } from "./message-card.js";
import { MessageList } from "./message-list.js";

/** Whether this is the stand-in for a root message that retention has removed. An erased user's message has an id. */
export function isExpired({ sender, sender_id }: Message): boolean {
  return sender === "(erased)" && sender_id === undefined;
}

export interface ThreadProps {
  room: Room;
  /** The seq of the message that began the thread. */
  seq: number;
  /** The seq of the reply to scroll to, instead of the first unread one. */
  at?: number;
  /** If set, the thread has a close button. */
  onClose?: () => void;
}

/** A message with its replies, and a composer for more. */
export function Thread({ room, seq, at, onClose }: ThreadProps): ReactNode {
  const { chat, t, components, showNotice, runAction } = useUi();
  const { Composer: Field = Composer } = components;
  const thread = room.thread(seq);
  useStore(chat);
  useStore(thread);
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
      <button
        key={String(wanted)}
        type="button"
        className="qr-link"
        onClick={() => void runAction(() => follow(wanted))}
      >
        {wanted ? t.follow : t.unfollow}
      </button>
    ));
  return (
    <SidePanel room={room} title={t.thread} action={actions} onClose={onClose}>
      {root && isExpired(root) && <blockquote className="qr-thread-root is-expired">{t.rootExpired}</blockquote>}
      {root && !isExpired(root) && (
        <div className="qr-thread-root">
          <MessageCard message={root} />
        </div>
      )}
      <MessageList room={room} thread={seq} at={at} />
      <Field room={room} thread={seq} autoFocus />
    </SidePanel>
  );
}

import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { chat, errorText, nameOf, titleOf } from "../chat.js";
import { summaryOf } from "../files/format.js";
import { Observable, useStore } from "./observable.js";
import { t } from "../texts.js";

/** The delay before a lost connection is shown. A failover takes much less, so users do not notice one. */
const OFFLINE_DELAY_MS = 2500;
const SHOWN_MS = 6000;
/** The number of announced messages that stay in the page, because a screen reader may still be reading them. */
const ANNOUNCEMENTS_MAX = 10;

const notice = new Observable<{ text: string } | undefined>(undefined);

/** Shows a notice that disappears by itself. */
export function showNotice(text: string): void {
  const shown = { text };
  notice.value = shown;
  setTimeout(() => {
    if (notice.value === shown) {
      notice.value = undefined;
    }
  }, SHOWN_MS);
}

/** Runs a user's action and shows a notice if it fails. Returns whether it succeeded. */
export async function runAction(work: () => Promise<unknown>): Promise<boolean> {
  try {
    await work();
    return true;
  } catch (error) {
    showNotice(errorText(error));
    return false;
  }
}

/** Returns whether the connection has been down for longer than a failover takes. */
function useIsOffline(): boolean {
  useStore(chat);
  const isConnecting = chat.status === "connecting";
  const [isOffline, setIsOffline] = useState(false);
  useEffect(() => {
    if (!isConnecting) {
      setIsOffline(false);
      return;
    }
    const timer = setTimeout(() => {
      setIsOffline(true);
    }, OFFLINE_DELAY_MS);
    return () => {
      clearTimeout(timer);
    };
  }, [isConnecting]);
  return isOffline;
}

export function Notices(): VNode {
  useStore(notice);
  const isOffline = useIsOffline();
  const [wasOffline, setWasOffline] = useState(false);
  useEffect(() => {
    if (wasOffline && !isOffline && chat.status === "online") {
      showNotice(t.reachable);
    }
    setWasOffline(isOffline);
  }, [isOffline]);
  return (
    <div class="notices" role="status">
      {isOffline && <p>{t.unreachable}</p>}
      {notice.value && <p>{notice.value.text}</p>}
    </div>
  );
}

interface Announcement {
  readonly key: string;
  readonly text: string;
}

/** Announces new messages to screen readers: all in the open room, and mentions of the user in other rooms. */
export function Announcer({ open }: { open: string | undefined }): VNode {
  const [announcements, setAnnouncements] = useState<readonly Announcement[]>([]);
  useEffect(
    () =>
      chat.on("message", (message) => {
        const { room: name, seq, sender, sender_id, mentions } = message;
        const text = summaryOf(message);
        const me = chat.me;
        const isMentioned = me !== undefined && (mentions === "room" || mentions?.includes(me.user) === true);
        const room = chat.room(name);
        if (text === "" || sender_id === me?.id || !room || (name !== open && !isMentioned)) {
          return;
        }
        const who = nameOf(sender_id, sender);
        const line = name === open ? `${who}: ${text}` : `${who} (${titleOf(room)}): ${text}`;
        setAnnouncements((before) => [...before, { key: `${name}/${seq}`, text: line }].slice(-ANNOUNCEMENTS_MAX));
      }),
    [open],
  );
  return (
    <div class="visually-hidden" role="log" aria-live="polite">
      {announcements.map(({ key, text }) => (
        <p key={key}>{text}</p>
      ))}
    </div>
  );
}

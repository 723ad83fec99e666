import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { chat, explain, nameOf, titleOf } from "./chat.js";
import { gistOf } from "./files/describe.js";
import { Live, useStore } from "./live.js";
import { t } from "./texts.js";

/** The delay before a lost connection is shown. A failover takes much less, so users do not notice one. */
const CALM_MS = 2500;
const SHOWN_MS = 6000;
/** The number of announced messages that stay in the page, because a screen reader may still be reading them. */
const SAID_MAX = 10;

const word = new Live<{ text: string } | undefined>(undefined);

/** Shows a notice that disappears by itself. */
export function say(text: string): void {
  const said = { text };
  word.value = said;
  setTimeout(() => {
    if (word.value === said) {
      word.value = undefined;
    }
  }, SHOWN_MS);
}

/** Runs a user's action and shows a notice if it fails. Returns whether it succeeded. */
export async function attempt(work: () => Promise<unknown>): Promise<boolean> {
  try {
    await work();
    return true;
  } catch (error) {
    say(explain(error));
    return false;
  }
}

/** Returns whether the connection has been down for longer than a failover takes. */
function useIsCutOff(): boolean {
  useStore(chat);
  const isConnecting = chat.status === "connecting";
  const [isCutOff, setIsCutOff] = useState(false);
  useEffect(() => {
    if (!isConnecting) {
      setIsCutOff(false);
      return;
    }
    const timer = setTimeout(() => {
      setIsCutOff(true);
    }, CALM_MS);
    return () => {
      clearTimeout(timer);
    };
  }, [isConnecting]);
  return isCutOff;
}

export function Notices(): VNode {
  useStore(word);
  const isCutOff = useIsCutOff();
  const [wasCutOff, setWasCutOff] = useState(false);
  useEffect(() => {
    if (wasCutOff && !isCutOff && chat.status === "online") {
      say(t.reachable);
    }
    setWasCutOff(isCutOff);
  }, [isCutOff]);
  return (
    <div class="notices" role="status">
      {isCutOff && <p>{t.unreachable}</p>}
      {word.value && <p>{word.value.text}</p>}
    </div>
  );
}

interface Said {
  readonly key: string;
  readonly text: string;
}

/** Announces new messages to screen readers: all in the open room, and mentions of the user in other rooms. */
export function Announcer({ open }: { open: string | undefined }): VNode {
  const [said, setSaid] = useState<readonly Said[]>([]);
  useEffect(
    () =>
      chat.on("message", (message) => {
        const { room: name, seq, sender, sender_id, mentions } = message;
        const text = gistOf(message);
        const me = chat.me;
        const isCalled = me !== undefined && (mentions === "room" || mentions?.includes(me.user) === true);
        const room = chat.room(name);
        if (text === "" || sender_id === me?.id || !room || (name !== open && !isCalled)) {
          return;
        }
        const who = nameOf(sender_id, sender);
        const line = name === open ? `${who}: ${text}` : `${who} (${titleOf(room)}): ${text}`;
        setSaid((before) => [...before, { key: `${name}/${seq}`, text: line }].slice(-SAID_MAX));
      }),
    [open],
  );
  return (
    <div class="only-heard" role="log" aria-live="polite">
      {said.map(({ key, text }) => (
        <p key={key}>{text}</p>
      ))}
    </div>
  );
}

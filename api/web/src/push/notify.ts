// Shows system notifications while the page is open, if the user has turned them on.

import type { Message, NotificationRules } from "@quorate/client";
import { chat, nameOf, titleOf } from "../chat.js";
import { gistOf } from "../files/describe.js";
import { Live } from "../live.js";
import { go, hrefOf } from "../route.js";
import { onDevice } from "../storage.js";
import { worker } from "./device.js";
import { permits } from "./rules.js";

const KEY = "quorate.notify";
/** How long the rules are cached. A change made on another device takes effect here after this time. */
const RULES_KEPT_MS = 60_000;
/** Older messages cause no notification. They were imported, or arrived while the machine was asleep. */
const NEWS_MAX_MS = 3_600_000;
const canNotify = "Notification" in window;

export const notifies = new Live(
  canNotify && Notification.permission === "granted" && onDevice?.getItem(KEY) === "yes",
);

/** Turns notifications on or off. Returns false if the browser denies the permission. */
export async function setNotifies(wanted: boolean): Promise<boolean> {
  const isGranted = wanted && (await mayNotify());
  onDevice?.setItem(KEY, isGranted ? "yes" : "no");
  notifies.value = isGranted;
  return isGranted || !wanted;
}

export async function mayNotify(): Promise<boolean> {
  return canNotify && (await Notification.requestPermission()) === "granted";
}

interface Wishes {
  rules: NotificationRules;
  blocked: readonly { user: string }[];
}

let known: { user: number; until: number; wishes: Promise<Wishes> } | undefined;

export function forgetRules(): void {
  known = undefined;
}

function wishesOf(user: number): Promise<Wishes> {
  const before = known?.user === user ? known : undefined;
  if (before && before.until > Date.now()) {
    return before.wishes;
  }
  const wishes = Promise.all([chat.notifications.rules(), chat.quorate.get("/v1/me/blocked")]).then(
    ([rules, { blocked }]) => ({ rules, blocked }),
    () => before?.wishes ?? { rules: { level: "mentions" as const }, blocked: [] },
  );
  known = { user, until: Date.now() + RULES_KEPT_MS, wishes };
  return wishes;
}

async function notify(message: Message): Promise<void> {
  const { room: name, seq, thread, sender, sender_id, mentions } = message;
  const [room, { me }, text] = [chat.room(name), chat, gistOf(message)];
  if (!notifies.value || document.hasFocus() || !room || !me || text === "" || sender_id === me.id) {
    return;
  }
  const isCalled = mentions === "room" || mentions?.includes(me.user) === true;
  const isDirect = room.summary.kind === "direct";
  if (
    room.summary.muted === true
    || message.kind === "system"
    || Date.now() - Date.parse(message.sent_at) > NEWS_MAX_MS
  ) {
    return;
  }
  const { rules, blocked } = await wishesOf(me.id);
  if (
    blocked.some(({ user }) => user === sender)
    || !permits(rules, isDirect ? "direct" : isCalled ? "mention" : "message", new Date())
  ) {
    return;
  }
  const who = nameOf(sender_id, sender);
  const title = isDirect ? who : `${who} (${titleOf(room)})`;
  const route = { page: "room", room: name, side: thread, at: seq } as const;
  const options = { body: text.slice(0, 200), icon: "page/icon.svg", tag: name, data: hrefOf(route) };
  try {
    const notification = new Notification(title, options);
    notification.onclick = () => {
      window.focus();
      go(route);
      notification.close();
    };
  } catch {
    // On phones, only a service worker may show notifications.
    await (await worker()).showNotification(title, options);
  }
}

chat.on("message", (message) => void notify(message));
chat.on("blocked", forgetRules);

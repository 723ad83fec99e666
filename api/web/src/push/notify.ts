// Shows system notifications while the page is open, if the user has turned them on.

import {
  Calls,
  type FeedEvents,
  type IncomingCall,
  type Message,
  type NotificationRules,
  type Room,
  mentionsUser,
} from "@quorate/client";
import { Observable } from "@quorate/react/internal";
import { chat, nameOf, summaryOf, titleOf } from "../chat.js";
import { type Route, navigate, hrefOf } from "../routing/route.js";
import { localStore } from "../storage.js";
import { t } from "../texts.js";
import { callOptions, callTagOf } from "./call.js";
import { isPushEnabled, registeredWorker, worker } from "./device.js";
import { permits } from "./rules.js";

const KEY = "quorate.notify";
/**
 * How long the user's notification settings are cached. A change made on another device takes effect here after this
 * time.
 */
const RULES_CACHE_MS = 60_000;
/**
 * Messages older than this cause no notification. Such messages were imported, or arrived while the machine was asleep.
 */
const MESSAGE_AGE_MAX_MS = 3_600_000;
const canNotify = "Notification" in window;

export const isNotifyEnabled = new Observable(
  canNotify && Notification.permission === "granted" && localStore?.getItem(KEY) === "yes",
);

/** Turns notifications on or off. Returns false if the browser denies the permission. */
export async function setNotifyEnabled(wanted: boolean): Promise<boolean> {
  const isGranted = wanted && (await requestPermission());
  localStore?.setItem(KEY, isGranted ? "yes" : "no");
  isNotifyEnabled.value = isGranted;
  return isGranted || !wanted;
}

export async function requestPermission(): Promise<boolean> {
  return canNotify && (await Notification.requestPermission()) === "granted";
}

interface PushSettings {
  rules: NotificationRules;
  blocked: readonly { user: string }[];
}

let cache: { user: number; until: number; settings: Promise<PushSettings> } | undefined;

export function clearSettingsCache(): void {
  cache = undefined;
}

function settingsOf(user: number): Promise<PushSettings> {
  const before = cache?.user === user ? cache : undefined;
  if (before && before.until > Date.now()) {
    return before.settings;
  }
  const settings = Promise.all([chat.notifications.rules(), chat.quorate.get("/v1/me/blocked")]).then(
    ([rules, { blocked }]) => ({ rules, blocked }),
    () => before?.settings ?? { rules: { level: "mentions" as const }, blocked: [] },
  );
  cache = { user, until: Date.now() + RULES_CACHE_MS, settings };
  return settings;
}

async function settingsIn({ summary }: Room, user: number): Promise<PushSettings> {
  const { rules, blocked } = await settingsOf(user);
  return { rules: { ...rules, level: summary.level ?? rules.level }, blocked };
}

async function isFollowed({ room, thread: seq }: Message): Promise<boolean> {
  if (seq === undefined) {
    return false;
  }
  const page = chat.quorate.get("/v1/rooms/{room}/threads/{seq}", { path: { room, seq }, query: { limit: 1 } });
  return page.then(
    ({ following }) => following,
    () => false,
  );
}

/** Asks a node, because any member can send a message that looks like a call. */
async function isRinging({ kind, room, seq }: Message): Promise<boolean> {
  const ask = () => chat.quorate.get("/v1/rooms/{room}/calls/{seq}", { path: { room, seq } }).catch(() => undefined);
  return kind === "call" && ((await ask())?.ring_ms ?? 0) > 0;
}

async function notify(message: Message, at = message.sent_at): Promise<void> {
  const { room: name, seq, thread, sender, sender_id } = message;
  const [room, { me }, text] = [chat.room(name), chat, summaryOf(message)];
  if (!isNotifyEnabled.value || document.hasFocus() || !room || !me || text === "" || sender_id === me.id) {
    return;
  }
  const isMentioned = mentionsUser(message, me);
  const isDirect = room.summary.kind === "direct";
  if (
    room.summary.muted === true
    || message.kind === "system"
    || Date.now() - Date.parse(at) > MESSAGE_AGE_MAX_MS
    || (await isRinging(message))
  ) {
    return;
  }
  const { rules, blocked } = await settingsIn(room, me.id);
  // A reply in a followed thread notifies at the same levels as a mention.
  const isForUser = isDirect || isMentioned || (rules.level === "mentions" && (await isFollowed(message)));
  if (blocked.some(({ user }) => user === sender) || !permits(rules, isForUser ? "mention" : "message", new Date())) {
    return;
  }
  const route = { page: "room", room: name, side: thread, at: seq } as const;
  await show(nameOf(sender_id, sender), room, route, { body: text.slice(0, 200), tag: name });
}

/** Asks a node, because only the first edit that mentions the user notifies. */
async function notifyOfEdit({ rev, mentions, attributes }: FeedEvents["edit"]): Promise<void> {
  const isMentioned = mentionsUser({ mentions, attributes }, chat.me);
  if (isMentioned && isNotifyEnabled.value && !document.hasFocus()) {
    const page = await chat.quorate.mentions.list({ unread: mentions !== "room" }).catch(() => undefined);
    const message = page?.mentions.find((one) => one.rev === rev)?.message;
    await (message && notify(message, message.edited_at));
  }
}

/** Returns the notification, unless the worker had to show it. */
async function show(
  who: string,
  room: Room,
  route: Route,
  content: NotificationOptions,
): Promise<Notification | undefined> {
  const title = room.summary.kind === "direct" ? who : `${who} (${titleOf(room)})`;
  const options = { ...content, icon: "page/icon.svg", data: hrefOf(route) };
  try {
    const notification = new Notification(title, options);
    notification.onclick = () => {
      window.focus();
      navigate(route);
      notification.close();
    };
    return notification;
  } catch {
    // On phones, only a service worker may show notifications.
    await (await worker()).showNotification(title, options);
    return undefined;
  }
}

async function notifyOfCall({ room: name, from, video }: IncomingCall): Promise<Notification | undefined> {
  const [room, { me }] = [chat.room(name), chat];
  // Nodes push a ringing call even while the page is open, and the worker then shows it.
  if (!isNotifyEnabled.value || isPushEnabled.value || document.hasFocus() || !room || !me) {
    return undefined;
  }
  return permits((await settingsIn(room, me.id)).rules, "mention", new Date())
    ? show(nameOf(from, from), room, { page: "room", room: name }, callOptions(name, video, t))
    : undefined;
}

async function closeInWorker(matches: (tag: string) => boolean): Promise<void> {
  const registration = "serviceWorker" in navigator ? await registeredWorker() : undefined;
  for (const notification of (await registration?.getNotifications()) ?? []) {
    if (matches(notification.tag)) {
      notification.close();
    }
  }
}

const calls = Calls.of(chat);
/** The notification of each room in which a call rings. */
const ringing = new Map<string, Promise<Notification | undefined>>();

/** Shows a call for as long as it rings. */
function followCalls(): void {
  for (const [room, shown] of ringing) {
    if (!calls.incoming.some((call) => call.room === room)) {
      ringing.delete(room);
      shown
        .then((notification) => {
          notification?.close();
          return closeInWorker((tag) => tag === callTagOf(room));
        })
        .catch(() => undefined);
    }
  }
  for (const call of calls.incoming.filter(({ room }) => !ringing.has(room))) {
    ringing.set(
      call.room,
      notifyOfCall(call).catch(() => undefined),
    );
  }
}

/** A page that has the focus rings by itself. The worker may still show calls that ended while the page was closed. */
function closeCallsIfFocused(): void {
  if (document.hasFocus()) {
    closeInWorker((tag) => tag.startsWith(callTagOf(""))).catch(() => undefined);
  }
}

calls.subscribe(followCalls);
addEventListener("focus", closeCallsIfFocused);
closeCallsIfFocused();
chat.on("message", (message) => void notify(message));
chat.on("edit", (edit) => void notifyOfEdit(edit));
chat.on("blocked", clearSettingsCache);

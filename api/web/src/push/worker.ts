// The service worker. It shows pushed notifications and opens the message on a click. It has no token or cache.

import type { PushMessage } from "@quorate/client";
import { hrefOf } from "../routing/url.js";

// TypeScript cannot load the DOM and worker types together, so the few worker types in use are declared here.
interface ExtendableEvent {
  waitUntil(work: Promise<unknown>): void;
}
interface WindowClient {
  url: string;
  focus(): Promise<unknown>;
  postMessage(message: unknown): void;
}
interface Events {
  install: ExtendableEvent;
  push: ExtendableEvent & { data: { json(): PushMessage } | null };
  notificationclick: ExtendableEvent & { notification: Notification };
}
declare const self: {
  registration: ServiceWorkerRegistration;
  clients: { matchAll(options: object): Promise<WindowClient[]>; openWindow(url: string): Promise<unknown> };
  skipWaiting(): Promise<void>;
  addEventListener<Name extends keyof Events>(name: Name, listener: (event: Events[Name]) => void): void;
};

interface NotificationData {
  href: string;
  /** The ids of this push and of those that it has replaced, by which the worker recognizes a repetition. */
  ids: string[];
}
/** The number of ids that a notification keeps. A repetition of an older push is shown like a new one. */
const IDS_MAX = 100;

self.addEventListener("install", (event) => {
  event.waitUntil(self.skipWaiting());
});

self.addEventListener("push", (event) => {
  if (event.data) {
    event.waitUntil(show(event.data.json()));
  }
});

self.addEventListener("notificationclick", (event) => {
  event.notification.close();
  // The page's own notifications hold only the link.
  const data = event.notification.data as NotificationData | string;
  event.waitUntil(open(typeof data === "string" ? data : data.href));
});

async function show({ id, room, title = room, seq, thread, sender, text, file, reason }: PushMessage): Promise<void> {
  // With the room as its tag, a notification replaces the previous one from that room.
  const common = { icon: "icon.svg", tag: room };
  const [before] = await self.registration.getNotifications({ tag: room }).catch(() => []);
  const { ids = [] } = (before?.data ?? {}) as Partial<NotificationData>;
  if (before && ids.includes(id)) {
    // Browsers require a notification for every push. So a repetition shows the present one again, without a sound.
    const again = { ...common, body: before.body, data: before.data as unknown, silent: true };
    return self.registration.showNotification(before.title, again);
  }
  // Bidirectional control characters in a file's name can disguise a program as a picture.
  const attachment = file === undefined ? "" : `📎 ${file.replace(/\p{Bidi_Control}/gu, "")}`;
  const data: NotificationData = {
    href: hrefOf({ page: "room", room, side: thread, at: seq }),
    ids: [...ids, id].slice(-IDS_MAX),
  };
  const options = { ...common, body: `${text}\n${attachment}`.trim() || "📎", renotify: true, data };
  return self.registration.showNotification(reason === "direct" ? sender : `${sender} (${title})`, options);
}

async function open(hash: string): Promise<void> {
  const home = new URL("..", self.registration.scope);
  const pages = await self.clients.matchAll({ type: "window", includeUncontrolled: true });
  const page = pages.find(({ url }) => new URL(url).pathname === home.pathname);
  if (page) {
    page.postMessage(hash);
    await page.focus();
  } else {
    await self.clients.openWindow(home.href + hash);
  }
}

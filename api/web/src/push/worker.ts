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
  event.waitUntil(open(String(event.notification.data)));
});

function show({ room, title = room, seq, thread, sender, text, reason }: PushMessage): Promise<void> {
  const options = {
    // A message without text consists of attached files, so show a paper clip.
    body: text || "📎",
    icon: "icon.svg",
    // With the room as its tag, a notification replaces the previous one from that room.
    tag: room,
    renotify: true,
    data: hrefOf({ page: "room", room, side: thread, at: seq }),
  };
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

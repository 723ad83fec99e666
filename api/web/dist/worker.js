/* Built from api/web/src by "npm run build". */

// src/routing/url.ts
function hrefOf(route) {
  switch (route.page) {
    case "home":
      return "#/";
    case "cluster":
      return "#/cluster";
    case "search":
      return `#/search${queryOf(route.query ?? {})}`;
    case "room": {
      const side = route.side === void 0 ? "" : `/${route.side}`;
      return `#/room/${encodeURIComponent(route.room)}${side}${queryOf({ at: String(route.at ?? "") })}`;
    }
  }
}
function queryOf(values) {
  const queryString = new URLSearchParams(Object.entries(values).filter(([, value]) => value !== "")).toString();
  return queryString === "" ? "" : `?${queryString}`;
}

// src/push/worker.ts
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
function show({ room, title = room, seq, thread, sender, text, reason }) {
  const options = {
    // A message without text consists of attached files, so show a paper clip.
    body: text || "📎",
    icon: "icon.svg",
    // With the room as its tag, a notification replaces the previous one from that room.
    tag: room,
    renotify: true,
    data: hrefOf({ page: "room", room, side: thread, at: seq })
  };
  return self.registration.showNotification(reason === "direct" ? sender : `${sender} (${title})`, options);
}
async function open(hash) {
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

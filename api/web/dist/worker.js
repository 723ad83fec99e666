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
var IDS_MAX = 100;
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
  const data = event.notification.data;
  event.waitUntil(open(typeof data === "string" ? data : data.href));
});
async function show({ id, room, title = room, seq, thread, sender, text, file, reason }) {
  const common = { icon: "icon.svg", tag: room };
  const [before] = await self.registration.getNotifications({ tag: room }).catch(() => []);
  const { ids = [] } = before?.data ?? {};
  if (before && ids.includes(id)) {
    const again = { ...common, body: before.body, data: before.data, silent: true };
    return self.registration.showNotification(before.title, again);
  }
  const attachment = file === void 0 ? "" : `📎 ${file.replace(/\p{Bidi_Control}/gu, "")}`;
  const data = {
    href: hrefOf({ page: "room", room, side: thread, at: seq }),
    ids: [...ids, id].slice(-IDS_MAX)
  };
  const options = { ...common, body: `${text}
${attachment}`.trim() || "📎", renotify: true, data };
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

// Runs in the browser, and does for the widget what Element Web and Element X do: it passes its requests to the server.

const { ClientWidgetApi, OpenIDRequestState, Widget, WidgetDriver } = globalThis.mxwidgets;
const DELAYED = "unstable/org.matrix.msc4140/delayed_events";

globalThis.openCall = async ({ baseUrl, token, userId, deviceId, roomId }) => {
  async function ask(method, path, body) {
    const headers = { authorization: `Bearer ${token}` };
    const response = await fetch(`${baseUrl}/_matrix/client/${path}`, { method, headers, body: JSON.stringify(body) });
    if (!response.ok) {
      throw new Error(`${path}: ${await response.text()}`);
    }
    return response.json();
  }
  const room = `v3/rooms/${encodeURIComponent(roomId)}`;
  const pathOf = (type, key) =>
    key === null ? `${room}/send/${type}/${crypto.randomUUID()}` : `${room}/state/${type}/${encodeURIComponent(key)}`;

  class Driver extends WidgetDriver {
    validateCapabilities = async (requested) => requested;
    getKnownRooms = () => [roomId];
    readRoomTimeline = async () => [];
    readStickyEvents = async () => [];
    getRtcTransports = () => ask("GET", "unstable/org.matrix.msc4143/rtc/transports");
    restartScheduledDelayedEvent = (id) => ask("POST", `${DELAYED}/${id}`, { action: "restart" });

    async readRoomState(_, type, key) {
      const state = await ask("GET", `${room}/state`);
      return state.filter((event) => event.type === type && (key ?? event.state_key) === event.state_key);
    }

    async sendEvent(type, content, key = null) {
      return { roomId, eventId: (await ask("PUT", pathOf(type, key), content)).event_id };
    }

    async sendDelayedEvent(delay, type, content, key = null) {
      const answer = await ask("PUT", `${pathOf(type, key)}?org.matrix.msc4140.delay=${delay}`, content);
      return { roomId, delayId: answer.delay_id };
    }

    async askOpenID(observer) {
      const openId = await ask("POST", `v3/user/${userId}/openid/request_token`, {});
      observer.update({ state: OpenIDRequestState.Allowed, token: openId });
    }
  }

  const settings = { widgetId: "call", parentUrl: location.href, baseUrl, userId, deviceId, roomId, skipLobby: true };
  const url = `${location.origin}/call/index.html#?${new URLSearchParams(settings)}`;
  const frame = Object.assign(document.createElement("iframe"), {
    allow: "camera; microphone",
    width: 900,
    height: 600,
  });
  document.body.append(frame);
  const widget = new Widget({ id: "call", creatorUserId: userId, type: "m.call", url, waitForIframeLoad: false });
  const api = new ClientWidgetApi(widget, frame, new Driver());
  api.setViewedRoomId(roomId);
  frame.src = url;

  for (let since = ""; ;) {
    const sync = await ask("GET", `v3/sync?timeout=30000${since}`);
    for (const event of (since && sync.rooms?.join?.[roomId]?.timeline?.events) || []) {
      const feed = event.state_key === undefined ? api.feedEvent : api.feedStateUpdate;
      await feed.call(api, { ...event, room_id: roomId });
    }
    since = `&since=${sync.next_batch}`;
  }
};

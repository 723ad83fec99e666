// A model of a node's sessions, overview, messages and feed. Each user is in the room "all" and in a room of their name.

export const USERS = ["ada", "bob"];
export const jwtOf = (user) => `header.${user}.signature`;

const LIFETIME_MS = 40_000;
const UNAUTHENTICATED = { status: 401, code: "unauthenticated", detail: "", retryable: false, request_id: "1" };
const idOf = (user) => USERS.indexOf(user) + 1;

export class ModelNode {
  messages = [];
  /** The user of every token that was ever given out. */
  users = new Map();
  #expiries = new Map();
  #feeds = new Set();

  endSessions() {
    this.#expiries.clear();
    this.#wakeFeeds();
  }

  /** Returns an object with those members of a `Response` that the client uses. */
  answer(method, { pathname, searchParams }, token, body, signal) {
    const user = this.#userOf(token);
    const respond = (json, status = 200) => ({
      status,
      ok: status === 200,
      headers: new Map(),
      body: {},
      text: async () => JSON.stringify(json),
    });
    const route = `${method} ${pathname.replace(/rooms\/\w+/, "rooms/{room}")}`;
    if (!user && (token || route !== "POST /v1/sessions")) {
      return respond(UNAUTHENTICATED, 401);
    }
    switch (route) {
      case "POST /v1/sessions": {
        const named = body.user ?? body.jwt.split(".")[1];
        if (!USERS.includes(named) || (user && user !== named)) {
          return respond(UNAUTHENTICATED, 401);
        }
        token ??= `token-${this.users.size}`;
        this.users.set(token, named);
        this.#expiries.set(token, Date.now() + LIFETIME_MS);
        return respond({ token, user: named });
      }
      case "GET /v1/sessions":
        return respond({ sessions: [{ current: true, expires_in_ms: this.#expiries.get(token) - Date.now() }] });
      case "DELETE /v1/sessions/current":
        this.#expiries.delete(token);
        return respond({});
      case "GET /v1/me":
        return respond({ user, id: idOf(user), role: "user" });
      case "GET /v1/overview": {
        const names = ["all", user].filter((room) => room === (searchParams.get("room") ?? room));
        return respond({ position: String(this.messages.length), rooms: names.map((room) => this.#summary(room)) });
      }
      case "POST /v1/rooms/{room}/messages":
        if (body.text === "") {
          return respond({ ...UNAUTHENTICATED, status: 400, code: "bad_request" }, 400);
        }
        return respond(this.#store(user, pathname.split("/")[3], body));
      case "GET /v1/changes":
        return respond({ changes: Array(searchParams.has("room") ? 2 : 1).fill({ user }), position: "1" });
      case "GET /v1/consumers/bots":
        return respond({ visibility_ms: 30_000 });
      case "POST /v1/consumers/bots/next":
        return respond({ deliveries: [{ id: "1" }, { id: "2" }] });
      case "PUT /v1/services/shop/one":
      case "PUT /v1/rooms/{room}/settings":
        return respond({});
      case "GET /v1/stream":
        return { ...respond(), body: { getReader: () => this.#feed(token, +searchParams.get("position"), signal) } };
      default:
        throw new Error(`the model has no ${route}`);
    }
  }

  #userOf(token) {
    return this.#expiries.get(token) > Date.now() ? this.users.get(token) : undefined;
  }

  #summary(room) {
    const last_message = this.messages.findLast((one) => one.room === room);
    return { room, id: idOf(room), kind: "group", last_seq: last_message?.seq ?? 0, last_message, read: 0, unread: 0 };
  }

  #store(sender, room, { text, client_id }) {
    const earlier = this.messages.find((one) => one.sender === sender && one.client_id === client_id);
    if (!earlier) {
      const seq = this.#summary(room).last_seq + 1;
      this.messages.push({ room, seq, sender, sender_id: idOf(sender), text, client_id });
      this.#wakeFeeds();
    }
    return earlier ?? this.messages.at(-1);
  }

  #wakeFeeds() {
    this.#feeds.forEach((wake) => wake());
    this.#feeds.clear();
  }

  #feed(token, position, signal) {
    let frames = `event: bookmark\nid: ${position}\ndata: {}\n\n`;
    signal.addEventListener("abort", () => this.#wakeFeeds());
    const read = async () => {
      while (!signal.aborted && this.#userOf(token)) {
        for (const message of this.messages.slice(position)) {
          position += 1;
          if (["all", this.#userOf(token)].includes(message.room)) {
            frames += `event: message\nid: ${position}\ndata: ${JSON.stringify(message)}\n\n`;
          }
        }
        if (frames !== "") {
          const value = Buffer.from(frames);
          frames = "";
          return { value };
        }
        await new Promise((wake) => this.#feeds.add(wake));
      }
      return {};
    };
    return { read };
  }
}

// Converts between routes and URL fragments. The URL holds the open view, so reloads, links and the back button work.

/** The side panel of a conversation: a list, the room's settings, or the thread with this seq. */
export type Side = (typeof PANELS)[number] | number;
const PANELS = ["people", "threads", "pins", "reports", "settings"] as const;

export const ADMIN_SECTIONS = [
  "people",
  "groups",
  "team",
  "reports",
  "deleted",
  "policy",
  "login",
  "apps",
  "mail",
  "health",
  "cluster",
] as const;
export type AdminSection = (typeof ADMIN_SECTIONS)[number];

export type Route =
  | { page: "home" }
  /** The link that `quorate init` prints. `link` is its `USER:TOKEN`. */
  | { page: "setup"; link: string }
  /** A link that sets a password. Without `USER:TOKEN` in `link`, the form asks for both. */
  | { page: "password"; link: string }
  | { page: "invite" | "confirm-email" | "unsubscribe"; link: string }
  /** What a Matrix app opens. `link` is the query of its request. */
  | { page: "authorize" | "account" | "link-device"; link: string }
  | { page: "admin"; section: AdminSection }
  | { page: "access" }
  | { page: "mentions" }
  | { page: "reminders" }
  | { page: "saved" }
  | { page: "unread" }
  | { page: "scheduled" }
  | { page: "search"; query?: Record<string, string> }
  /** `at` is the seq of a message to scroll to: in the thread if `side` is a thread, otherwise in the conversation. */
  | { page: "room"; room: string; side?: Side | undefined; at?: number | undefined };

export function hrefOf(route: Route): string {
  switch (route.page) {
    case "home":
      return "#/";
    case "setup":
    case "password":
    case "invite":
    case "confirm-email":
    case "unsubscribe":
    case "authorize":
    case "account":
    case "link-device":
      return `#${route.page}=${route.link}`;
    case "admin":
      return `#/admin/${route.section}`;
    case "access":
      return "#/access";
    case "mentions":
      return "#/mentions";
    case "unread":
      return "#/unread";
    case "saved":
      return "#/saved";
    case "reminders":
      return "#/reminders";
    case "scheduled":
      return "#/scheduled";
    case "search":
      return `#/search${queryOf(route.query ?? {})}`;
    case "room": {
      const side = route.side === undefined ? "" : `/${route.side}`;
      return `#/room/${encodeURIComponent(route.room)}${side}${queryOf({ at: String(route.at ?? "") })}`;
    }
  }
}

export function parseRoute(hash: string): Route {
  for (const page of [
    "setup",
    "password",
    "invite",
    "confirm-email",
    "unsubscribe",
    "authorize",
    "account",
    "link-device",
  ] as const) {
    if (hash.startsWith(`#${page}`)) {
      return { page, link: hash.slice(`#${page}=`.length) };
    }
  }
  const [path = "", queryString] = hash.split("?");
  const [, page, name, side] = path.split("/");
  const values = Object.fromEntries(new URLSearchParams(queryString));
  if (page === "cluster") {
    return { page: "admin", section: page };
  }
  if (page === "admin") {
    return { page, section: ADMIN_SECTIONS.find((section) => section === name) ?? "people" };
  }
  if (
    page === "unread"
    || page === "saved"
    || page === "reminders"
    || page === "scheduled"
    || page === "mentions"
    || page === "access"
  ) {
    return { page };
  }
  if (page === "search") {
    return { page, query: values };
  }
  if (page !== "room" || !name) {
    return { page: "home" };
  }
  try {
    return { page, room: decodeURIComponent(name), side: parseSide(side), at: parseSeq(values.at) };
  } catch {
    return { page: "home" };
  }
}

function queryOf(values: Record<string, string>): string {
  const queryString = new URLSearchParams(Object.entries(values).filter(([, value]) => value !== "")).toString();
  return queryString === "" ? "" : `?${queryString}`;
}

function parseSide(text = ""): Side | undefined {
  return PANELS.find((panel) => panel === text) ?? parseSeq(text);
}

function parseSeq(text = ""): number | undefined {
  return /^[1-9]\d{0,14}$/.test(text) ? Number(text) : undefined;
}

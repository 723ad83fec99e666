// Takes the session, drafts, unsent messages and preferences to another node's origin, which has its own storage. They
// travel through that node, because a URL stays in the browser's history.

import type { components } from "@quorate/client";
import { storage } from "@quorate/react/internal";
import { chat, showNotice } from "../chat.js";
import { localStore } from "../storage.js";
import { nodeTexts } from "./texts.js";

const PARAMETER = "hand-over";
const SESSION_KEY = "quorate.session";
const FAILED_KEY = "quorate.hand-over-failed";
const DRAFT_PREFIX = "quorate.draft.";
/** A browser permits notifications for each origin separately. The team's name and logo are loaded again. */
const STAYS = /^quorate\.(push|notify|team\.)/;
const ANSWER_MS_MAX = 10_000;

function request(url: string, init: RequestInit = {}): Promise<Response> {
  return fetch(url, { ...init, cache: "no-store", credentials: "omit", signal: AbortSignal.timeout(ANSWER_MS_MAX) });
}

/** Opens the page of that node. Returns false if the node does not take the data. */
export async function moveTo(node: string): Promise<boolean> {
  const { session } = chat.quorate;
  if (!session) {
    location.replace(`${node}/${location.hash}`);
    return true;
  }
  // What the user typed from now on would stay behind.
  const focused = document.activeElement;
  document.body.inert = true;
  const keys = Object.keys(localStore ?? {}).filter((key) => key.startsWith("quorate.") && !STAYS.test(key));
  // Another tab may have taken the stored session along already.
  const entries = {
    ...Object.fromEntries(keys.map((key) => [key, localStore?.getItem(key)])),
    [SESSION_KEY]: JSON.stringify(session),
  };
  try {
    const response = await request(`${node}/v1/me/hand-over`, {
      method: "POST",
      headers: { authorization: `Bearer ${session.token}`, "content-type": "application/json" },
      body: JSON.stringify({ content: JSON.stringify(entries) }),
    });
    if (!response.ok) {
      throw new Error(`status ${response.status}`);
    }
    const { ticket } = (await response.json()) as components["schemas"]["HandOverTicket"];
    // Somebody else may get this origin's address. The drafts stay, in case they do not arrive.
    const clear = () => localStore?.removeItem(SESSION_KEY);
    addEventListener("pagehide", clear, { signal: AbortSignal.timeout(ANSWER_MS_MAX) });
    // Only this navigation may name the page's origin to another, because the new page takes that as proof.
    const policy = document.querySelector('meta[name="referrer"]');
    policy?.setAttribute("content", "origin");
    location.replace(`${node}/?${PARAMETER}=${ticket}${location.hash}`);
    policy?.setAttribute("content", "same-origin");
    // The page ends here. If the user stops the navigation, it becomes usable again.
    await new Promise((resolve) => setTimeout(resolve, ANSWER_MS_MAX));
    return true;
  } catch {
    return false;
  } finally {
    document.body.inert = false;
    (focused as HTMLElement | null)?.focus();
  }
}

/** Stores what the former page has left, and starts the page again with it. */
export async function arrive(): Promise<void> {
  const ticket = new URLSearchParams(location.search).get(PARAMETER) ?? "";
  let hasArrived = false;
  try {
    const response = await request(`v1/hand-overs/${encodeURIComponent(ticket)}`);
    const { content, user, origin } = (await response.json()) as components["schemas"]["TakenHandOver"];
    const present = JSON.parse(localStore?.getItem(SESSION_KEY) ?? "null") as { user: string } | null;
    // Anybody can make a link with a ticket. It must not sign the user in as somebody else, or send in their name.
    const isFromOtherNode = origin && origin !== location.origin && document.referrer === `${origin}/`;
    if (content && isFromOtherNode && (!present || present.user === user)) {
      Object.entries(JSON.parse(content) as Record<string, string>).forEach(store);
      hasArrived = true;
    }
  } finally {
    // A page that moves always names its origin.
    if (!hasArrived && document.referrer !== "") {
      storage("sessionStorage")?.setItem(FAILED_KEY, "true");
    }
    location.replace(location.pathname + location.hash);
  }
}

export function reportFailedArrival(): void {
  const tab = storage("sessionStorage");
  if (tab?.getItem(FAILED_KEY)) {
    tab.removeItem(FAILED_KEY);
    showNotice(nodeTexts().leftBehind);
  }
}

function store([key, value]: [string, string]): void {
  const present = localStore?.getItem(key);
  if (!present || key === SESSION_KEY) {
    localStore?.setItem(key, value);
  } else if (key.startsWith(DRAFT_PREFIX) && !present.includes(value)) {
    localStore?.setItem(key, `${present}\n${value}`);
  }
}

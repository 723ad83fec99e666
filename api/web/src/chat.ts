import { Chat } from "@quorate/client";
import { UiState, createUi } from "@quorate/react/internal";
import { hrefOf } from "./routing/url.js";
import { localStore } from "./storage.js";
import { language, t } from "./texts.js";

/** Set by the build: the name of the script that colours code. */
declare const HIGHLIGHTER: string;

/**
 * The URLs of all nodes. Only those with the page's own protocol are used, so a page behind a TLS proxy ignores plain
 * HTTP nodes. Their addresses are not meant for browsers: another program on the user's machine could listen there and
 * receive the token.
 */
const nodeUrls = document.querySelector<HTMLMetaElement>('meta[name="quorate-nodes"]')?.content ?? "";
const otherNodes = nodeUrls.split(" ").filter((url) => url.startsWith(`${location.protocol}//`));
export const canReachNodes = otherNodes.length > 0;
export const nodes = [location.origin, ...otherNodes];

export function isSameOrigin(one: string, other: string): boolean {
  const normal = (url: string) => new URL(url).origin.replace("//localhost:", "//127.0.0.1:");
  return normal(one) === normal(other);
}

/** Returns whether the page's Content-Security-Policy names this node. */
export const mayReach = (url: string): boolean => otherNodes.some((node) => isSameOrigin(node, url));

/** Makes the client start with the node that served the page. Other nodes need a CORS preflight for each new path. */
let isFirst = true;
function random(): number {
  const value = isFirst ? 0 : Math.random();
  isFirst = false;
  return value;
}

export const chat = new Chat({
  nodes,
  followCluster: canReachNodes && mayReach,
  storage: localStore,
  outbox: localStore,
  // A message that waits may meet a room that has been encrypted since.
  ifUnencrypted: true,
  // All loaded messages are rendered, so keep few. The others are loaded again on scrolling.
  messagesMax: 300,
  // Nodes list rooms in the order of their last writes, so a lower limit could drop active rooms after an import.
  roomsMax: 10_000,
  random,
  // The page shows the sign-in form or the suspension.
  onSessionLost: () => undefined,
});

/** The context of the components. The page's own code uses its helpers directly. */
export const ui = createUi(
  new UiState(chat, localStore),
  {
    get language() {
      return language.value;
    },
    get t() {
      return t;
    },
  },
  {},
  {
    richComposer: true,
    roomUrl: (room) => hrefOf({ page: "room", room }),
    highlighter: () => new Worker(new URL(HIGHLIGHTER, import.meta.url)),
    bookmarks: true,
    scheduling: true,
    forwarding: true,
    reminders: true,
    unreadMarks: true,
    customEmoji: true,
    shownNames: true,
    keepUnsent: true,
  },
);
export const {
  canModerate,
  close,
  errorText,
  nameOf,
  open,
  runAction,
  showNotice,
  summaryOf,
  titleOf,
  uploadErrorText,
} = ui;
export const { dayOf, fullTimeOf, timeOf, timeWithSecondsOf } = ui;

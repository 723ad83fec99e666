// Keeps an open page with its cluster while nodes join and leave (ADR 63). The page's Content-Security-Policy names the
// nodes, and cannot change while the page is open. So the page reloads to reach new nodes, and moves to another node
// when its own is gone.

import { storage } from "@quorate/react/internal";
import { chat, isSameOrigin, mayReach } from "../chat.js";
import { nodesChange } from "../offline/version.js";
import { isBusy, isTyping } from "./busy.js";
import { moveTo, reportFailedArrival } from "./hand-over.js";

/** The pause before each attempt. In this time a replacement that has begun to vote usually ends. */
const PAUSE_MS = 2000;
/** The pause after a move has failed. The page takes no input while it tries one. */
const RETRY_PAUSE_MS = 15_000;
/** Somebody who keeps typing delays the page by at most this many pauses. */
const TYPING_PAUSES_MAX = 5;
/** A reload may get an outdated copy of the page. It is repeated for the same list only after this time. */
const RELOAD_INTERVAL_MS = 60_000;
const RELOADED_KEY = "quorate.reloaded";

type Following = NonNullable<typeof chat.quorate.following>;
interface Step {
  /** Returns whether the page has begun to leave. */
  readonly run: () => Promise<boolean> | boolean;
  /** Where the user can sign in again if the step fails. */
  readonly href?: string;
  readonly isOnlyByHand?: boolean;
}

export function followNodes(following: Following): void {
  reportFailedArrival();
  let isRunning = false;
  following.onChange = () => {
    if (!isRunning) {
      isRunning = true;
      void catchUp(following).finally(() => (isRunning = false));
    }
  };
  following.onChange();
}

async function catchUp(following: Following): Promise<void> {
  let notBefore = 0;
  for (let pauses = 0; isOutdated(following); pauses++) {
    await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
    const step = await nextStep(following);
    if (!step || !isTyping() || pauses >= TYPING_PAUSES_MAX) {
      const mayRun = step && !step.isOnlyByHand && performance.now() >= notBefore && !isBusy();
      const isLeaving = mayRun && (await step.run());
      if (mayRun) {
        [pauses, notBefore] = [0, performance.now() + (isLeaving ? 0 : RETRY_PAUSE_MS)];
      }
      nodesChange.value = step && !isLeaving ? () => void runByHand(step) : undefined;
    }
  }
  nodesChange.value = undefined;
}

async function runByHand({ run, href }: Step): Promise<void> {
  // A new tab leaves the drafts in reach.
  if (!(await run()) && href) {
    open(href, "_blank", "noreferrer");
  }
}

/** Sorts the listed nodes, the newest first. */
function nodesOf({ list }: Following) {
  const all = (list?.nodes ?? []).filter(({ url }) => url.startsWith(`${location.protocol}//`)).reverse();
  const others = all.filter(({ url }) => !isSameOrigin(url, location.origin));
  const known = others.filter(({ url }) => mayReach(url));
  // A node that is joining may replace this page's own, which would then stop in the middle of the reload.
  const unknown = others.filter(({ url, joining }) => !mayReach(url) && (!joining || known.length === 0));
  return { known, unknown, hasLeft: all.length > 0 && all.length === others.length };
}

function isOutdated(following: Following): boolean {
  const { unknown, hasLeft } = nodesOf(following);
  return hasLeft || unknown.length > 0;
}

async function nextStep(following: Following): Promise<Step | undefined> {
  const { known, unknown, hasLeft } = nodesOf(following);
  if (!isOutdated(following)) {
    return undefined;
  }
  const own = hasLeft ? undefined : await following.listAt(location.origin);
  if (own) {
    return own.current && own.tag === following.list?.tag ? reloadFor(own.tag) : undefined;
  }
  // The page's node may only be restarting. Wait for it while the page has two others.
  if (!hasLeft && known.length > 1) {
    return undefined;
  }
  for (const { url } of known) {
    const list = await following.listAt(url);
    if (list?.current && list.cluster_id === following.list?.cluster_id) {
      return { run: () => moveTo(url), href: `${url}/${location.hash}` };
    }
  }
  // The page cannot try a node that its policy does not name, and an error page could not bring the user back.
  const url = unknown[0]?.url;
  return url ? { run: () => false, href: `${url}/${location.hash}`, isOnlyByHand: true } : undefined;
}

function reloadFor(tag: string): Step {
  const tab = storage("sessionStorage");
  const [lastTag, at] = tab?.getItem(RELOADED_KEY)?.split(" ") ?? [];
  return {
    isOnlyByHand: lastTag === tag && Date.now() - Number(at) < RELOAD_INTERVAL_MS,
    run() {
      tab?.setItem(RELOADED_KEY, `${tag} ${Date.now()}`);
      location.reload();
      return true;
    },
  };
}

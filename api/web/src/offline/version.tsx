// Registers the worker that keeps a copy of the page, and tells the user when the nodes serve a newer page.

import { Observable, useStore } from "@quorate/react/internal";
import type { VNode } from "preact";
import { offlineTexts } from "./texts.js";

const CHECK_INTERVAL_MS = 600_000;
const CHECK_MS_MAX = 10_000;

const isOutdated = new Observable(false);
/** It is set while the page should reload or move because nodes have changed, and cannot do so by itself. */
export const nodesChange = new Observable<(() => void) | undefined>(undefined);

/** Returns the hashed names of a page's script and style. */
function versionOf(page: Document): string {
  const script = page.querySelector('script[src^="page/"]')?.getAttribute("src") ?? "";
  return script && `${script} ${page.querySelector('link[href^="page/"][rel=stylesheet]')?.getAttribute("href")}`;
}

/** Makes the browser store the version that the node serves. Browsers have workers only on https and localhost. */
async function updateCopy(): Promise<void> {
  if ("serviceWorker" in navigator) {
    const registration = await navigator.serviceWorker.register("page/offline.js", { scope: "./" });
    await registration.update();
  }
}

async function checkVersion(): Promise<void> {
  const response = await fetch("./", { cache: "no-cache", signal: AbortSignal.timeout(CHECK_MS_MAX) });
  const served = versionOf(new DOMParser().parseFromString(await response.text(), "text/html"));
  // An error page of a proxy has no version.
  if (served !== "") {
    isOutdated.value = served !== versionOf(document);
    await updateCopy();
  }
}

/** Failures are ignored, because the page works without a copy, and the next check tries again. */
export function watchVersion(): void {
  const check = () => {
    if (!document.hidden) {
      checkVersion().catch(() => undefined);
    }
  };
  updateCopy().catch(() => undefined);
  setInterval(check, CHECK_INTERVAL_MS);
  document.addEventListener("visibilitychange", check);
}

function ReloadButton(): VNode {
  return (
    <button
      type="button"
      onClick={() => {
        location.reload();
      }}
    >
      {offlineTexts().reload}
    </button>
  );
}

/** The page does not reload itself for a new version, because the old one keeps working. */
export function NewVersion(): VNode {
  useStore(isOutdated);
  useStore(nodesChange);
  return (
    <p class="new-version" role="status">
      {nodesChange.value && (
        <>
          {offlineTexts().nodesChanged}{" "}
          <button type="button" onClick={nodesChange.value}>
            {offlineTexts().reconnect}
          </button>
        </>
      )}
      {isOutdated.value && !nodesChange.value && (
        <>
          {offlineTexts().newVersion} <ReloadButton />
        </>
      )}
    </p>
  );
}

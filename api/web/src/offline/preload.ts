// Scripts come only from the page's own node. Without the worker's copy, a part could not load after that node died.

import { startHighlighter } from "@quorate/react/internal";
import { ui } from "../chat.js";

/** By this time the first view has loaded what it shows. */
const DELAY_MS = 5000;

/** Loads the parts that the build lists, unless the worker has a copy. One that fails loads when it is needed. */
export function preloadParts(): void {
  const load = async () => {
    if ("serviceWorker" in navigator && navigator.serviceWorker.controller) {
      return;
    }
    const names = document.querySelector<HTMLMetaElement>('meta[name="quorate-parts"]')?.content.split(" ") ?? [];
    for (const name of names) {
      await import(new URL(name, import.meta.url).href).catch(() => undefined);
    }
    // A worker's script cannot be loaded without starting the worker.
    if (ui.highlighter) {
      await startHighlighter(ui.highlighter).catch(() => undefined);
    }
  };
  setTimeout(() => void load(), DELAY_MS);
}

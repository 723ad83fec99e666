// Tells whether leaving the page would lose something, or interrupt the user.

import { localStore } from "../storage.js";

const TYPING_MS = 1500;
/** A dialog, an edit of a message, a recording and a call. */
const UNFINISHED = "dialog[open], .qr-editor, .qr-recording, .qr-call, .qr-call-ringing";

/** The fields in which the user has typed, except those that keep a draft. */
let fields: (HTMLInputElement | HTMLTextAreaElement)[] = [];
let pressedAt = -Infinity;

addEventListener("keydown", () => (pressedAt = performance.now()), true);
addEventListener(
  "input",
  ({ target }) => {
    if (
      (target instanceof HTMLInputElement || target instanceof HTMLTextAreaElement)
      && !target.closest(".qr-composer")
    ) {
      fields = [...fields.filter((field) => field.isConnected && field !== target), target];
    }
  },
  true,
);

export function isTyping(): boolean {
  return performance.now() - pressedAt < TYPING_MS;
}

export function isBusy(): boolean {
  return (
    // Without storage, the session and the drafts would be lost.
    !localStore
    || document.querySelector(UNFINISHED) !== null
    || fields.some((field) => field.isConnected && field.value !== "")
    || [...document.querySelectorAll<HTMLMediaElement>("audio, video")].some((media) => !media.paused)
    // The parts that hold files or unsaved messages object to this event.
    || !dispatchEvent(new Event("beforeunload", { cancelable: true }))
  );
}

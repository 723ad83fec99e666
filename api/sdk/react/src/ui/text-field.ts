// Helpers for form fields and message fields.

import { isTouchDevice } from "./touch.js";

/** React wraps the browser's event, and Preact does not. */
type KeyEvent = KeyboardEvent | { key: string; shiftKey: boolean; nativeEvent: KeyboardEvent };

/** Resizes the field to fit its text. The style sheet limits the height. */
export function fitToText(field: HTMLTextAreaElement | null): void {
  if (field) {
    field.style.height = "auto";
    field.style.height = `${field.scrollHeight + field.offsetHeight - field.clientHeight}px`;
  }
}

/**
 * Returns whether the key belongs to an input method, as for Chinese, and should be ignored. For the Enter that picks a
 * word, Safari has already ended the composition and only reports key code 229.
 */
export function isComposing(keyEvent: KeyEvent): boolean {
  const event = "nativeEvent" in keyEvent ? keyEvent.nativeEvent : keyEvent;
  // eslint-disable-next-line @typescript-eslint/no-deprecated -- Safari offers no alternative
  return event.isComposing || event.keyCode === 229;
}

/** Returns whether the key should send the message. On a touch screen, Enter inserts a new line instead. */
export function isSubmit(event: KeyEvent): boolean {
  return event.key === "Enter" && !event.shiftKey && !isComposing(event) && !isTouchDevice();
}

/** Returns the text of a form field. */
export function fieldValue(form: HTMLFormElement, name: string): string {
  const value = new FormData(form).get(name);
  return typeof value === "string" ? value : "";
}

/** Focuses the field, except on a touch screen, where the keyboard would cover the conversation. */
export function focusField(field: HTMLElement | null | undefined): void {
  if (!isTouchDevice()) {
    field?.focus();
  }
}

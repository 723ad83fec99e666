// Keyboard navigation for lists with one tab stop. Arrow keys, Home and End move between the `data-item` elements.

import type { FocusEvent, KeyboardEvent } from "react";

const ITEMS = "[data-item]";

/** Moves the focus for a key press. For a grid, pass `columns`, which also enables the left and right arrows. */
export function moveFocus(event: KeyboardEvent<HTMLElement>, columns = 0): void {
  const target = event.target as HTMLElement;
  const hasModifier = event.altKey || event.ctrlKey || event.metaKey || event.shiftKey;
  if (event.defaultPrevented || hasModifier || target.matches("input, textarea, select, audio, video")) {
    return;
  }
  const items = [...event.currentTarget.querySelectorAll<HTMLElement>(ITEMS)];
  const index = items.findIndex((item) => item.contains(target));
  const steps: Partial<Record<string, number>> = {
    ArrowUp: -(columns || 1),
    ArrowDown: columns || 1,
    Home: -index,
    End: items.length - 1 - index,
    ...(columns > 0 ? { ArrowLeft: -1, ArrowRight: 1 } : {}),
  };
  const step = steps[event.key];
  if (step !== undefined && index >= 0) {
    event.preventDefault();
    items[Math.min(Math.max(index + step, 0), items.length - 1)]?.focus();
  }
}

/** Makes the focused item the list's tab stop, so that Tab returns to it. */
export function updateTabStop({ target, currentTarget }: FocusEvent<HTMLElement>): void {
  for (const item of currentTarget.querySelectorAll<HTMLElement>(ITEMS)) {
    item.tabIndex = target instanceof Node && item.contains(target) ? 0 : -1;
  }
}

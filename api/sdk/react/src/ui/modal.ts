import { type MouseEvent, type SyntheticEvent, useRef } from "react";
import { useUi } from "../context/ui.js";
import { useLayoutEffect } from "./layout-effect.js";

/**
 * Returns the attributes that make a `<dialog>` modal while it is rendered. The browser traps the focus in it, and
 * restores the focus afterwards. Escape closes it. So does a click on the backdrop, unless `keepUnsent` is on and
 * typed text would be lost.
 */
export function useModal() {
  const { close, keepUnsent } = useUi();
  const ref = useRef<HTMLDialogElement>(null);
  const typedIn = useRef(new Set<HTMLInputElement>());
  useLayoutEffect(() => {
    const [dialog, opener] = [ref.current, document.activeElement];
    const panel = opener?.closest("aside");
    dialog?.showModal();
    return () => {
      dialog?.close();
      // The dialog's action may have removed the list item from which it was opened.
      if (!opener?.isConnected) {
        panel?.focus();
      }
    };
  }, []);
  return {
    ref,
    onCancel: (event: SyntheticEvent<HTMLDialogElement>) => {
      event.preventDefault();
      close();
    },
    onInput: ({ target }: SyntheticEvent<HTMLDialogElement>) => {
      const field = target as HTMLInputElement;
      if (keepUnsent && field.matches(":read-write:not([type=search])")) {
        typedIn.current.add(field);
      }
    },
    // A click whose target is the dialog element itself is a click on the backdrop.
    onClick: (event: MouseEvent<HTMLDialogElement>) => {
      if (
        event.target === ref.current
        && ![...typedIn.current].some((field) => field.isConnected && field.value !== "")
      ) {
        close();
      }
    },
  };
}

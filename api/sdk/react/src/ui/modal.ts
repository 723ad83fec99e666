import { type MouseEvent, type SyntheticEvent, useRef } from "react";
import { useUi } from "../context/ui.js";
import { useLayoutEffect } from "./layout-effect.js";

/**
 * Returns the attributes that make a `<dialog>` modal while it is rendered. The browser traps the focus in it, and
 * restores the focus afterwards. Escape and a click on the backdrop close it.
 */
export function useModal() {
  const { close } = useUi();
  const ref = useRef<HTMLDialogElement>(null);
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
    // A click whose target is the dialog element itself is a click on the backdrop.
    onClick: (event: MouseEvent<HTMLDialogElement>) => {
      if (event.target === ref.current) {
        close();
      }
    },
  };
}

import { type ReactNode, useLayoutEffect, useRef } from "react";
import { useUi } from "../context/ui.js";
import { Icon } from "./icons.js";

interface Properties {
  title: string;
  children: ReactNode;
}

/** A modal dialog. The browser traps the focus in it, closes it on Escape, and restores the focus afterwards. */
export function Dialog({ title, children }: Properties): ReactNode {
  const { t, close } = useUi();
  const dialog = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    const element = dialog.current;
    element?.showModal();
    return () => element?.close();
  }, []);
  return (
    <dialog
      ref={dialog}
      className="qr-modal"
      aria-label={title}
      onCancel={(event) => {
        event.preventDefault();
        close();
      }}
      // A click whose target is the dialog element itself is a click on the backdrop.
      onClick={(event) => {
        if (event.target === dialog.current) {
          close();
        }
      }}
    >
      <div className="qr-dialog">
        <header>
          <h2>{title}</h2>
          <button className="qr-plain" type="button" aria-label={t.close} onClick={close}>
            <Icon name="close" />
          </button>
        </header>
        {children}
      </div>
    </dialog>
  );
}

interface ConfirmProperties {
  question: string;
  confirmLabel: string;
  onConfirm: () => void;
}

/** Asks for confirmation before an action that cannot be undone. */
export function Confirm({ question, confirmLabel, onConfirm }: ConfirmProperties): ReactNode {
  const { t, close } = useUi();
  return (
    <Dialog title={question}>
      <div className="qr-choices">
        <button type="button" onClick={close}>
          {t.cancel}
        </button>
        <button
          className="qr-danger"
          type="button"
          onClick={() => {
            close();
            onConfirm();
          }}
        >
          {confirmLabel}
        </button>
      </div>
    </Dialog>
  );
}

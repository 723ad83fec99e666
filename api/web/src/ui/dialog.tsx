import type { ComponentChildren, VNode } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { Icon } from "./icons.js";
import { Observable, useStore } from "./observable.js";
import { t } from "../texts.js";

/** The open dialog, if any. */
const current = new Observable<VNode | undefined>(undefined);

export function open(dialog: VNode): void {
  current.value = dialog;
}

export function close(): void {
  current.value = undefined;
}

export function Overlay(): VNode | null {
  useStore(current);
  return current.value ?? null;
}

interface Properties {
  title: string;
  children: ComponentChildren;
}

/** A modal dialog. The browser traps the focus in it, closes it on Escape, and restores the focus afterwards. */
export function Dialog({ title, children }: Properties): VNode {
  const dialog = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    const element = dialog.current;
    element?.showModal();
    return () => element?.close();
  }, []);
  return (
    <dialog
      ref={dialog}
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
      <div class="dialog">
        <header>
          <h2>{title}</h2>
          <button class="plain" type="button" aria-label={t.close} onClick={close}>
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
export function Confirm({ question, confirmLabel, onConfirm }: ConfirmProperties): VNode {
  return (
    <Dialog title={question}>
      <div class="choices">
        <button type="button" onClick={close}>
          {t.cancel}
        </button>
        <button
          class="danger"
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

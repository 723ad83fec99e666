import type { KeyboardEvent, ReactNode } from "react";
import { useUi } from "../context/ui.js";
import { Icon } from "./icons.js";
import { moveFocus } from "./list-navigation.js";
import { useModal } from "./modal.js";
import { useLayoutEffect } from "./layout-effect.js";

/** The distance that a menu keeps from the edges of the window. */
const MARGIN_PX = 8;

interface Properties {
  label: string;
  /** The menu's items. */
  children: ReactNode;
}

/** A button that opens a menu. `badge` is shown on the button. */
export function MenuButton({ label, badge, children }: Properties & { badge?: ReactNode }): ReactNode {
  const { open } = useUi();
  return (
    <button
      className="qr-plain qr-menu-button"
      type="button"
      aria-label={label}
      aria-haspopup="menu"
      title={label}
      onClick={({ currentTarget }) => {
        const anchor = currentTarget.getBoundingClientRect();
        focusItemOf(currentTarget);
        open(
          <Menu label={label} anchor={anchor}>
            {children}
          </Menu>,
        );
      }}
    >
      <Icon name="more" />
      {badge}
    </button>
  );
}

/** Focuses the message around a button. Its toolbar disappears behind a dialog, so the focus cannot return there. */
export function focusItemOf(button: HTMLElement): void {
  button.closest<HTMLElement>("[data-item]")?.focus({ preventScroll: true });
}

function Menu({ label, anchor, children }: Properties & { anchor: DOMRect }): ReactNode {
  const { close } = useUi();
  const modal = useModal();
  useLayoutEffect(() => {
    const menu = modal.ref.current;
    if (menu) {
      const fitsBelow = anchor.bottom + menu.offsetHeight + MARGIN_PX <= innerHeight;
      const left = Math.min(anchor.right, innerWidth - MARGIN_PX) - menu.offsetWidth;
      menu.style.top = `${Math.max(fitsBelow ? anchor.bottom : anchor.top - menu.offsetHeight, MARGIN_PX)}px`;
      menu.style.left = `${Math.max(left, MARGIN_PX)}px`;
    }
  }, []);
  const handleKeyDown = (event: KeyboardEvent<HTMLElement>) => {
    moveFocus(event);
    if (event.key === "Tab") {
      event.preventDefault();
      close();
    }
  };
  return (
    <dialog {...modal} className="qr-menu" aria-label={label}>
      <div role="menu" aria-label={label} onKeyDown={handleKeyDown}>
        {children}
      </div>
    </dialog>
  );
}

interface ItemProperties {
  onSelect: () => void;
  isDanger?: boolean;
  children: ReactNode;
}

export function MenuItem({ onSelect, isDanger = false, children }: ItemProperties): ReactNode {
  const { close } = useUi();
  return (
    <button
      className={isDanger ? "qr-danger" : undefined}
      type="button"
      role="menuitem"
      data-item
      onClick={({ currentTarget }) => {
        // Close the element at once, because the action cannot move the focus while the menu is modal.
        currentTarget.closest("dialog")?.close();
        close();
        onSelect();
      }}
    >
      {children}
    </button>
  );
}

import type { Room } from "@quorate/client";
import { type ReactNode, useContext, useRef } from "react";
import { Link, NavigationContext } from "../context/navigation.js";
import { useUi } from "../context/ui.js";
import { Icon } from "../ui/icons.js";
import { focusField } from "../ui/text-field.js";
import { useLayoutEffect } from "../ui/layout-effect.js";

interface Properties {
  room: Room;
  title: string;
  /** A control to show beside the title. */
  action?: ReactNode;
  onClose?: (() => void) | undefined;
  children: ReactNode;
}

/** A panel beside or instead of a conversation. Its close button calls `onClose`, or else leads back to the room. */
export function SidePanel({ room, title, action, onClose, children }: Properties): ReactNode {
  const { t } = useUi();
  const navigation = useContext(NavigationContext);
  const panel = useRef<HTMLElement>(null);
  useLayoutEffect(() => {
    // Move the focus into the panel, unless a thread's composer has already taken it.
    if (!panel.current?.contains(document.activeElement)) {
      panel.current?.querySelector<HTMLElement>("header .qr-plain")?.focus();
    }
    const parent = panel.current?.parentElement;
    return () => {
      focusField(parent?.querySelector<HTMLElement>(".qr-conversation > .qr-composer textarea"));
    };
  }, []);
  return (
    <aside ref={panel} className="quorate qr-pane qr-side-panel" aria-label={title} tabIndex={-1}>
      <header className="qr-header">
        <h2>{title}</h2>
        {action}
        <NavigationContext.Provider value={onClose ? { go: onClose } : navigation}>
          <Link className="qr-plain" to={{ room: room.name }} aria-label={t.close} title={t.close}>
            <Icon name="close" />
          </Link>
        </NavigationContext.Provider>
      </header>
      {children}
    </aside>
  );
}

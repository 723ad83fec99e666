import type { Room } from "@quorate/client";
import type { ComponentChildren, VNode } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { Icon } from "../ui/icons.js";
import { hrefOf } from "../routing/route.js";
import { focusField } from "../ui/text-field.js";
import { t } from "../texts.js";

interface Properties {
  room: Room;
  title: string;
  /** A control to show beside the title. */
  action?: ComponentChildren;
  children: ComponentChildren;
}

/** The side panel of a conversation. On a phone, it replaces the conversation. */
export function SidePanel({ room, title, action, children }: Properties): VNode {
  const panel = useRef<HTMLElement>(null);
  useLayoutEffect(() => {
    // Move the focus into the panel, unless a thread's composer has already taken it.
    if (!panel.current?.contains(document.activeElement)) {
      panel.current?.querySelector("a")?.focus();
    }
    return () => {
      focusField();
    };
  }, []);
  return (
    <aside ref={panel} aria-label={title}>
      <header>
        <h2>{title}</h2>
        {action}
        <a class="plain" href={hrefOf({ page: "room", room: room.name })} aria-label={t.close} title={t.close}>
          <Icon name="close" />
        </a>
      </header>
      {children}
    </aside>
  );
}

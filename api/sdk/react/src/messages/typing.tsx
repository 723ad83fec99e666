import type { ReactNode } from "react";
import { useUi } from "../context/ui.js";

export interface TypingProps {
  /** The user names of those who are typing. */
  names: readonly string[];
}

/** The typing indicator. It is rendered even when empty, so that the conversation does not shift. */
export function Typing({ names }: TypingProps): ReactNode {
  const { t, nameOf } = useUi();
  return (
    <p className="qr-typing">{names.length > 0 && <span>{t.typing(names.map((name) => nameOf(name, name)))}</span>}</p>
  );
}

import type { ReactNode } from "react";
import { useUi } from "../context/ui.js";

/** The longest text that nodes accept, in UTF-8. */
const TEXT_BYTES_MAX = 65_536;

/** Returns how many UTF-16 code units at the end of the text do not fit into a message. */
export function excessOf(text: string): number {
  const sent = text.trim();
  const mayBeTooLong = sent.length * 3 > TEXT_BYTES_MAX;
  return mayBeTooLong ? sent.length - new TextEncoder().encodeInto(sent, new Uint8Array(TEXT_BYTES_MAX)).read : 0;
}

export function TooLong({ excess }: { excess: number }): ReactNode {
  const { t } = useUi();
  return (
    excess > 0 && (
      <p className="qr-problem" role="alert">
        {t.tooLong(excess)}
      </p>
    )
  );
}

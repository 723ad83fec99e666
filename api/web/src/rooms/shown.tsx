import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { t } from "../texts.js";

/** Returns the first entries of a long list, and the button that adds `step` more. */
export function useShown<T>(entries: readonly T[], step: number): [shown: readonly T[], more: VNode | false] {
  const [max, setMax] = useState(step);
  const more = entries.length > max && (
    <p class="qr-hint">
      <button
        class="qr-link"
        type="button"
        onClick={() => {
          setMax(max + step);
        }}
      >
        {t.moreRooms(Math.min(entries.length - max, step))}
      </button>
    </p>
  );
  return [entries.slice(0, max), more];
}

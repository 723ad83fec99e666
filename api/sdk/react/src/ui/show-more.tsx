import { type ReactNode, useState } from "react";
import { useUi } from "../context/ui.js";

/** The number of items shown at first, and added by each "Show more". */
const SHOWN_MAX = 60;

/** Returns the beginning of a long list, and the button that shows more of it. */
export function useShowMore<Item>(items: readonly Item[]): [readonly Item[], ReactNode] {
  const { t } = useUi();
  const [max, setMax] = useState(SHOWN_MAX);
  const showMore = () => {
    setMax(max + SHOWN_MAX);
  };
  const button = items.length > max && (
    <button className="qr-link" type="button" onClick={showMore}>
      {t.moreRooms(Math.min(items.length - max, SHOWN_MAX))}
    </button>
  );
  return [items.slice(0, max), button];
}

import type { Room, RoomReport } from "@quorate/client";
import { type Loaded, isModerator, useLoaded } from "@quorate/react/internal";
import { useEffect } from "preact/hooks";

/** Only the oldest reports are shown. The others follow as those are dismissed. */
export const REPORTS_MAX = 100;
/** The feed has no event for a report, so an open room asks this often. */
const POLL_MS = 60_000;

export type Reports = Loaded<readonly RoomReport[]>;

/** Returns the room's open reports, or none if the user may not see them. One more than `REPORTS_MAX` means that more follow. */
export function useReports(room: Room): Reports {
  const maySee = isModerator(room);
  const pageSize = REPORTS_MAX + 1;
  const reports = useLoaded(async () => (maySee ? take(room.reports({ pageSize }), pageSize) : []), [room, maySee]);
  useEffect(() => {
    const poll = () => {
      if (maySee && document.visibilityState === "visible") {
        reports.reload();
      }
    };
    const timer = setInterval(poll, POLL_MS);
    addEventListener("focus", poll);
    return () => {
      clearInterval(timer);
      removeEventListener("focus", poll);
    };
  }, [maySee]);
  return reports;
}

/** Returns the first entries of a list that the nodes give in pages. */
export async function take<T>(entries: AsyncIterable<T>, max: number): Promise<readonly T[]> {
  const taken: T[] = [];
  for await (const entry of entries) {
    if (taken.push(entry) >= max) {
      break;
    }
  }
  return taken;
}

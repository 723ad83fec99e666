import type { FeedEvents } from "../events.js";
import type { Quorate } from "../client/quorate.js";
import type { User } from "../types.js";
import { POLL_MS, type AbortOptions, withRetries } from "./retry.js";

type Nothing = Record<string, never>;

/** The type of `data` for each kind of change. */
export interface ChangeData extends Pick<
  FeedEvents,
  "message" | "edit" | "redact" | "reaction" | "pin" | "member" | "room"
> {
  room_deleted: { room: string; room_id: number };
  receipt: { room: string; user: string; delivered: number; read: number };
  user: User | { user_id: number; deleted: true };
  account: { user_id: number; part: "sessions" | "data" | "invitations" };
  report: Nothing;
  files: Nothing;
  record: { collection: string; key: string } & (
    { rev: number; value: unknown; deleted?: undefined } | { deleted: true }
  );
  lock: { lock: string };
  election: { election: string };
  service: { service: string; instance: string };
}

/**
 * One change from the change feed. Check `event` and `gone` to narrow the type of `data`. `gone` means that the changed
 * content has since been deleted.
 */
export type Change = {
  [Name in keyof ChangeData]: { position: string; event: Name; room?: string } & (
    { gone?: undefined; data: ChangeData[Name] } | { gone: true; data: Nothing }
  );
}[keyof ChangeData];

export interface ChangesOptions extends AbortOptions {
  /** Where to start: `now` (the default), `start`, or the position of the last change that you handled. */
  position?: string;
  room?: string;
  events?: readonly (keyof ChangeData)[];
}

export async function* changes(quorate: Quorate, options: ChangesOptions): AsyncGenerator<Change, void> {
  const { room, events, signal } = options;
  let { position = "now" } = options;
  for (;;) {
    // Do not long-poll while the position is `now`. If the request failed, a retry on another node would start from a
    // later `now` and miss the changes in between.
    const query = { position, room, events: events?.join(","), wait_ms: position === "now" ? 0 : POLL_MS };
    const page = await withRetries(() => quorate.get("/v1/changes", { query, signal }), signal);
    if (!page) {
      return;
    }
    for (const change of page.changes) {
      if (signal?.aborted) {
        return;
      }
      yield change as Change;
    }
    position = page.position;
  }
}

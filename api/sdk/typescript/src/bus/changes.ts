import { userChanged } from "../client/session.js";
import type { UserApi } from "../client/user-api.js";
import type { components } from "../schema.js";
import type { User } from "../types.js";
import { POLL_MS, type AbortOptions, withRetries } from "./retry.js";

type Schemas = components["schemas"];
type Nothing = Record<string, never>;

/** The type of `data` for each kind of change. Three are narrower here than in the OpenAPI document. */
export interface ChangeData extends Omit<Schemas["ChangeData"], "user" | "account" | "record"> {
  user: User | (Schemas["UserDeletion"] & { deleted: true });
  account: Schemas["AccountChange"] & { part: "sessions" | "data" | "invitations" };
  record: { collection: string; key: string } & (
    { rev: number; value: unknown; deleted?: undefined } | { deleted: true }
  );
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

/** Options whose `events` may also name `press`. Read that event with `pressOf`. */
export type WithPresses<Options> = Omit<Options, "events"> & { events?: readonly (keyof ChangeData | "press")[] };

export async function* changes(quorate: UserApi, options: WithPresses<ChangesOptions>): AsyncGenerator<Change, void> {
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
      if (!quorate.isCurrent()) {
        throw userChanged();
      }
      yield change as Change;
    }
    position = page.position;
  }
}

import type { components } from "./schema.js";

/** The type of `data` for each event of the feed. */
export type FeedEvents = components["schemas"]["FeedEvents"];

/** One event of the feed. */
export type FeedEvent = {
  [Name in keyof FeedEvents]: { event: Name; data: FeedEvents[Name]; position: string | undefined };
}[keyof FeedEvents];

export type EventOf<Name extends keyof FeedEvents> = Extract<FeedEvent, { event: Name }>;

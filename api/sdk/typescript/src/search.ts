import type { Answer } from "./calls.js";
import type { Quorate } from "./quorate.js";

export interface SearchOptions {
  room?: string;
  sender?: string;
  /** A `Date`, or a time as RFC 3339 writes it. */
  before?: Date | string;
  after?: Date | string;
  order?: "best" | "newest";
  limit?: number;
  /** `next_cursor` of the page before, with the same words and options. */
  cursor?: string;
  signal?: AbortSignal;
}

/** Without `complete`, the node is still building its index or ran out of time, and there may be more to find. */
export type SearchPage = Answer<"get", "/v1/search">;
export type SearchResult = SearchPage["results"][number];

export async function search(quorate: Quorate, q: string, options: SearchOptions): Promise<SearchPage> {
  const { before, after, signal, ...rest } = options;
  return quorate.get("/v1/search", { query: { ...rest, q, before: timeOf(before), after: timeOf(after) }, signal });
}

function timeOf(time: Date | string | undefined): string | undefined {
  return time instanceof Date ? time.toISOString() : time;
}

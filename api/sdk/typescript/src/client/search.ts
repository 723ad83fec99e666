import type { ResponseOf } from "./calls.js";
import type { Quorate } from "./quorate.js";

export interface SearchOptions {
  room?: string;
  /** Without `room`, also searches the public rooms that the user has not joined. */
  withPublic?: boolean;
  sender?: string;
  /** A `Date` or an RFC 3339 timestamp. */
  before?: Date | string;
  after?: Date | string;
  /** If true, only messages with a file match. */
  hasFile?: boolean;
  /** `KEY:VALUE`: only messages whose top-level attribute `KEY` is this string, number or boolean match. */
  attribute?: string;
  /** Without words, the order is always `newest`. */
  order?: "best" | "newest";
  limit?: number;
  /** The `next_cursor` of the previous page. Use it with the same words and options. */
  cursor?: string;
  signal?: AbortSignal;
}

/**
 * A page of results. If `complete` is false, results may be missing: the node is still indexing, ran out of time, or
 * filtered out all hits that its index suggested while the index may have more.
 */
export type SearchPage = ResponseOf<"get", "/v1/search">;
export type SearchResult = SearchPage["results"][number];

export async function search(quorate: Quorate, q: string, options: SearchOptions): Promise<SearchPage> {
  const { before, after, hasFile = false, withPublic = false, signal, ...rest } = options;
  return quorate.get("/v1/search", {
    query: {
      ...rest,
      q,
      public: withPublic ? "true" : undefined,
      before: timeOf(before),
      after: timeOf(after),
      has_file: hasFile ? "true" : undefined,
    },
    signal,
  });
}

function timeOf(time: Date | string | undefined): string | undefined {
  return time instanceof Date ? time.toISOString() : time;
}

/** The largest `limit` that nodes accept. */
export const PAGE_MAX = 500;

/** Yields all entries of a paginated list. */
export async function* paginate<Page extends { next_cursor?: string }, T>(
  read: (query: { cursor?: string; limit: number }) => Promise<Page>,
  entriesOf: (page: Page) => readonly T[],
  limit = PAGE_MAX,
): AsyncGenerator<T, void> {
  let cursor: string | undefined;
  do {
    const page = await read({ cursor, limit });
    yield* entriesOf(page);
    cursor = page.next_cursor;
  } while (cursor !== undefined);
}

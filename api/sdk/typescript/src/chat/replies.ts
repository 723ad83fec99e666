import { PAGE_MAX } from "../client/paginate.js";
import type { Page } from "./timeline.js";
import type { ThreadPage } from "../types.js";

const PAGE = 100;
/** The number of replies that a page around a seq has before that seq. */
const CONTEXT = 20;
/** The maximum number of remembered cursors. The oldest is forgotten, so a search then starts at an earlier reply. */
const CURSORS_MAX = 1000;

type FetchPage = (cursor: string | undefined, limit: number) => Promise<ThreadPage>;

/**
 * Finds the replies of a thread by seq. Nodes page through a thread only forwards, so this class remembers their
 * cursors and starts at the nearest one.
 */
export class Replies {
  readonly #fetchPage: FetchPage;
  /** Maps the seq of a page's last reply to the cursor of the next page. */
  readonly #cursors = new Map<number, string>();

  constructor(fetchPage: FetchPage) {
    this.#fetchPage = fetchPage;
  }

  forgetCursors(): void {
    this.#cursors.clear();
  }

  async after(seq: number): Promise<Page> {
    const page = await this.#reach(seq + 1);
    return slice(page, indexOf(page, seq + 1));
  }

  async before(seq: number): Promise<Page> {
    let page = await this.#reach(seq - 1);
    if (indexOf(page, seq) === 0 && page.hasOlder) {
      page = await this.#reach(page.after);
    }
    const end = indexOf(page, seq);
    return end === 0 ? { messages: [], hasOlder: false, hasNewer: true } : slice(page, Math.max(end - PAGE, 0), end);
  }

  async around(seq: number): Promise<Page> {
    const page = await this.#reach(seq);
    return slice(page, Math.max(Math.min(indexOf(page, seq) - CONTEXT, page.messages.length - PAGE), 0));
  }

  /** Returns the page with the first reply from `seq` on, or else the last page. It begins after the seq `after`. */
  async #reach(seq: number): Promise<Page & { after: number }> {
    let after = Math.max(0, ...[...this.#cursors.keys()].filter((last) => last < seq));
    for (;;) {
      const { messages, next_cursor } = await this.#fetchPage(
        this.#cursors.get(after),
        after === seq - 1 ? PAGE : PAGE_MAX,
      );
      const last = messages.at(-1)?.seq ?? Infinity;
      if (next_cursor !== undefined) {
        this.#remember(last, next_cursor);
      }
      if (next_cursor === undefined || last >= seq) {
        return { messages, after, hasOlder: after > 0, hasNewer: next_cursor !== undefined };
      }
      after = last;
    }
  }

  #remember(last: number, cursor: string): void {
    const [oldest] = this.#cursors.keys();
    if (oldest !== undefined && this.#cursors.size >= CURSORS_MAX) {
      this.#cursors.delete(oldest);
    }
    this.#cursors.set(last, cursor);
  }
}

/** Returns the number of the page's replies before this seq. */
function indexOf({ messages }: Page, seq: number): number {
  return messages.filter((message) => message.seq < seq).length;
}

function slice({ messages, hasOlder, hasNewer }: Page, start: number, end = start + PAGE): Page {
  return {
    messages: messages.slice(start, end),
    hasOlder: hasOlder || start > 0,
    hasNewer: hasNewer || end < messages.length,
  };
}

import { PAGE_MAX } from "../client/paginate.js";
import type { Outbox } from "./outbox.js";
import type { RoomContext } from "./room.js";
import { type Join, type Page, Timeline } from "./timeline.js";

const PAGE = 50;
/** The maximum number of pages with only thread replies that one call skips. The next call continues from there. */
const SKIPPED_PAGES_MAX = 50;

/**
 * Loads the conversation of a room. Nodes return thread replies in the same pages, so this class skips them. They take
 * up no space in the timeline.
 */
export class History {
  readonly timeline: Timeline;
  readonly #context: RoomContext;
  readonly #room: string;
  readonly #outbox: Outbox;
  readonly #changed: () => void;
  /** Whether most of the last page were replies. The next page is then as large as possible. */
  #isSparse = false;
  #loads = 0;

  constructor(context: RoomContext, room: string, outbox: Outbox, changed: () => void) {
    this.timeline = new Timeline(context, room, undefined, changed);
    this.#context = context;
    this.#room = room;
    this.#outbox = outbox;
    this.#changed = changed;
  }

  get isLoading(): boolean {
    return this.#loads > 0;
  }

  /** Loads the newest messages, or those around a seq. */
  async load(around: number | undefined): Promise<void> {
    await this.#whileLoading(async () => {
      await this.#loadPage("replace", around);
      if (around !== undefined && (this.timeline.messages.at(-1)?.seq ?? 0) <= around) {
        await this.#extend("after");
      }
      if (this.timeline.messages.length === 0) {
        await this.#extend("before");
      }
    });
  }

  /** Loads more messages at one end of the timeline. */
  async loadMore(join: "before" | "after"): Promise<void> {
    await this.#whileLoading(() => this.#extend(join));
  }

  async #whileLoading(work: () => Promise<void>): Promise<void> {
    this.#loads += 1;
    try {
      await work();
    } finally {
      this.#loads -= 1;
      this.#changed();
    }
  }

  /** Loads pages until one adds a message. */
  async #extend(join: "before" | "after"): Promise<void> {
    const { timeline } = this;
    const hasMore = () => (join === "before" ? timeline.hasOlder : timeline.hasNewer);
    const outermost = () => timeline.messages.at(join === "before" ? 0 : -1)?.seq;
    const start = outermost();
    for (let pages = 0; pages < SKIPPED_PAGES_MAX && hasMore() && outermost() === start; pages += 1) {
      await this.#loadPage(join);
    }
  }

  async #loadPage(join: Join, around?: number): Promise<void> {
    const { timeline } = this;
    let arrived: Page["messages"] = [];
    await timeline.load(`${join} ${around}`, join, async (): Promise<Page> => {
      const start = { replace: { around }, before: { before: timeline.first }, after: { after: timeline.last } }[join];
      const limit = this.#isSparse && join !== "replace" ? PAGE_MAX : PAGE;
      const page = await this.#context.quorate.get("/v1/rooms/{room}/messages", {
        path: { room: this.#room },
        query: { ...start, limit, with: "reactions,replies" },
      });
      arrived = page.messages;
      const shown = arrived.filter(({ thread }) => thread === undefined);
      this.#isSparse = shown.length < arrived.length / 2;
      if (shown.length <= PAGE) {
        return { messages: arrived, hasOlder: page.more_before, hasNewer: page.more_after };
      }
      // Keep only the part next to the loaded messages, so that a large page does not evict them.
      return {
        messages: join === "before" ? shown.slice(-PAGE) : shown.slice(0, PAGE),
        hasOlder: true,
        hasNewer: true,
      };
    });
    for (const message of arrived) {
      this.#outbox.arrived(message);
    }
  }
}

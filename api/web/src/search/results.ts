import { QuorateError, type SearchOptions, type SearchPage, type SearchResult } from "@quorate/client";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { chat, explain } from "../chat.js";

/** Nodes are asked when somebody stops typing for so long. */
const PAUSE_MS = 250;
const PAGE = 25;

/** The fields of the form. Empty ones are absent. */
export type Question = Partial<Record<"q" | "room" | "sender" | "from" | "to" | "order", string>>;

interface State {
  readonly found?: SearchPage;
  readonly isLoading?: boolean;
  readonly problem?: string;
}

export const keyOf = ({ room, message }: SearchResult): string => `${room}/${message.seq}`;

/** `load()` asks anew, `load(found)` for what follows. */
export function useResults(question: Question): State & { load: (before?: SearchPage) => void } {
  const [state, setState] = useState<State>({});
  const asking = useRef<AbortController | undefined>(undefined);
  const pause = useRef<ReturnType<typeof setTimeout> | undefined>(undefined);
  const words = question.q?.trim() ?? "";

  const stop = () => {
    clearTimeout(pause.current);
    asking.current?.abort();
  };
  const load = (before?: SearchPage) => {
    stop();
    if (words === "") {
      return;
    }
    asking.current = new AbortController();
    const { signal } = asking.current;
    setState({ found: before, isLoading: true });
    void chat
      .search(words, { ...optionsOf(question), cursor: before?.next_cursor, signal })
      .then(
        (page): State => ({ found: before ? joined(before, page) : page }),
        (error: unknown): State =>
          // Half of a sender's name is nobody.
          error instanceof QuorateError && error.code === "not_found"
            ? { found: { results: [], complete: true } }
            : { found: before, problem: explain(error) },
      )
      .then((next) => {
        if (!signal.aborted) {
          setState(next);
        }
      });
  };

  useLayoutEffect(() => {
    setState({ isLoading: words !== "" });
    pause.current = setTimeout(load, PAUSE_MS);
    return stop;
  }, [JSON.stringify(question)]);

  return { ...state, load };
}

/** New messages may have moved a result from one page to the next. */
function joined(before: SearchPage, page: SearchPage): SearchPage {
  const results = new Map([...before.results, ...page.results].map((result) => [keyOf(result), result]));
  return { ...page, results: [...results.values()], complete: before.complete && page.complete };
}

function optionsOf({ room, sender = "", from, to, order }: Question): SearchOptions {
  return {
    room,
    sender: sender.trim().replace(/^@/, "") || undefined,
    after: localTime(from, "00:00:00"),
    before: localTime(to, "24:00:00"),
    order: order === "newest" ? order : "best",
    limit: PAGE,
  };
}

/** Undefined also while the year is being typed. */
function localTime(day: string | undefined, time: string): Date | undefined {
  const date = new Date(`${day}T${time}`);
  return day !== undefined && date.getTime() > 0 ? date : undefined;
}

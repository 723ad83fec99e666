import { QuorateError, type SearchOptions, type SearchPage, type SearchResult } from "@quorate/client";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { chat, errorText } from "../chat.js";
import { language } from "../texts.js";
import { operatorProblem } from "./operators.js";

/** The search starts once the user has stopped typing for this long. */
const PAUSE_MS = 250;
const PAGE = 25;

/** The fields of the search form. Empty fields are omitted. */
export type SearchQuery = Partial<Record<"q" | "room" | "sender" | "from" | "to" | "has" | "order", string>>;

interface State {
  readonly found?: SearchPage;
  readonly isLoading?: boolean;
  readonly problem?: string;
  /** Whether the problem is a wrong operator, which no retry mends. */
  readonly isWrong?: boolean;
}

export const keyOf = ({ room, message }: SearchResult): string => `${room}/${message.seq}`;

/** Runs the search. `load()` starts it again, and `load(found)` loads the next page. */
export function useResults(query: SearchQuery): State & { load: (before?: SearchPage) => void } {
  const [state, setState] = useState<State>({});
  const request = useRef<AbortController | undefined>(undefined);
  /** The options with which the first page was found. A cursor needs the same. */
  const added = useRef<SearchOptions>({});
  const pause = useRef<ReturnType<typeof setTimeout> | undefined>(undefined);
  const words = query.q?.trim() ?? "";
  const filters = optionsOf(query);
  const { sender, after, before: end, hasFile } = filters;
  const isEmpty = words === "" && [sender, after, end, hasFile].every((filter) => filter === undefined);

  const stop = () => {
    clearTimeout(pause.current);
    request.current?.abort();
  };
  const load = (before?: SearchPage) => {
    stop();
    if (isEmpty) {
      return;
    }
    request.current = new AbortController();
    const { signal } = request.current;
    const update = (part: State) => {
      if (!signal.aborted) {
        setState((old) => ({ ...old, ...part }));
      }
    };
    const search = async (options: SearchOptions) => {
      const page = await chat.search(words, { ...filters, ...options, signal, cursor: before?.next_cursor });
      added.current = options;
      return page;
    };
    setState({ found: before, isLoading: true });
    (before ? search(added.current) : firstPage(search))
      .then((page) => {
        update({ found: before ? appendPage(before, page) : page });
      })
      .catch((error: unknown) => {
        if (error instanceof QuorateError && error.code === "invalid") {
          update({ problem: operatorProblem(error), isWrong: true });
          return;
        }
        // The address may name a sender or a room that is gone. Show that as no results.
        const isUnknown = error instanceof QuorateError && error.code === "not_found";
        update(isUnknown ? { found: { results: [], complete: true } } : { problem: errorText(error) });
      })
      .finally(() => {
        update({ isLoading: false });
      });
  };

  useLayoutEffect(() => {
    setState({ isLoading: !isEmpty });
    pause.current = setTimeout(load, PAUSE_MS);
    return stop;
  }, [JSON.stringify(query)]);

  return { ...state, load };
}

/**
 * Searches for word forms in the user's languages, and in all only if that finds nothing. In all of them together,
 * `mark` finds `market`.
 */
async function firstPage(search: (options: SearchOptions) => Promise<SearchPage>): Promise<SearchPage> {
  const options = { withPublic: true, forms: true, operators: true };
  try {
    const page = await search({ ...options, languages: ["en", language.value, ...navigator.languages] });
    return page.results.length === 0 && page.complete ? await search(options) : page;
  } catch (error) {
    throwUnlessUnknownOption(error);
  }
  try {
    return await search({ withPublic: true });
  } catch (error) {
    throwUnlessUnknownOption(error);
  }
  return search({});
}

/** During an upgrade, a node of an earlier release refuses the parameters that it does not know. */
function throwUnlessUnknownOption(error: unknown): void {
  if (!(error instanceof QuorateError && error.code === "bad_request")) {
    throw error;
  }
}

/** Appends a page without duplicates. New messages may have pushed a result from one page to the next. */
function appendPage(before: SearchPage, page: SearchPage): SearchPage {
  const results = new Map([...before.results, ...page.results].map((result) => [keyOf(result), result]));
  return { ...page, results: [...results.values()], complete: before.complete && page.complete };
}

function optionsOf({ room, sender = "", from, to, has, order }: SearchQuery): SearchOptions {
  return {
    room,
    sender: sender.trim().replace(/^@/, "") || undefined,
    after: localTime(from, "00:00:00"),
    before: localTime(to, "24:00:00"),
    hasFile: has === "file" ? true : undefined,
    order: order === "newest" ? order : "best",
    limit: PAGE,
  };
}

/** Returns the local time on that day, or `undefined` if the day is missing or its year is still being typed. */
function localTime(day: string | undefined, time: string): Date | undefined {
  const date = new Date(`${day}T${time}`);
  return day !== undefined && date.getTime() > 0 ? date : undefined;
}

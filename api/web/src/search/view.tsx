import type { SearchResult } from "@quorate/client";
import type { TargetedEvent, VNode } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { keepStop, moveWithin } from "../arrows.js";
import { PersonFace } from "../avatar.js";
import { chat, nameOf, titleOf } from "../chat.js";
import { isTouched } from "../device.js";
import { gistOf } from "../files/describe.js";
import { Icon } from "../icons.js";
import { hrefOf, replace } from "../route.js";
import { isComposing } from "../text-field.js";
import { t } from "../texts.js";
import { dayOf, momentOf, timeOf } from "../time.js";
import { type Question, keyOf, useResults } from "./results.js";

/** The maximum number of results shown. After that, the user is asked to narrow the search. */
const SHOWN_MAX = 500;

/** The search page. The query is kept in the URL, so that the back button returns from a message to the results. */
export function SearchView({ question }: { question: Question }): VNode {
  const words = useRef<HTMLInputElement>(null);
  const list = useRef<HTMLOListElement>(null);
  const { found, isLoading = false, problem, load } = useResults(question);
  const [hasFilters] = useState(!isTouched() || Object.keys(question).some((name) => name !== "q"));
  const results = found?.results ?? [];
  const hasMore = found?.next_cursor !== undefined;
  const rooms = new Set([
    ...chat.rooms.map(({ name }) => name),
    ...(question.room === undefined ? [] : [question.room]),
  ]);

  useLayoutEffect(() => {
    if (!isTouched() || question.q === undefined) {
      words.current?.focus();
    }
  }, []);

  const field = (name: keyof Question) => ({
    value: question[name] ?? "",
    onInput: ({ currentTarget }: TargetedEvent<HTMLInputElement | HTMLSelectElement>) => {
      replace({ page: "search", question: { ...question, [name]: currentTarget.value } });
    },
  });
  const count = results.length === 0 && !hasMore ? t.nothingFound : t.resultCount(results.length);

  return (
    <main class="search" aria-label={t.search}>
      <header>
        <a
          class="plain back"
          href={hrefOf(question.room === undefined ? { page: "home" } : { page: "room", room: question.room })}
          aria-label={t.back}
        >
          <Icon name="back" />
        </a>
        <h1 class="only-heard">{t.search}</h1>
        <input
          ref={words}
          id="search"
          type="search"
          maxLength={256}
          enterKeyHint="search"
          aria-label={t.search}
          placeholder={t.search}
          {...field("q")}
          onKeyDown={(event) => {
            if (event.key === "Enter" && !isComposing(event)) {
              load();
            } else if (event.key === "ArrowDown" && !isComposing(event) && !event.altKey) {
              event.preventDefault();
              list.current?.querySelector("a")?.focus();
            }
          }}
        />
      </header>
      <div class="scrolls">
        <details open={hasFilters}>
          <summary>{t.filters}</summary>
          <div class="filters">
            <label>
              {t.inRoom}
              <select {...field("room")}>
                <option value="">{t.allRooms}</option>
                {[...rooms].sort().map((name) => (
                  <option key={name} value={name}>
                    {roomTitle(name)}
                  </option>
                ))}
              </select>
            </label>
            <label>
              {t.fromSender}
              <input autocapitalize="none" autocomplete="off" {...field("sender")} />
            </label>
            <label>
              {t.firstDay}
              <input type="date" {...field("from")} />
            </label>
            <label>
              {t.lastDay}
              <input type="date" {...field("to")} />
            </label>
            <label>
              {t.order}
              <select {...field("order")}>
                <option value="">{t.bestFirst}</option>
                <option value="newest">{t.newestFirst}</option>
              </select>
            </label>
          </div>
        </details>
        {found?.complete === false && (
          <p class="incomplete" role="alert">
            {t.incomplete}{" "}
            <button
              class="link"
              type="button"
              onClick={() => {
                load();
              }}
            >
              {t.retry}
            </button>
          </p>
        )}
        <ol ref={list} class="results" aria-label={t.results} onKeyDown={moveWithin} onFocusIn={keepStop}>
          {results.map((result, index) => (
            <Result key={keyOf(result)} result={result} isStop={index === 0} />
          ))}
        </ol>
        <p class="hint">
          <span role="status">{problem ?? (isLoading ? t.searching : found ? count : t.searchHint)}</span>{" "}
          {hasMore && results.length >= SHOWN_MAX
            ? t.narrowSearch
            : (hasMore || problem !== undefined) && (
                <button
                  class="link"
                  type="button"
                  onClick={() => {
                    load(found);
                  }}
                >
                  {problem === undefined ? t.moreResults : t.retry}
                </button>
              )}
        </p>
      </div>
    </main>
  );
}

function Result({ result: { room, message, excerpt }, isStop }: { result: SearchResult; isStop: boolean }): VNode {
  const { seq, thread, sender, sender_id, sent_at } = message;
  return (
    <li>
      <a href={hrefOf({ page: "room", room, side: thread, at: seq })} tabIndex={isStop ? 0 : -1} data-item>
        <PersonFace user={sender_id} fallback={sender} />
        <p>
          <strong>{nameOf(sender_id, sender)}</strong>{" "}
          <small>
            {roomTitle(room)} · {thread !== undefined && `${t.thread} · `}
            <time dateTime={sent_at} title={momentOf(sent_at)}>
              {dayOf(sent_at)} {timeOf(sent_at)}
            </time>
          </small>
        </p>
        <p class="excerpt">
          {excerpt.length === 0
            ? gistOf(message)
            : excerpt.map(({ text, match }) => (match ? <mark>{text}</mark> : text))}
        </p>
      </a>
    </li>
  );
}

function roomTitle(name: string): string {
  const room = chat.room(name);
  return room ? titleOf(room) : name;
}

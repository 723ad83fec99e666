import { QuorateError, type Room, type RoomInfo, type User } from "@quorate/client";
import { RoomLink } from "@quorate/react";
import { BotMark, UserAvatar, isComposing, moveFocus } from "@quorate/react/internal";
import type { TargetedFocusEvent, TargetedKeyboardEvent, VNode } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { chat, errorText, nameOf, runAction, titleOf } from "../chat.js";
import { hrefOf, navigate } from "../routing/route.js";
import { t } from "../texts.js";

/** The search starts once the user has stopped typing for this long. */
const PAUSE_MS = 200;
const FOUND_MAX = 20;
/** The maximum number of pages to request. A page may have only rooms that the user has joined. */
const PAGES_MAX = 20;

interface Found {
  readonly rooms: readonly RoomInfo[];
  readonly people: readonly User[];
}

/** Finds rooms that the user could join, and people by the beginnings of their names. */
async function find(text: string, signal: AbortSignal): Promise<Found> {
  const rooms: RoomInfo[] = [];
  const named =
    text === "" ? undefined : chat.quorate.get("/v1/users", { query: { q: text, limit: FOUND_MAX }, signal });
  // If this request fails, the user still gets the rooms.
  const people = named?.then(({ users }) => users).catch(() => []);
  let cursor: string | undefined;
  for (let page = 0; page < PAGES_MAX && rooms.length < FOUND_MAX; page += 1) {
    const query = { public: "true" as const, limit: 100, cursor, ...(text === "" ? {} : { q: text }) };
    const response = await chat.quorate.get("/v1/rooms", { query, signal }).catch((error: unknown) => {
      // The policy may forbid looking for rooms. The user can still find people.
      if (error instanceof QuorateError && error.code === "forbidden") {
        return { rooms: [], next_cursor: undefined };
      }
      throw error;
    });
    rooms.push(...response.rooms.filter(({ room, archived }) => !chat.room(room) && (text !== "" || !archived)));
    cursor = response.next_cursor;
    if (cursor === undefined) {
      break;
    }
  }
  const isMe = ({ id }: User) => Number(id === chat.me?.id);
  const meLast = (await people)?.toSorted((one, other) => isMe(one) - isMe(other));
  return { rooms: rooms.slice(0, FOUND_MAX), people: meLast ?? [] };
}

interface Properties {
  isOpen: boolean;
  setIsOpen: (isOpen: boolean) => void;
}

/** A search field that finds the user's rooms, rooms to join, and people. */
export function Find({ isOpen, setIsOpen }: Properties): VNode {
  const field = useRef<HTMLInputElement>(null);
  const [text, setText] = useState("");
  const [found, setFound] = useState<Found | string | undefined>(undefined);
  const searchText = text.trim();

  useLayoutEffect(() => {
    setFound(undefined);
    if (!isOpen) {
      return;
    }
    const search = new AbortController();
    const timer = setTimeout(
      () => {
        find(searchText, search.signal).then(setFound, (error: unknown) => {
          if (!search.signal.aborted) {
            setFound(errorText(error));
          }
        });
      },
      searchText === "" ? 0 : PAUSE_MS,
    );
    return () => {
      clearTimeout(timer);
      search.abort();
    };
  }, [searchText, isOpen]);

  const close = () => {
    setText("");
    setIsOpen(false);
  };
  const leave = ({ currentTarget, relatedTarget }: TargetedFocusEvent<HTMLElement>) => {
    // `relatedTarget` is null when the whole window loses the focus. Stay open in that case.
    if (searchText === "" && relatedTarget instanceof Node && !currentTarget.contains(relatedTarget)) {
      close();
    }
  };
  const handleKeyDown = (event: TargetedKeyboardEvent<HTMLElement>) => {
    if (isComposing(event)) {
      return;
    }
    if (event.key === "Escape") {
      event.preventDefault();
      field.current?.blur();
      close();
    } else if (event.key === "Enter" && event.target === field.current && searchText !== "") {
      event.preventDefault();
      const first = event.currentTarget.querySelector<HTMLElement>("[data-item]");
      first?.focus();
      first?.click();
    } else if (event.key === "ArrowDown" && event.target === field.current) {
      event.preventDefault();
      event.currentTarget.querySelector<HTMLElement>("[data-item]")?.focus();
    } else {
      moveFocus(event);
    }
  };
  const open = (work: () => Promise<{ name: string }>) => {
    void runAction(async () => {
      const room = await work();
      close();
      navigate({ page: "room", room: room.name });
    });
  };

  const needle = searchText.toLowerCase();
  const own = needle === "" ? [] : ownRooms(needle);
  const { rooms, people } = typeof found === "object" ? found : { rooms: [], people: [] };
  return (
    <search class={isOpen ? "find is-open" : "find"} onKeyDown={handleKeyDown} onFocusOut={leave}>
      <input
        ref={field}
        id="find"
        type="search"
        aria-label={t.find}
        placeholder={t.find}
        value={text}
        onFocus={() => {
          setIsOpen(true);
        }}
        onInput={({ currentTarget }) => {
          setText(currentTarget.value);
        }}
      />
      {isOpen && (
        <div class="qr-scroll-area">
          {own.length > 0 && (
            <section aria-label={t.yourRooms}>
              <h2>{t.yourRooms}</h2>
              <ul class="rooms" onClick={close}>
                {own.slice(0, FOUND_MAX).map((room) => (
                  <li key={room.name}>
                    <RoomLink room={room} marksPrivate />
                  </li>
                ))}
              </ul>
            </section>
          )}
          {people.length > 0 && (
            <section aria-label={t.people}>
              <h2>{t.people}</h2>
              {people.map(({ id, user, display_name, bot }) => (
                <button
                  key={id}
                  class="found"
                  type="button"
                  data-item
                  aria-label={t.writeTo(bot ? `${display_name} (${t.bot})` : display_name)}
                  onClick={() => {
                    open(() => (id === chat.me?.id ? chat.notes() : chat.direct(user)));
                  }}
                >
                  <UserAvatar user={id} fallback={display_name} />
                  <span class="qr-title">
                    {nameOf(id, display_name)}
                    <BotMark user={id} />
                  </span>
                  <small>{id === chat.me?.id ? t.notes : `@${user}`}</small>
                </button>
              ))}
            </section>
          )}
          {rooms.length > 0 && (
            <section aria-label={t.openRooms}>
              <h2>{t.openRooms}</h2>
              {rooms.map(({ room, title = room, member_count, archived }) => (
                <div key={room} class="joinable">
                  <a class="found" href={hrefOf({ page: "room", room })} data-item onClick={close}>
                    <span class="qr-title">{title}</span>
                    <small>{archived ? t.archived : t.members(member_count)}</small>
                  </a>
                  <button
                    type="button"
                    data-item
                    aria-label={t.joinRoom(title)}
                    onClick={() => {
                      open(() => chat.join(room));
                    }}
                  >
                    {t.join}
                  </button>
                </div>
              ))}
            </section>
          )}
          <p class="qr-hint" role="status">
            {typeof found === "string" ? found : found === undefined ? t.searching : ""}
            {typeof found === "object" && own.length + people.length + rooms.length === 0 && t.nothingFound}
          </p>
        </div>
      )}
    </search>
  );
}

/** Returns the user's rooms that match. A whole name comes first, because typing more cannot narrow the list to it. */
function ownRooms(needle: string): readonly Room[] {
  const namesOf = (room: Room) => [room.name, titleOf(room)].map((name) => name.toLowerCase());
  const found = chat.rooms.filter((room) => namesOf(room).some((name) => name.includes(needle)));
  const isExact = (room: Room) => namesOf(room).includes(needle);
  return [...found.filter(isExact), ...found.filter((room) => !isExact(room))];
}

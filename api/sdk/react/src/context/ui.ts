// The context that gives every component the chat, the texts and the common helpers.

import type { Room } from "@quorate/client";
import { type ReactNode, createContext, createElement, useContext } from "react";
import { fileFormats } from "../files/format.js";
import type { Texts } from "../texts/en.js";
import { errorText } from "../texts/errors.js";
import { isolated, withoutOverrides } from "../ui/bidi.js";
import { Confirm } from "../ui/dialog.js";
import { isAmbiguousAmong, skeletonOf } from "../ui/names.js";
import { timeFormats } from "../ui/time.js";
import type { Components, QuorateProviderProps } from "./provider.js";
import type { UiState } from "./state.js";

export interface Locale {
  /** A language tag, such as "en" or "de-CH". */
  readonly language: string;
  readonly t: Texts;
}

type Options = Omit<QuorateProviderProps, "chat">;

export type Ui = ReturnType<typeof createUi>;

export const UiContext = createContext<Ui | undefined>(undefined);

export function useUi(): Ui {
  const ui = useContext(UiContext);
  if (!ui) {
    throw new Error("the components and hooks of @quorate/react must be inside a <QuorateProvider>");
  }
  return ui;
}

/** Creates the context's value. The helpers read `locale` at each call, so its properties may be getters. */
export function createUi(
  state: UiState,
  locale: Locale,
  components: Components = {},
  {
    richComposer = false,
    markdown = richComposer,
    roomUrl,
    highlighter,
    bookmarks = false,
    scheduling = false,
    forwarding = false,
    reminders = false,
    unreadMarks = false,
    customEmoji = false,
    shownNames = false,
    keepUnsent = false,
  }: Options = {},
) {
  const { chat } = state;

  /** With `shownNames`, a former user name also finds its person. */
  const personOf = (idOrName: number | string | undefined) => {
    if (shownNames && typeof idOrName === "string") {
      return chat.personByAnyName(idOrName);
    }
    return idOrName === undefined ? undefined : chat.person(idOrName);
  };

  /**
   * Returns a user's display name, or the user name if that is blank. Returns `fallback` if the profile is still loading
   * or does not exist.
   */
  const nameOf = (idOrName: number | string | undefined, fallback: string) => {
    const { display_name = fallback, user = fallback } = personOf(idOrName) ?? {};
    return withoutOverrides(skeletonOf(display_name) === "" ? user : display_name);
  };

  /** Like `nameOf`, followed by the unique user name if the two differ. Use it where a mistaken identity does harm. */
  const fullNameOf = (idOrName: number | string | undefined, fallback: string) => {
    const [name, user] = [nameOf(idOrName, fallback), personOf(idOrName)?.user];
    return user === undefined || user === name ? name : `${isolated(name)} (@${isolated(user)})`;
  };

  /** Runs a user's action and shows a notice if it fails. Returns whether it succeeded. */
  const runAction = async (work: () => Promise<unknown>) => {
    try {
      await work();
      return true;
    } catch (error) {
      state.showNotice(() => errorText(error, locale));
      return false;
    }
  };

  return {
    chat,
    state,
    components,
    markdown,
    richComposer,
    roomUrl,
    highlighter,
    bookmarks,
    scheduling,
    forwarding,
    reminders,
    unreadMarks,
    customEmoji,
    shownNames,
    keepUnsent,
    get language() {
      return locale.language;
    },
    get t() {
      return locale.t;
    },
    ...timeFormats(locale),
    ...fileFormats(locale, (user) => nameOf(user, user)),
    errorText: (error: unknown) => errorText(error, locale),
    personOf,
    nameOf,
    fullNameOf,

    /** Like `fullNameOf`. With `shownNames`, the user name follows only if another known person has the same name. */
    clearNameOf: (idOrName: number | string | undefined, fallback: string) => {
      const name = nameOf(idOrName, fallback);
      return shownNames && !isAmbiguousAmong(chat.knownPeople, name) ? name : fullNameOf(idOrName, fallback);
    },

    /** Returns the room's title. A direct room, and a Matrix room without a title, is named after the other members. */
    titleOf: (room: Room) => {
      const { isNotes, others, summary } = room;
      if (isNotes || !others) {
        return isNotes ? locale.t.notes : withoutOverrides(room.title);
      }
      if (shownNames && summary.kind === "direct" && summary.member_count === 1 && others.length === 0) {
        return locale.t.hasLeft(withoutOverrides(room.formerPeer ?? locale.t.somebody));
      }
      const [names, more] = [others.map((user) => nameOf(user, user)), summary.member_count - others.length - 1];
      const title = names.join(", ") + (more > 0 && names.length > 0 ? ` +${more}` : "");
      return title || withoutOverrides(summary.title ?? locale.t.unnamedRoom);
    },

    /** Whether the user may pin messages, invite, and change the room. */
    canModerate: (room: Room) => room.role !== "member",

    open: (dialog: ReactNode) => {
      state.dialog.value = dialog;
    },
    close: () => {
      state.dialog.value = undefined;
    },
    showNotice: (text: string) => {
      state.showNotice(() => text);
    },
    runAction,

    /** Asks the user before it runs an action that cannot be undone. */
    confirm: (question: string, confirmLabel: string, work: () => Promise<unknown>) => {
      state.dialog.value = createElement(Confirm, { question, confirmLabel, onConfirm: () => void runAction(work) });
    },
  };
}

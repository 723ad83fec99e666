import type { Chat } from "@quorate/client";
import { type ComponentType, type ReactNode, useEffect, useMemo } from "react";
import type { MessageFilesProps } from "../files/message-files.js";
import type { ComposerProps } from "../composer/composer.js";
import type { MessageActionsProps } from "../messages/message-actions.js";
import type { MessageTextProps } from "../messages/message-text.js";
import type { MessageProps } from "../messages/message.js";
import type { TypingProps } from "../messages/typing.js";
import { SelectPersonContext } from "../people/person-button.js";
import type { RoomLinkProps } from "../rooms/room-link.js";
import { type Texts, en } from "../texts/en.js";
import { zh } from "../texts/zh.js";
import type { AvatarProps } from "../ui/avatar.js";
import { Overlays } from "../ui/overlays.js";
import { UiState } from "./state.js";
import { UiContext, createUi } from "./ui.js";

/** The parts that an app can replace. A replacement may render the original, which has the same name. */
export interface Components {
  Avatar?: ComponentType<AvatarProps>;
  Composer?: ComponentType<ComposerProps>;
  Message?: ComponentType<MessageProps>;
  MessageActions?: ComponentType<MessageActionsProps>;
  MessageFiles?: ComponentType<MessageFilesProps>;
  MessageText?: ComponentType<MessageTextProps>;
  RoomLink?: ComponentType<RoomLinkProps>;
  Typing?: ComponentType<TypingProps>;
}

export interface QuorateProviderProps {
  chat: Chat;
  /** The language of texts, dates and numbers. Texts are Chinese for "zh", and otherwise English. Default "en". */
  language?: string;
  /** Texts that replace the built-in ones. */
  texts?: Partial<Texts>;
  components?: Components;
  /** Whether what users type and edit is Markdown, with emoji codes and shortcuts. Default false. */
  markdown?: boolean;
  /**
   * Whether the composer and the editor have a bar for formatting and a preview, convert pasted rich text and logs, and
   * read `*bold*` and `~struck~` as Slack does. It turns `markdown` on. Default false.
   */
  richComposer?: boolean;
  /** Returns the URL of a room in your app. With it, `#` suggests rooms and links to them. */
  roomUrl?: (room: string) => string;
  /** Starts a worker that imports "@quorate/react/highlighter". With it, code that names its language is coloured. */
  highlighter?: () => Worker;
  /** Whether the menu of a message offers to save it for a `BookmarkList`. Default false. */
  bookmarks?: boolean;
  /** Whether the composer offers to send later. Also show a `ScheduledList`. Default false. */
  scheduling?: boolean;
  /** Whether the menu of a message offers to forward it. Default false. */
  forwarding?: boolean;
  /** Whether the menu of a message and `/remind` set reminders. Also show a `ReminderList`. Default false. */
  reminders?: boolean;
  /** Whether the menu of a message offers to mark the room as unread. Default false. */
  unreadMarks?: boolean;
  /** Whether `:name:` shows the team's own emoji, and the picker offers and adds them. Default false. */
  customEmoji?: boolean;
  /** Whether mentions take and show people's display names, and `@channel` and `@everyone` work. Default false. */
  shownNames?: boolean;
  /**
   * Whether an unfinished edit waits during a visit to another room, a dialog with typed text ignores a click beside it,
   * and the draft of a room that takes no more messages is shown for copying. Default false.
   */
  keepUnsent?: boolean;
  /** Where drafts are kept. With `localStorage` they outlive the tab. Default `sessionStorage`. */
  drafts?: Storage;
  /** Makes the names of senders buttons. It gets the user's id, for example to show a `ProfileCard`. */
  onSelectPerson?: (id: number) => void;
  children?: ReactNode;
}

/** Gives the chat to the components and hooks inside it, and shows their dialogs and notices. */
export function QuorateProvider({
  chat,
  language = "en",
  texts,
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
  drafts,
  onSelectPerson,
  children,
}: QuorateProviderProps): ReactNode {
  const state = useMemo(() => new UiState(chat, drafts), [chat, drafts]);
  useEffect(() => state.mount(), [state]);
  const ui = useMemo(
    () =>
      createUi(
        state,
        { language: tagOf(language), t: { ...(language.startsWith("zh") ? zh : en), ...texts } },
        components,
        {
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
        },
      ),
    [
      state,
      language,
      texts,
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
    ],
  );
  return (
    <UiContext.Provider value={ui}>
      <SelectPersonContext.Provider value={onSelectPerson}>{children}</SelectPersonContext.Provider>
      <Overlays />
    </UiContext.Provider>
  );
}

/** Returns a valid language tag, because `Intl` throws on any other. Back ends often write "en_US". */
function tagOf(language: string): string {
  try {
    return Intl.getCanonicalLocales(language.replaceAll("_", "-"))[0] ?? "en";
  } catch {
    return "en";
  }
}

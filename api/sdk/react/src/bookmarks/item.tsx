import { Bookmarks, type Message } from "@quorate/client";
import type { ReactNode } from "react";
import { useUi } from "../context/ui.js";
import { useLoaded } from "../ui/loaded.js";
import { MenuItem } from "../ui/menu.js";
import { useStore } from "../ui/observable.js";

/** The item of a message's menu that saves it, or removes it from the saved messages. */
export function BookmarkItem({ message }: { message: Message }): ReactNode {
  const { chat, t, showNotice, runAction } = useUi();
  const bookmarks = Bookmarks.of(chat);
  useStore(bookmarks);
  useLoaded(() => bookmarks.load());
  const isSaved = bookmarks.has(message);
  const toggle = async () => {
    if (isSaved) {
      await bookmarks.remove(message);
    } else {
      showNotice((await bookmarks.add(message)) ? t.bookmarkAdded : t.bookmarksFull);
    }
  };
  return <MenuItem onSelect={() => void runAction(toggle)}>{isSaved ? t.removeBookmark : t.addBookmark}</MenuItem>;
}

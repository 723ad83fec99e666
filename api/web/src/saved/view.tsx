import { BookmarkList } from "@quorate/react";
import { Icon } from "@quorate/react/internal";
import type { VNode } from "preact";
import { hrefOf } from "../routing/route.js";
import { t } from "../texts.js";

export function SavedView(): VNode {
  return (
    <main class="qr-pane" aria-label={t.bookmarks}>
      <header class="qr-header">
        <a class="qr-plain back" href={hrefOf({ page: "home" })} aria-label={t.back}>
          <Icon name="back" />
        </a>
        <div class="qr-title">
          <h1>{t.bookmarks}</h1>
        </div>
      </header>
      <BookmarkList />
    </main>
  );
}

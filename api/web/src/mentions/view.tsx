import { Inbox } from "@quorate/react";
import { Icon, ThreadBadges, useStore } from "@quorate/react/internal";
import type { VNode } from "preact";
import { chat } from "../chat.js";
import { hrefOf } from "../routing/route.js";
import { t } from "../texts.js";

export function InboxLink({ isOpen }: { isOpen: boolean }): VNode {
  useStore(chat);
  const mentions = Math.max(chat.unread.mentions, chat.threadMentions);
  return (
    <a class="view-link" href={hrefOf({ page: "mentions" })} aria-current={isOpen && "page"}>
      <Icon name="thread" />
      {t.inbox}
      <ThreadBadges unread={chat.threadUnread} mentions={mentions} following />
    </a>
  );
}

export function InboxView(): VNode {
  return (
    <main class="qr-pane" aria-label={t.inbox}>
      <header class="qr-header">
        <a class="qr-plain back" href={hrefOf({ page: "home" })} aria-label={t.back}>
          <Icon name="back" />
        </a>
        <div class="qr-title">
          <h1>{t.inbox}</h1>
        </div>
      </header>
      <Inbox />
    </main>
  );
}

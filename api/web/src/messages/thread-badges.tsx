import type { VNode } from "preact";
import { t } from "../texts.js";

interface Properties {
  unread: number;
  mentions: number;
  following: boolean;
}

/** Marks unread mentions and replies. Replies count only in a thread that the user follows. */
export function ThreadBadges({ unread, mentions, following }: Properties): VNode {
  return (
    <span class="badges">
      {mentions > 0 && (
        <span class="badge is-mention" role="img" aria-label={t.mentions(mentions)}>
          @
        </span>
      )}
      {following && unread > 0 && (
        <span class="badge" role="img" aria-label={t.unreadReplies(unread)}>
          {unread > 99 ? "99+" : unread}
        </span>
      )}
    </span>
  );
}

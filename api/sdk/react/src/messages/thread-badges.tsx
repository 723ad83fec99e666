import type { ReactNode } from "react";
import { useUi } from "../context/ui.js";

interface Properties {
  unread: number;
  mentions: number;
  following: boolean;
}

/** Marks unread mentions and replies. Replies count only in a thread that the user follows. */
export function ThreadBadges({ unread, mentions, following }: Properties): ReactNode {
  const { t } = useUi();
  return (
    <span className="qr-badges">
      {mentions > 0 && (
        <span className="qr-badge is-mention" role="img" aria-label={t.mentions(mentions)}>
          @
        </span>
      )}
      {following && unread > 0 && (
        <span className="qr-badge" role="img" aria-label={t.unreadReplies(unread)}>
          {unread > 99 ? "99+" : unread}
        </span>
      )}
    </span>
  );
}

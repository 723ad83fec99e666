import { type ReactNode, useEffect } from "react";
import { useChat } from "../context/hooks.js";
import { useUi } from "../context/ui.js";
import { Unavailable } from "../rooms/unavailable.js";
import { UserAvatar, UserName } from "../ui/avatar.js";
import { LoadStatus, type Loaded, useLoaded } from "../ui/loaded.js";
import { MenuItem } from "../ui/menu.js";
import { useShowMore } from "../ui/show-more.js";

interface Block {
  user: string;
  /** Whether the user is only ignored in a Matrix client, and so can still write. */
  ignored?: boolean;
}

function useBlocked(): Loaded<readonly Block[]> & { set: (user: string, isBlocked: boolean) => void } {
  const { chat, t, fullNameOf, showNotice, runAction } = useUi();
  const loaded = useLoaded(async () => (await chat.quorate.get("/v1/me/blocked")).blocked);
  useEffect(() => chat.on("blocked", loaded.reload), [chat]);
  const set = (user: string, isBlocked: boolean) => {
    const [route, request] = ["/v1/me/blocked/{user}", { path: { user } }] as const;
    void runAction(async () => {
      await (isBlocked ? chat.quorate.put(route, request) : chat.quorate.delete(route, request));
      showNotice((isBlocked ? t.blocked : t.unblocked)(fullNameOf(user, user)));
    });
  };
  return { ...loaded, set };
}

/** The menu item that blocks a user, or unblocks a blocked one. */
export function BlockItem({ user }: { user: string }): ReactNode {
  const { t, fullNameOf } = useUi();
  const { value, set } = useBlocked();
  const isBlocked = value?.some((it) => it.user === user && !it.ignored) ?? false;
  return (
    <MenuItem
      onSelect={() => {
        set(user, !isBlocked);
      }}
    >
      {(isBlocked ? t.unblockPerson : t.blockPerson)(fullNameOf(user, user))}
    </MenuItem>
  );
}

/** The people whom the user has blocked, each with a button to unblock them. */
export function BlockedList(): ReactNode {
  const { me } = useChat();
  return <div className="quorate">{me ? <BlockedPeople key={me.id} /> : <Unavailable />}</div>;
}

function BlockedPeople(): ReactNode {
  const { t, fullNameOf } = useUi();
  const blocked = useBlocked();
  const [shown, showMore] = useShowMore(blocked.value ?? []);
  return (
    <>
      <ul className="qr-people">
        {shown.map(({ user, ignored }) => (
          <li key={user} className={ignored ? "qr-ignored" : undefined}>
            <UserAvatar user={user} fallback={user} />
            <UserName user={user} />
            {ignored && (
              <>
                <small>{t.onlyIgnored}</small>
                <button
                  type="button"
                  aria-label={t.blockPerson(fullNameOf(user, user))}
                  onClick={() => {
                    blocked.set(user, true);
                  }}
                >
                  {t.blockIgnored}
                </button>
              </>
            )}
            <button
              type="button"
              aria-label={t.unblockPerson(fullNameOf(user, user))}
              onClick={() => {
                blocked.set(user, false);
              }}
            >
              {t.unblock}
            </button>
          </li>
        ))}
      </ul>
      {showMore}
      <LoadStatus of={blocked}>{blocked.value?.length === 0 && t.nobodyBlocked}</LoadStatus>
    </>
  );
}

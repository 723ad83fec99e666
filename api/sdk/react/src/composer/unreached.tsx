import { type Chat, QuorateError, type Room } from "@quorate/client";
import { type ReactNode, useState } from "react";
import { useUi } from "../context/ui.js";
import { isolated } from "../ui/bidi.js";
import { IconButton } from "../ui/icons.js";
import { useLoaded } from "../ui/loaded.js";
import { useStore } from "../ui/observable.js";
import { MENTIONS_MAX, type Resolved } from "./mentions.js";
import type { Target } from "./submit.js";

/** Each name takes up to two requests. Further names are only counted. */
const NAMES_MAX = 5;

export type Unreached = Target & Pick<Resolved, "unknown" | "problem" | "ids">;

/** Tells the writer whom the last message or edit in this place did not notify. */
export function UnreachedNote({ room, thread, onClose }: Target & { onClose: () => void }): ReactNode {
  const { t, state } = useUi();
  useStore(state.unreached);
  const { value } = state.unreached;
  if (value?.room !== room || value.thread !== thread) {
    return null;
  }
  const { unknown, problem, ids = [] } = value;
  const problems = {
    everybody: thread === undefined ? t.mayNotMentionAll : t.noMentionOfAllInThread,
    tooMany: t.tooManyMentions(Math.max(MENTIONS_MAX, ids.length)),
    edit: t.mentionInEdit,
    nobody: t.groupReachedNobody,
  };
  return (
    <div className="qr-unreached">
      <div role="alert">
        {problem && <p>{problems[problem]}</p>}
        {unknown.slice(0, NAMES_MAX).map((name) => (
          <Absent key={name} room={room} name={name} />
        ))}
        {unknown.length > NAMES_MAX && <p>{t.moreNotNotified(unknown.length - NAMES_MAX)}</p>}
      </div>
      <IconButton
        icon="close"
        label={t.dismissNote}
        onClick={() => {
          state.unreached.value = undefined;
          onClose();
        }}
      />
    </div>
  );
}

function Absent({ room, name }: { room: Room; name: string }): ReactNode {
  const { chat, t, state, canModerate, errorText, fullNameOf } = useUi();
  useStore(chat);
  const [isInvited, setIsInvited] = useState(false);
  const { value: user } = useLoaded(async () => {
    const [found] = await Promise.all([findUser(chat, name), room.loadAllMembers()]);
    return room.allMembers.some((member) => member.user === found) ? undefined : found;
  });
  if (user === undefined) {
    return <p>{t.unknownMention(isolated(name))}</p>;
  }
  const person = fullNameOf(user, user);
  const invite = async () => {
    try {
      await room.invite(user);
      setIsInvited(true);
    } catch (error) {
      // The usual texts for these codes speak of the caller, as in "You were banned".
      const isRefused = error instanceof QuorateError && [403, 409].includes(error.status);
      state.showNotice(() => (isRefused ? t.cannotInviteMentioned(person) : errorText(error)));
    }
  };
  const offer = canModerate(room) ? (
    <button className="qr-link" type="button" onClick={() => void invite()}>
      {t.inviteMentioned(person)}
    </button>
  ) : (
    t.askToInvite
  );
  return isInvited ? (
    <p>{t.mentionedInvited(person)}</p>
  ) : (
    <p>
      {t.absentMention(person)} {room.summary.kind !== "direct" && offer}
    </p>
  );
}

/** Finds a user name in any letter case. The policy may allow only the lookup of whole names, so that comes first. */
async function findUser({ quorate }: Chat, name: string): Promise<string | undefined> {
  const lower = name.toLowerCase();
  const named = await quorate.get("/v1/users", { query: { name: [...new Set([name, lower])] } });
  const { users } = named.users.length > 0 ? named : await quorate.get("/v1/users", { query: { q: name } });
  return (users.find(({ user }) => user === name) ?? users.find(({ user }) => user.toLowerCase() === lower))?.user;
}

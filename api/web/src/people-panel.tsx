import type { Room } from "@quorate/client";
import type { TargetedSubmitEvent, VNode } from "preact";
import { PersonFace, PersonName, Presence } from "./avatar.js";
import { chat, moderates, nameOf, titleOf } from "./chat.js";
import { Confirm, open } from "./dialog.js";
import { invite } from "./invitations.js";
import type { Member } from "./members.js";
import { attempt } from "./notices.js";
import { Panel } from "./panel.js";
import { go } from "./route.js";
import { typed } from "./text-field.js";
import { t } from "./texts.js";

/** Lists the room's members, with controls to invite users, mute the room and leave it. */
export function PeoplePanel({ room, members }: { room: Room; members: readonly Member[] }): VNode {
  const { kind, muted = false } = room.summary;
  const submit = (event: TargetedSubmitEvent<HTMLFormElement>) => {
    event.preventDefault();
    const form = event.currentTarget;
    const user = typed(form, "user").trim();
    void invite(room.name, user).then(() => {
      form.reset();
    });
  };
  const write = (user: string) =>
    void attempt(async () => {
      const { name } = await chat.direct(user);
      go({ page: "room", room: name });
    });
  const leave = () => {
    const act = () => void attempt(() => room.leave());
    open(<Confirm question={t.leaveQuestion(titleOf(room))} yes={t.leave} act={act} />);
  };
  return (
    <Panel room={room} title={t.peopleHere}>
      {kind !== "direct" && moderates(room) && (
        <form class="beside" onSubmit={submit}>
          <label>
            {t.inviteWhom}
            <input name="user" required autocomplete="off" autocapitalize="none" spellcheck={false} />
          </label>
          <button type="submit">{t.invite}</button>
        </form>
      )}
      <ul class="people scrolls">
        {members.map(({ user, role }) => (
          <li key={user}>
            <span class="with-presence">
              <PersonFace user={user} fallback={user} />
              <Presence user={user} />
            </span>
            <PersonName user={user} />
            <small>{t.roles[role]}</small>
            {user !== chat.me?.user && kind !== "direct" && (
              <button
                class="link"
                type="button"
                aria-label={t.writeTo(nameOf(user, user))}
                onClick={() => {
                  write(user);
                }}
              >
                {t.write}
              </button>
            )}
          </li>
        ))}
      </ul>
      <div class="choices">
        <button type="button" onClick={() => void attempt(() => room.mute(!muted))}>
          {muted ? t.unmute : t.mute}
        </button>
        {kind !== "direct" && (
          <button type="button" onClick={leave}>
            {t.leave}
          </button>
        )}
      </div>
    </Panel>
  );
}

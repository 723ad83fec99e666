import type { Room } from "@quorate/client";
import type { Member } from "@quorate/react";
import { Confirm, Presence, SidePanel, UserAvatar, UserName, fieldValue } from "@quorate/react/internal";
import type { TargetedSubmitEvent, VNode } from "preact";
import { canModerate, chat, nameOf, open, runAction, titleOf } from "../chat.js";
import { invite } from "./invitations.js";
import { navigate } from "../routing/route.js";
import { t } from "../texts.js";

/** Lists the room's members, with controls to invite users, mute the room and leave it. */
export function MembersPanel({ room, members }: { room: Room; members: readonly Member[] }): VNode {
  const { kind, muted = false } = room.summary;
  const submit = (event: TargetedSubmitEvent<HTMLFormElement>) => {
    event.preventDefault();
    const form = event.currentTarget;
    const user = fieldValue(form, "user").trim();
    void invite(room.name, user).then(() => {
      form.reset();
    });
  };
  const write = (user: string) =>
    void runAction(async () => {
      const { name } = await chat.direct(user);
      navigate({ page: "room", room: name });
    });
  const leave = () => {
    const onConfirm = () => void runAction(() => room.leave());
    open(<Confirm question={t.leaveQuestion(titleOf(room))} confirmLabel={t.leave} onConfirm={onConfirm} />);
  };
  return (
    <SidePanel room={room} title={t.peopleHere}>
      {kind !== "direct" && canModerate(room) && (
        <form class="beside" onSubmit={submit}>
          <label>
            {t.inviteWhom}
            <input name="user" required autocomplete="off" autocapitalize="none" spellcheck={false} />
          </label>
          <button type="submit">{t.invite}</button>
        </form>
      )}
      <ul class="people qr-scroll-area">
        {members.map(({ user, role }) => (
          <li key={user}>
            <span class="qr-with-presence">
              <UserAvatar user={user} fallback={user} />
              <Presence user={user} />
            </span>
            <UserName user={user} />
            <small>{t.roles[role]}</small>
            {user !== chat.me?.user && kind !== "direct" && (
              <button
                class="qr-link"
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
      <div class="qr-choices">
        <button type="button" onClick={() => void runAction(() => room.mute(!muted))}>
          {muted ? t.unmute : t.mute}
        </button>
        <button type="button" onClick={leave}>
          {t.leave}
        </button>
      </div>
    </SidePanel>
  );
}

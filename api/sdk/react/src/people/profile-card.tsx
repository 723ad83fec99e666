import { type ReactNode, useEffect } from "react";
import { useChat } from "../context/hooks.js";
import { useUi } from "../context/ui.js";
import { BotMark, UserAvatar } from "../ui/avatar.js";
import { useUserStatus } from "./status.js";

export interface ProfileCardProps {
  /** A user's id or name. */
  user: number | string;
}

/** A person's picture, names, role, presence and status. It is empty while the user cannot see that profile. */
export function ProfileCard({ user }: ProfileCardProps): ReactNode {
  const { t, state, nameOf, dayOf, timeOf } = useUi();
  const { chat, me } = useChat();
  const person = me && chat.person(user);
  const status = useUserStatus(person?.id);
  useEffect(() => {
    if (person) {
      state.watchPresence([person.user]);
    }
  }, [state, person?.user]);
  if (!person) {
    return null;
  }
  const presence = chat.presence(person.user)?.state;
  const facts = [person.role === "admin" && t.adminMark, person.guest && t.guestMark, presence && t[presence]];
  const until = status?.until?.toISOString();
  return (
    <div className="quorate qr-profile">
      <UserAvatar user={person.id} />
      <div>
        <strong>
          {nameOf(person.id, person.user)}
          <BotMark user={person.id} />
        </strong>
        <small>@{person.user}</small>
        <small>{person.email}</small>
        <small>{facts.filter(Boolean).join(" · ")}</small>
      </div>
      {status && (
        <p>
          <bdi>{status.text}</bdi>
          {until !== undefined && <small>{t.statusUntil(`${dayOf(until)} ${timeOf(until)}`)}</small>}
        </p>
      )}
    </div>
  );
}

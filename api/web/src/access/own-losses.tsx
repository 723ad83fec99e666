import { LoadStatus, useLoaded } from "@quorate/react/internal";
import type { VNode } from "preact";
import { chat } from "../chat.js";
import { Dependents, lostWithRole } from "./dependents.js";
import { accessTexts } from "./texts.js";

/** Warns an admin who ends their own account. Only another admin can take over what they have set. */
export function OwnLosses(): VNode | null {
  const { me } = chat;
  const texts = accessTexts();
  // A session that lacks the second factor has a user's rights, and cannot read the list.
  const isAdmin = me !== undefined && [me.role, chat.person(me.id)?.role].includes("admin");
  const loaded = useLoaded(async () => (me?.role === "admin" ? lostWithRole(me.user) : null), [me?.id, me?.role]);
  const lost = loaded.value;
  if (!isAdmin || lost?.length === 0) {
    return null;
  }
  return lost === undefined ? (
    <LoadStatus of={loaded} />
  ) : (
    <>
      <Dependents title={texts.lostWithAccount} all={lost ?? []} />
      {(lost?.some(({ can_take_over }) => can_take_over) ?? true) && <p>{texts.handOverFirst}</p>}
    </>
  );
}

import type { Role, Room } from "@quorate/client";
import { useEffect, useState } from "react";
import { useUi } from "../context/ui.js";

export interface Member {
  readonly user: string;
  readonly role: Role;
}

/** The maximum number of members to load. In a larger room, these are the first by name. */
export const MEMBERS_MAX = 500;

/** Returns the members of a room and keeps them up to date. */
export function useMembers(of: Room | undefined): readonly Member[] {
  const { chat } = useUi();
  const room = of?.name;
  const [members, setMembers] = useState<readonly Member[]>([]);
  useEffect(() => {
    if (room === undefined) {
      return;
    }
    const loading = new AbortController();
    const { signal } = loading;
    chat.quorate
      .get("/v1/rooms/{room}/members", { path: { room }, query: { limit: MEMBERS_MAX }, signal })
      .then((response) => {
        setMembers(response.members);
      })
      // Ignore the error, because the conversation already shows that loading failed.
      .catch(() => undefined);
    const stop = chat.on("member", ({ room: where, user, role, was }) => {
      if (where === room) {
        setMembers((before) => {
          const others = before.filter((member) => member.user !== user && member.user !== was);
          return role === undefined ? others : [...others, { user, role }];
        });
      }
    });
    return () => {
      loading.abort();
      stop();
      setMembers([]);
    };
  }, [chat, room]);
  return members;
}

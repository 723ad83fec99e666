import { QuorateError } from "@quorate/client";
import type { VNode } from "preact";
import { chat, explain, nameOf } from "./chat.js";
import { attempt, say } from "./notices.js";
import { go } from "./route.js";
import { t } from "./texts.js";

/** Invites a user and shows a notice with the result. */
export async function invite(room: string, user: string): Promise<void> {
  try {
    await chat.quorate.put("/v1/rooms/{room}/invitations/{user}", { path: { room, user } });
    say(t.invited(user));
  } catch (error) {
    const isUnknown = error instanceof QuorateError && error.code === "not_found";
    say(isUnknown ? t.noSuchPerson(user) : t.notInvited(user, explain(error)));
  }
}

export function Invitations(): VNode | null {
  const { invitations } = chat;
  if (invitations.length === 0) {
    return null;
  }
  return (
    <section class="invitations" aria-label={t.invitations}>
      <h2>{t.invitations}</h2>
      <ul>
        {invitations.map(({ room, title = room, by }) => (
          <li key={room}>
            <span class="title">{title}</span>
            <small>{t.invitedBy(nameOf(by, by))}</small>
            <div class="choices">
              <button
                class="main"
                type="button"
                aria-label={t.joinRoom(title)}
                onClick={() =>
                  void attempt(async () => {
                    await chat.join(room);
                    go({ page: "room", room });
                  })
                }
              >
                {t.join}
              </button>
              <button
                type="button"
                aria-label={t.declineRoom(title)}
                onClick={() => void attempt(() => chat.decline(room))}
              >
                {t.decline}
              </button>
            </div>
          </li>
        ))}
      </ul>
    </section>
  );
}

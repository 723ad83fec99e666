// What acts in the user's name. The page loads it when the user opens it.

import type { AccessEntry } from "@quorate/client";
import { LoadStatus, useLoaded } from "@quorate/react/internal";
import type { VNode } from "preact";
import { confirmed } from "../account/confirmation.js";
import { chat, showNotice, ui } from "../chat.js";
import { endSessionOrKey, needsUpgrade, sessionsAndKeys } from "./before-upgrade.js";
import { AccessList, labelOf, readAll, roomTitleOf } from "./list.js";
import { Staying, stays } from "./staying.js";
import { accessTexts } from "./texts.js";

async function load(user: string): Promise<{ entries: AccessEntry[]; isComplete: boolean }> {
  try {
    return { entries: await readAll(chat.quorate.access.ofUser(user)), isComplete: true };
  } catch (error) {
    if (!needsUpgrade(error)) {
      throw error;
    }
    return { entries: await sessionsAndKeys(user), isComplete: false };
  }
}

export function OwnAccess(): VNode {
  const texts = accessTexts();
  const { access } = chat.quorate;
  const user = chat.me?.user ?? "";
  const loaded = useLoaded(() => load(user), [user]);
  const { entries = [], isComplete = false } = loaded.value ?? {};
  const acting = entries.filter((entry) => !entry.is_sign_in && !stays(entry));
  const signIn = entries
    .filter(({ is_sign_in }) => is_sign_in)
    // Under the policy's `confirm_password`, nodes refuse to end one's own password. Only admins can read the policy.
    .map((entry) => (entry.kind === "password" ? { ...entry, can_end: false } : entry));

  const ask = (question: string, label: string, work: () => Promise<unknown>, notice: string) => {
    ui.confirm(question, label, async () => {
      await confirmed(() => work().finally(loaded.reload));
      showNotice(notice);
    });
  };
  const end = (entry: AccessEntry) => {
    const question =
      entry.kind === "login_room"
        ? texts.leaveQuestion(roomTitleOf(entry.room ?? ""))
        : (entry.is_sign_in ? texts.endSignInQuestion : texts.endQuestion)(labelOf(entry));
    ask(
      question,
      texts.end,
      () => (isComplete ? access.end(user, entry.id) : endSessionOrKey(user, entry)),
      texts.ended,
    );
  };
  const endAll = () => {
    const notice = entries.some(stays) ? texts.endedExceptStaying : texts.allEnded;
    ask(texts.endAllQuestion, texts.endAll, () => access.endAll(user), notice);
  };
  return (
    <div class="admin-column">
      <div class="with-button">
        <p>{texts.explained}</p>
        {isComplete && acting.some(({ current }) => !current) && (
          <button class="qr-danger" type="button" onClick={endAll}>
            {texts.endAll}
          </button>
        )}
      </div>
      <LoadStatus of={loaded}>{!isComplete && texts.onlySessions}</LoadStatus>
      <AccessList entries={acting} onEnd={end} />
      <Staying among={entries} />
      {signIn.length > 0 && (
        <section>
          <h2>{texts.signInTitle}</h2>
          <AccessList
            entries={signIn}
            onEnd={end}
            otherwise={({ kind }) => kind === "password" && <small>{texts.passwordStays}</small>}
          />
        </section>
      )}
    </div>
  );
}

import { QuorateError } from "@quorate/client";
import { Dialog, fieldValue } from "@quorate/react/internal";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { mistakeInName, userNameOf } from "../account/user-name.js";
import { chat, close, errorText, open, titleOf } from "../chat.js";
import { RoomChoice } from "../invites/room-choice.js";
import { PasswordLink } from "./password-link.js";
import { t } from "./texts.js";

/** Creates an account without a password, adds it to rooms, and mails and shows a link that lets its owner in. */
export function AddPerson({ onChange }: { onChange: () => void }): VNode {
  const [problem, setProblem] = useState("");
  const [isBusy, setIsBusy] = useState(false);
  const [chosen, setChosen] = useState<string[]>([]);

  const add = async (user: string, form: HTMLFormElement) => {
    const optional = (name: string) => fieldValue(form, name).trim() || undefined;
    const email = optional("email");
    await chat.quorate.post("/v1/users", { body: { user, display_name: optional("name"), email } });
    const failed: string[] = [];
    for (const room of chat.rooms.filter(({ name }) => chosen.includes(name))) {
      await room.setRole(user, "member").catch(() => failed.push(titleOf(room)));
    }
    const warnings = failed.length > 0 ? [t.notAddedTo(failed.join(", "))] : [];
    let mailedTo: string | undefined;
    try {
      if (email !== undefined && (await chat.quorate.mail.isEnabled())) {
        await chat.quorate.post("/v1/invite-links/mail", { body: { email } });
        mailedTo = email;
      }
    } catch (error) {
      warnings.push(t.notMailed(error instanceof QuorateError ? error.detail : errorText(error)));
    }
    open(<PasswordLink person={{ user }} warning={warnings.join(" ")} mailedTo={mailedTo} />);
  };
  const submit = (form: HTMLFormElement) => {
    const user = userNameOf(fieldValue(form, "user"));
    const mistake = mistakeInName(user);
    setProblem(mistake);
    if (mistake !== "" || isBusy) {
      return;
    }
    setIsBusy(true);
    add(user, form)
      .catch((error: unknown) => {
        setProblem(error instanceof QuorateError && error.code === "already_exists" ? t.nameTaken : errorText(error));
        setIsBusy(false);
      })
      .finally(onChange);
  };

  // The lengths keep any text within the nodes' limits in bytes.
  return (
    <Dialog title={t.addPerson}>
      <form
        onSubmit={(event) => {
          event.preventDefault();
          submit(event.currentTarget);
        }}
      >
        <p>{t.addExplained}</p>
        <label>
          {t.userName}
          <input
            name="user"
            required
            maxLength={42}
            autocomplete="off"
            autocapitalize="none"
            spellcheck={false}
            data-autofocus
          />
        </label>
        <label>
          {t.optional(t.displayName)}
          <input name="name" maxLength={60} autocomplete="off" />
        </label>
        <label>
          {t.optional(t.email)}
          <input name="email" type="email" maxLength={254} autocomplete="off" />
        </label>
        <RoomChoice label={t.optional(t.rooms)} chosen={chosen} onChange={setChosen} />
        <p class="qr-problem" role="alert">
          {problem}
        </p>
        <div class="qr-choices">
          <button type="button" onClick={close}>
            {t.cancel}
          </button>
          <button class="qr-main" type="submit" aria-disabled={isBusy}>
            {t.create}
          </button>
        </div>
      </form>
    </Dialog>
  );
}

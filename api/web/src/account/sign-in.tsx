import { QuorateError } from "@quorate/client";
import type { TargetedSubmitEvent, VNode } from "preact";
import { useState } from "preact/hooks";
import { chat, errorText } from "../chat.js";
import { LanguagePicker } from "./settings.js";
import { fieldValue } from "../ui/text-field.js";
import { t } from "../texts.js";

/** Returns the text to show for a failed sign-in or sign-up. */
function reason(error: unknown, isNew: boolean): string {
  const code = error instanceof QuorateError ? error.code : undefined;
  if (code === "unauthenticated") {
    return isNew ? t.signUpClosed : t.wrongPassword;
  }
  if (isNew && code === "forbidden") {
    return t.signUpClosed;
  }
  if (isNew && code === "bad_request") {
    return t.badName;
  }
  return isNew && code === "already_exists" ? t.nameTaken : errorText(error);
}

export function SignIn({ notice }: { notice: string }): VNode {
  const [isNew, setIsNew] = useState(false);
  const [isBusy, setIsBusy] = useState(false);
  const [problem, setProblem] = useState(notice);

  const submit = async (event: TargetedSubmitEvent<HTMLFormElement>) => {
    event.preventDefault();
    const [user, password] = [fieldValue(event.currentTarget, "user"), fieldValue(event.currentTarget, "password")];
    setIsBusy(true);
    setProblem("");
    try {
      const device = navigator.userAgent.slice(0, 100);
      await (isNew ? chat.signUp({ user, password }) : chat.signIn({ user, password, device }));
    } catch (error) {
      setProblem(reason(error, isNew));
      setIsBusy(false);
    }
  };

  return (
    <main class="sign-in">
      <form onSubmit={(event) => void submit(event)}>
        <img src="page/icon.svg" alt="" width="56" height="56" />
        <h1>Quorate</h1>
        <p>{t.welcome}</p>
        <label>
          {t.userName}
          <input name="user" required autoFocus autocomplete="username" autocapitalize="none" spellcheck={false} />
        </label>
        <label>
          {t.password}
          <input name="password" type="password" required autocomplete={isNew ? "new-password" : "current-password"} />
        </label>
        <p class="problem" role="alert">
          {problem}
        </p>
        <button class="main" type="submit" disabled={isBusy}>
          {isBusy ? t.connecting : isNew ? t.signUp : t.signIn}
        </button>
        <p>
          {isNew ? t.hasAccount : t.noAccount}{" "}
          <button
            class="link"
            type="button"
            onClick={() => {
              setIsNew(!isNew);
              setProblem("");
            }}
          >
            {isNew ? t.signIn : t.signUp}
          </button>
        </p>
        <LanguagePicker />
      </form>
    </main>
  );
}

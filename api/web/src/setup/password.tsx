// Sets a password with a token from an admin, and signs in.

import { Quorate, QuorateError } from "@quorate/client";
import { fieldValue, useStore } from "@quorate/react/internal";
import type { VNode } from "preact";
import { useRef, useState } from "preact/hooks";
import { device } from "../account/methods.js";
import { chat, nodes } from "../chat.js";
import { hrefOf, replace } from "../routing/route.js";
import { t } from "../texts.js";
import { Card, SignedIn } from "./card.js";
import { isUnauthenticated } from "./first-admin.js";
import { parseLink } from "./link.js";
import { NewPasswordField } from "./password-field.js";
import { mistakeInPassword, reasonOf } from "./problems.js";
import { setupTexts } from "./texts.js";

/** Also removes the token from the tab's history, where "Back" would show it to the next person. */
function leave(): void {
  replace({ page: "home" });
}

export function PasswordView({ link }: { link: string }): VNode {
  useStore(chat);
  const texts = setupTexts();
  const [step, setStep] = useState<"form" | "busy" | "saved">("form");
  const [problem, setProblem] = useState("");
  /** Whether a request whose answer was lost may have used the token. */
  const mayBeUsed = useRef(false);
  const given = parseLink(link);
  const hasToken = given.token !== "";

  const save = async (user: string, token: string, password: string) => {
    let isSaved = false;
    try {
      const request = { path: { user }, body: { token, password }, withoutKey: true };
      await new Quorate({ nodes, followCluster: false, random: () => 0 }).put("/v1/users/{user}/password", request);
      isSaved = true;
    } catch (error) {
      mayBeUsed.current ||= error instanceof QuorateError && error.outcome === "unknown";
      // After a lost answer, the sign-in shows whether the password is set.
      if (!(mayBeUsed.current && isUnauthenticated(error))) {
        throw error;
      }
    }
    try {
      await chat.signIn({ user, password, device });
      leave();
    } catch (error) {
      if (!isSaved && !(error instanceof QuorateError && error.cause === "second_factor")) {
        throw error;
      }
      setStep("saved");
    }
  };
  const submit = (form: HTMLFormElement) => {
    const password = fieldValue(form, "password");
    // People may paste the whole link instead of the token.
    const token = hasToken ? given.token : (/(?:qpt|qml)_[\da-f]{64}/.exec(fieldValue(form, "token"))?.[0] ?? "");
    const mistake = token === "" ? texts.incompleteToken : mistakeInPassword(password);
    setProblem(mistake);
    if (mistake === "") {
      setStep("busy");
      save(fieldValue(form, "user").trim(), token, password).catch((error: unknown) => {
        setProblem(refusalOf(error, hasToken));
        setStep("form");
      });
    }
  };

  if (step === "saved") {
    return (
      <Card key={step} title={texts.passwordSaved} onSubmit={leave}>
        <button class="qr-main" type="submit">
          {t.signIn}
        </button>
      </Card>
    );
  }
  if (step === "form" && chat.quorate.isSignedIn) {
    return <SignedIn onStay={leave} />;
  }
  return (
    <Card title={texts.choosePassword} onSubmit={submit}>
      <p>{hasToken ? texts.passwordPurpose : link === "" ? texts.askForLink : texts.incompleteToken}</p>
      <label>
        {t.userName}
        <input
          name="user"
          defaultValue={given.user}
          readOnly={hasToken}
          required
          autocomplete="username"
          autocapitalize="none"
          spellcheck={false}
        />
      </label>
      {!hasToken && (
        <label>
          {texts.token}
          <input name="token" required autocomplete="off" autocapitalize="none" spellcheck={false} />
        </label>
      )}
      <NewPasswordField />
      <p class="qr-problem" role="alert">
        {problem}
      </p>
      <button class="qr-main" type="submit" disabled={step === "busy"}>
        {step === "busy" ? t.connecting : texts.saveAndSignIn}
      </button>
      <a href={hrefOf({ page: "home" })} onClick={leave}>
        {texts.toSignIn}
      </a>
    </Card>
  );
}

function refusalOf(error: unknown, isFromLink: boolean): string {
  const code = error instanceof QuorateError && error.cause === undefined ? error.code : undefined;
  if (code === "unauthenticated" || code === "not_found" || code === "bad_request") {
    return isFromLink ? setupTexts().linkRefused : setupTexts().tokenRefused;
  }
  return code === "forbidden" ? t.noPasswordAllowed : reasonOf(error);
}

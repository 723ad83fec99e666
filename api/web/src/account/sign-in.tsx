import { QuorateError } from "@quorate/client";
import { fieldValue } from "@quorate/react/internal";
import type { TargetedSubmitEvent, VNode } from "preact";
import { useState } from "preact/hooks";
import { chat, errorText } from "../chat.js";
import { CodeField, PasskeyAddress } from "./fields.js";
import { canUsePasskeys, device, failureText, isUnderPath, useMethods } from "./methods.js";
import { goToIssuer } from "./issuers.js";
import { LanguagePicker, LicencesLink } from "./controls.js";
import { hrefOf } from "../routing/route.js";
import { TeamHeading } from "../team/name.js";
import { t } from "../texts.js";

interface Typed {
  user: string;
  password: string;
}

/** Returns the text to show for a failed sign-up. */
function signUpReason(error: unknown): string {
  if (isUnderPath(error)) {
    return t.underPath;
  }
  switch (error instanceof QuorateError ? error.code : undefined) {
    case "unauthenticated":
    case "forbidden":
      return t.signUpClosed;
    case "bad_request":
      return t.badName;
    case "already_exists":
      return t.nameTaken;
    default:
      return errorText(error);
  }
}

interface Properties {
  notice: string;
  welcome?: string;
  /** Begins with the form for signing up, unless sign-up is closed. */
  wantsAccount?: boolean | undefined;
  /** A further way to get in. */
  children?: VNode;
}

export function SignIn({ notice, welcome = t.welcome, wantsAccount = false, children }: Properties): VNode {
  const [choseNew, setIsNew] = useState<boolean>();
  const [isBusy, setIsBusy] = useState(false);
  const [problem, setProblem] = useState(notice);
  const methods = useMethods((error) => {
    if (isUnderPath(error)) {
      setProblem(t.underPath);
    }
  });
  const isNew = choseNew ?? (wantsAccount && methods?.sign_up === true);
  // The name and the password of a user who must still show a second factor.
  const [typed, setTyped] = useState<Typed>();

  const attempt = (work: () => Promise<void>, reason: (error: unknown) => string = failureText) => {
    setIsBusy(true);
    setProblem("");
    work()
      .catch((error: unknown) => {
        setProblem(reason(error));
      })
      .finally(() => {
        setIsBusy(false);
      });
  };

  const withPassword = async (given: Typed) => {
    try {
      await chat.signIn({ ...given, device });
    } catch (error) {
      if (!(error instanceof QuorateError && error.cause === "second_factor")) {
        throw error;
      }
      setTyped(given);
    }
  };

  const submit = (event: TargetedSubmitEvent<HTMLFormElement>) => {
    event.preventDefault();
    const value = (name: string) => fieldValue(event.currentTarget, name);
    // Phone keyboards add a blank after a word.
    const given = { user: value("user").trim(), password: value("password") };
    if (typed) {
      attempt(
        () => chat.signIn({ ...typed, code: value("code"), device }),
        (error) => failureText(error, t.wrongCode),
      );
    } else if (isNew) {
      attempt(() => chat.signUp(given), signUpReason);
    } else {
      attempt(
        () => withPassword(given),
        (error) => failureText(error, t.wrongPassword),
      );
    }
  };

  const isFirstStep = !isNew && !typed;
  return (
    <main class="sign-in">
      <form key={typed ? "code" : "password"} onSubmit={submit}>
        <TeamHeading />
        <p>{typed ? t.secondFactorNeeded : welcome}</p>
        {isFirstStep
          && methods?.issuers.map((issuer) => (
            <button
              key={issuer.name}
              type="button"
              onClick={() => {
                attempt(() => goToIssuer(issuer));
              }}
            >
              {t.signInWith(issuer.label)}
            </button>
          ))}
        {typed ? (
          <CodeField label={t.code} />
        ) : (
          <>
            <label>
              {isNew ? t.userName : t.nameOrAddress}
              <input name="user" required autoFocus autocomplete="username" autocapitalize="none" spellcheck={false} />
            </label>
            <label>
              {t.password}
              <input
                name="password"
                type="password"
                required
                autocomplete={isNew ? "new-password" : "current-password"}
              />
            </label>
          </>
        )}
        <p class="qr-problem" role="alert">
          {problem}
        </p>
        <button class="qr-main" type="submit" disabled={isBusy}>
          {isBusy ? t.connecting : isNew ? t.signUp : t.signIn}
        </button>
        {!isNew && canUsePasskeys(methods) && (
          <button
            type="button"
            disabled={isBusy}
            onClick={() => {
              attempt(() => chat.signIn({ ...typed, passkey: true, device }));
            }}
          >
            {typed ? t.usePasskey : t.signInWithPasskey}
          </button>
        )}
        {typed ? <PasskeyAddress methods={methods} /> : children}
        {(!isFirstStep || methods?.sign_up !== false) && (
          <p>
            {!typed && `${isNew ? t.hasAccount : t.noAccount} `}
            <button
              class="qr-link"
              type="button"
              onClick={() => {
                setIsNew(isFirstStep);
                setTyped(undefined);
                setProblem("");
              }}
            >
              {typed ? t.back : isNew ? t.signIn : t.signUp}
            </button>
          </p>
        )}
        {isFirstStep && <a href={hrefOf({ page: "password", link: "" })}>{t.forgotPassword}</a>}
        <LanguagePicker />
        <LicencesLink />
      </form>
    </main>
  );
}

import { type Confirmation, QuorateError } from "@quorate/client";
import { fieldValue } from "@quorate/react/internal";
import type { ComponentChildren, VNode } from "preact";
import { useRef, useState } from "preact/hooks";
import { CodeField } from "../account/fields.js";
import { goToIssuer } from "../account/issuers.js";
import { canUsePasskeys, failureText, useMethods } from "../account/methods.js";
import { chat, runAction } from "../chat.js";
import { Card } from "../setup/card.js";
import { clearTyped } from "../storage.js";
import { t } from "../texts.js";
import { oauthTexts } from "./texts.js";

interface Properties {
  title: string;
  label: string;
  isDanger?: boolean;
  /** Returns what is wrong with the form, or an empty text. */
  mistakeIn?: (form: HTMLFormElement) => string;
  work: () => Promise<unknown>;
  cancel: () => void;
  /** Replaces the card that says that the work is done. */
  finished?: VNode;
  children: ComponentChildren;
}

/** The user's ways to show again who they are. */
interface Ways {
  hasPassword: boolean;
  hasFactor: boolean;
  hasPasskey: boolean;
}

/** A suspended user has a session, but no open chat. */
export const ownName = (): string => chat.me?.user ?? chat.quorate.session?.user ?? "";

/** A suspended user may not list their factors. The refusal only says whether they have one. */
async function waysAfter(refusal: QuorateError): Promise<Ways> {
  if (chat.suspension) {
    const hasFactor = refusal.detail.includes("second factor");
    return { hasPassword: true, hasFactor, hasPasskey: hasFactor };
  }
  const { password, totp, passkeys } = await chat.quorate.security.factors();
  return { hasPassword: password, hasFactor: totp || passkeys.length > 0, hasPasskey: passkeys.length > 0 };
}

/** Asks before it runs `work`. If the nodes want it, the user also shows again who they are. */
export function Approval({ title, label, isDanger, mistakeIn, work, cancel, finished, children }: Properties): VNode {
  const texts = oauthTexts();
  const methods = useMethods();
  // It is set once the nodes have asked for a confirmation.
  const [ways, setWays] = useState<Ways>();
  const [problem, setProblem] = useState("");
  const [isDone, setIsDone] = useState(false);
  // A disabled button would lose the focus.
  const isBusy = useRef(false);
  const { hasPassword = false, hasFactor = false, hasPasskey = false } = ways ?? {};

  const perform = async () => {
    try {
      await work();
      setIsDone(true);
    } catch (error) {
      if (error instanceof QuorateError && error.cause === "confirmation") {
        setWays(await waysAfter(error));
      } else {
        setProblem(failureText(error));
      }
    }
  };
  const run = (evidence?: Confirmation, wrong?: string) => {
    if (!isBusy.current) {
      isBusy.current = true;
      (evidence ? chat.quorate.security.confirm(evidence).then(perform) : perform())
        .catch((error: unknown) => {
          setProblem(failureText(error, wrong));
        })
        .finally(() => {
          isBusy.current = false;
        });
    }
  };
  const submit = (form: HTMLFormElement) => {
    const mistake = ways ? "" : (mistakeIn?.(form) ?? "");
    setProblem(mistake);
    if (hasFactor) {
      run({ code: fieldValue(form, "code") }, t.wrongCode);
    } else if (hasPassword) {
      run({ password: fieldValue(form, "password") }, t.wrongOldPassword);
    } else if (mistake === "") {
      run();
    }
  };

  if (isDone) {
    return (
      finished ?? (
        <Finished title={texts.done}>
          <a href="#account=">{texts.account}</a>
        </Finished>
      )
    );
  }
  const canType = hasFactor || hasPassword;
  return (
    <Card key={!ways} title={ways ? t.confirmTitle : title} onSubmit={submit}>
      {!ways && children}
      {hasFactor && <CodeField label={t.code} />}
      {canType && !hasFactor && (
        <label>
          {t.password}
          <input name="password" type="password" required autocomplete="current-password" />
        </label>
      )}
      <p class="qr-problem" role="alert">
        {problem}
      </p>
      {(!ways || canType) && (
        <button class={isDanger ? "qr-main is-destructive" : "qr-main"} type="submit">
          {ways ? t.confirm : label}
        </button>
      )}
      {hasPasskey && canUsePasskeys(methods) && (
        <button
          type="button"
          onClick={() => {
            run({ passkey: true });
          }}
        >
          {t.usePasskey}
        </button>
      )}
      {ways
        && !chat.suspension
        && methods?.issuers.map((issuer) => (
          <button key={issuer.name} type="button" onClick={() => void runAction(() => goToIssuer(issuer))}>
            {t.signInWith(issuer.label)}
          </button>
        ))}
      <button type="button" onClick={cancel}>
        {t.cancel}
      </button>
      {ways && chat.suspension ? (
        <p>{texts.cannotConfirm}</p>
      ) : (
        <SignedInAs label={ways ? texts.signInAgain : texts.otherAccount} />
      )}
    </Card>
  );
}

export function Finished({ title, children }: { title: string; children?: ComponentChildren }): VNode {
  return (
    <Card title={title}>
      <p>{oauthTexts().backToApp}</p>
      {children}
    </Card>
  );
}

/** Names the page's user, who may not be the user of the app. */
export function SignedInAs({ label }: { label: string }): VNode {
  const signOut = () => {
    clearTyped();
    void runAction(() => chat.signOut());
  };
  return (
    <p>
      {oauthTexts().signedInAs(ownName())}{" "}
      <button class="qr-link" type="button" onClick={signOut}>
        {label}
      </button>
    </p>
  );
}

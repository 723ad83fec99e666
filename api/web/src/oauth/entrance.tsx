import { fieldValue, useStore } from "@quorate/react/internal";
import type { VNode } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";
import { goToIssuer, purpose, takePlainIssuer } from "../account/issuers.js";
import { SignIn } from "../account/sign-in.js";
import { chat } from "../chat.js";
import { JoinView } from "../invites/join.js";
import { Card } from "../setup/card.js";
import { t } from "../texts.js";
import { oauthTexts } from "./texts.js";

interface Properties {
  notice: string;
  /** Replaces the usual greeting of the sign-in form. */
  welcome?: string;
  wantsAccount?: boolean;
  /** Whether the user is about to approve a Matrix app. */
  isForApp?: boolean;
  children: VNode;
}

/** Shows its child to a signed-in user. Others sign in, sign up or use an invite link first, at the same address. */
export function Entrance(props: Properties): VNode {
  useStore(chat);
  const texts = oauthTexts();
  // The token of the invite link. It is empty while the form asks for it.
  const [invite, setInvite] = useState<string>();
  const [problem, setProblem] = useState("");
  const isLeaving = useSignInForApp(props.isForApp === true);
  const leave = () => {
    setInvite(undefined);
  };
  if (invite) {
    return <JoinView link={invite} leave={leave} />;
  }
  if (chat.me) {
    return isLeaving ? <main class="sign-in" aria-busy="true" /> : props.children;
  }
  if (invite === undefined) {
    return (
      <SignIn notice={props.notice} welcome={props.welcome ?? t.welcome} wantsAccount={props.wantsAccount}>
        <button
          type="button"
          onClick={() => {
            setInvite("");
          }}
        >
          {texts.haveInvite}
        </button>
      </SignIn>
    );
  }
  const submit = (form: HTMLFormElement) => {
    const token = /qil_\w+/.exec(fieldValue(form, "link"))?.[0] ?? "";
    setProblem(token ? "" : texts.noInvite);
    setInvite(token);
  };
  return (
    <Card title={texts.inviteTitle} onSubmit={submit}>
      <p>{texts.pasteInvite}</p>
      <label>
        {texts.inviteLink}
        <input name="link" required autocomplete="off" autocapitalize="none" spellcheck={false} />
      </label>
      <p class="qr-problem" role="alert">
        {problem}
      </p>
      <button class="qr-main" type="submit">
        {texts.next}
      </button>
      <button type="button" onClick={leave}>
        {t.back}
      </button>
    </Card>
  );
}

/** Returns true while the page sends a signed-in user to their login again, so that the app can stay signed in. */
function useSignInForApp(isForApp: boolean): boolean {
  const [isLeaving, setIsLeaving] = useState(false);
  const isSignedIn = Boolean(chat.me);
  useLayoutEffect(() => {
    purpose.isForApp = isForApp;
    const name = isForApp && isSignedIn ? takePlainIssuer() : "";
    const leave = async () => {
      const issuer = (await chat.quorate.signInMethods()).issuers.find((it) => it.name === name);
      await (issuer && goToIssuer(issuer));
      return issuer !== undefined;
    };
    if (name) {
      setIsLeaving(true);
      void leave()
        .catch(() => false)
        .then(setIsLeaving);
    }
    return () => {
      purpose.isForApp = false;
    };
  }, [isForApp, isSignedIn]);
  return isLeaving;
}

// The views for a forgotten password and for the links of mails. They act only on a click, because scanners open links.

import { Quorate } from "@quorate/client";
import { fieldValue, useLoaded } from "@quorate/react/internal";
import type { ComponentChildren, VNode } from "preact";
import { useState } from "preact/hooks";
import { chat, nodes } from "../chat.js";
import { hrefOf, replace } from "../routing/route.js";
import { Card } from "../setup/card.js";
import { PasswordView } from "../setup/password.js";
import { setupTexts } from "../setup/texts.js";
import { t } from "../texts.js";
import { type Refusals, useRequest } from "./request.js";
import { mailTexts } from "./texts.js";

const anonymous = new Quorate({ nodes, followCluster: false, random: () => 0 });

function leave(): void {
  replace({ page: "home" });
}

interface Properties {
  title: string;
  label: string;
  action: (form: HTMLFormElement) => Promise<unknown>;
  refusals: Refusals;
  doneTitle: string;
  doneText?: string;
  alternative?: VNode;
  children?: ComponentChildren;
}

function ActionCard({ title, label, action, refusals, doneTitle, doneText, alternative, children }: Properties): VNode {
  const { step, problem, run } = useRequest(refusals);
  const back = chat.me ? mailTexts().toChat : setupTexts().toSignIn;
  return step === "done" ? (
    <Card key={step} title={doneTitle} onSubmit={leave}>
      {doneText && <p>{doneText}</p>}
      <button class="qr-main" type="submit">
        {back}
      </button>
    </Card>
  ) : (
    <Card
      title={title}
      onSubmit={(form) => {
        run(() => action(form));
      }}
    >
      {children}
      <p class="qr-problem" role="alert">
        {problem}
      </p>
      <button class="qr-main" type="submit" aria-disabled={step === "busy"}>
        {label}
      </button>
      {alternative}
      <a href={hrefOf({ page: "home" })} onClick={leave}>
        {back}
      </a>
    </Card>
  );
}

/** Without e-mail, it asks for a token from an admin. */
export function ForgotView(): VNode {
  const texts = mailTexts();
  const isEnabled = useLoaded(() => anonymous.mail.isEnabled().catch(() => false)).value;
  const [hasToken, setHasToken] = useState(false);
  if (isEnabled === undefined) {
    return (
      <main class="empty">
        <p role="status">{t.loading}</p>
      </main>
    );
  }
  return hasToken || !isEnabled ? (
    <PasswordView link="" />
  ) : (
    <ActionCard
      title={t.forgotPassword}
      label={texts.sendLink}
      action={(form) => anonymous.mail.requestReset(fieldValue(form, "email"))}
      refusals={{ 400: texts.badAddress, 409: texts.isOff }}
      doneTitle={texts.checkMail}
      doneText={texts.resetSent}
      alternative={
        <button
          type="button"
          onClick={() => {
            setHasToken(true);
          }}
        >
          {texts.haveToken}
        </button>
      }
    >
      <p>{texts.resetPurpose}</p>
      <label>
        {texts.address}
        <input name="email" type="email" required maxLength={254} autocomplete="email" />
      </label>
    </ActionCard>
  );
}

export function ConfirmView({ link }: { link: string }): VNode {
  const texts = mailTexts();
  return (
    <ActionCard
      title={texts.confirmTitle}
      label={t.confirm}
      action={() => chat.quorate.mail.confirm(link)}
      refusals={{ 404: texts.confirmRefused, 409: texts.taken }}
      doneTitle={texts.confirmDone}
    />
  );
}

export function UnsubscribeView({ link }: { link: string }): VNode {
  const texts = mailTexts();
  return (
    <ActionCard
      title={texts.stopTitle}
      label={texts.stop}
      action={() => anonymous.post("/v1/mail/unsubscribe/{token}", { path: { token: link } })}
      refusals={{ 400: texts.stopRefused, 404: texts.stopRefused }}
      doneTitle={texts.stopDone}
    />
  );
}

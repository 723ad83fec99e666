// The steps of the security dialog: forms, and secrets that are shown once.

import type { Confirmation, Factors, SignInMethods, TotpSetup } from "@quorate/client";
import { fieldValue } from "@quorate/react/internal";
import type { ComponentChildren, VNode } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { encode } from "uqr";
import { chat, showNotice } from "../chat.js";
import { CodeField, PasskeyAddress } from "./fields.js";
import { canUsePasskeys } from "./methods.js";
import { t } from "../texts.js";

/** A change. It returns the step to show next, if there is one. */
// eslint-disable-next-line @typescript-eslint/no-invalid-void-type
export type Work = () => Promise<VNode | undefined | void>;

export interface Actions {
  /** Shows a step, or the overview. */
  show: (step?: VNode) => void;
  /** Runs a change, after a confirmation if the nodes ask for one. `wrong` is the text for a 403. */
  run: (work: Work, wrong?: string) => void;
}

const { security } = chat.quorate;

interface StepProperties {
  actions: Actions;
  title: string;
  submitLabel: string;
  /** Without it, the step only shows something. */
  submit?: (value: (name: string) => string) => void;
  children: ComponentChildren;
}

function Step({ actions, title, submitLabel, submit, children }: StepProperties): VNode {
  const form = useRef<HTMLFormElement>(null);
  // A secret gets the focus instead of its button, so that a second Enter does not dismiss it.
  useLayoutEffect(() => form.current?.querySelector<HTMLElement>("input, pre")?.focus(), []);
  const back = () => {
    actions.show();
  };
  return (
    <form
      ref={form}
      onSubmit={(event) => {
        event.preventDefault();
        const { currentTarget } = event;
        (submit ?? back)((name) => fieldValue(currentTarget, name));
      }}
    >
      <h3>{title}</h3>
      {children}
      <div class="qr-choices">
        {submit && (
          <button type="button" onClick={back}>
            {t.cancel}
          </button>
        )}
        <button class="qr-main" type="submit">
          {submitLabel}
        </button>
      </div>
    </form>
  );
}

function PasswordField({ name, label, isNew = false }: { name: string; label: string; isNew?: boolean }): VNode {
  return (
    <label>
      {label}
      <input name={name} type="password" required autocomplete={isNew ? "new-password" : "current-password"} />
    </label>
  );
}

interface ConfirmProperties {
  actions: Actions;
  factors: Factors;
  methods: SignInMethods | undefined;
  confirm: (evidence: Confirmation, wrong?: string) => void;
}

export function ConfirmStep({ actions, factors, methods, confirm }: ConfirmProperties): VNode {
  const hasPasskey = factors.passkeys.length > 0;
  const hasFactor = factors.totp || hasPasskey;
  const submit = (value: (name: string) => string) => {
    if (hasFactor) {
      confirm({ code: value("code") }, t.wrongCode);
    } else {
      confirm({ password: value("password") }, t.wrongOldPassword);
    }
  };
  return (
    <Step actions={actions} title={t.confirmTitle} submitLabel={t.confirm} submit={submit}>
      {hasFactor ? <CodeField label={t.code} /> : <PasswordField name="password" label={t.password} />}
      {hasPasskey && <PasskeyAddress methods={methods} />}
      {hasPasskey && canUsePasskeys(methods) && (
        <button
          type="button"
          onClick={() => {
            confirm({ passkey: true });
          }}
        >
          {t.usePasskey}
        </button>
      )}
    </Step>
  );
}

export function PasswordStep({ actions, hasOld }: { actions: Actions; hasOld: boolean }): VNode {
  const submit = (value: (name: string) => string) => {
    const [old, password] = [value("old"), value("new")];
    const change = async () => {
      const path = { user: chat.me?.user ?? "" };
      await (hasOld
        ? security.changePassword(old, password)
        : chat.quorate.patch("/v1/users/{user}", { path, body: { password } }));
      showNotice(t.passwordChanged);
    };
    actions.run(change, hasOld ? t.wrongOldPassword : undefined);
  };
  return (
    <Step actions={actions} title={hasOld ? t.changePassword : t.setPassword} submitLabel={t.save} submit={submit}>
      {hasOld && <PasswordField name="old" label={t.oldPassword} />}
      <PasswordField name="new" label={t.newPassword} isNew />
      <p>{t.passwordEnds}</p>
    </Step>
  );
}

export function TotpStep({ actions, setup }: { actions: Actions; setup: TotpSetup }): VNode {
  const { data, size } = encode(setup.url, { border: 4 });
  const squares = data.flatMap((row, y) => row.map((isDark, x) => (isDark ? `M${x} ${y}h1v1h-1z` : "")));
  const submit = (value: (name: string) => string) => {
    const code = value("code");
    actions.run(async () => codesStep(actions, await security.addTotp(setup.secret, code)));
  };
  return (
    <Step actions={actions} title={t.authenticatorApp} submitLabel={t.save} submit={submit}>
      <p>{t.scan}</p>
      <svg class="totp-picture" viewBox={`0 0 ${size} ${size}`} aria-hidden="true">
        <path d={squares.join("")} />
      </svg>
      <a class="secret" href={setup.url}>
        {setup.secret.replaceAll(/.{4}(?=.)/g, "$& ")}
      </a>
      <CodeField label={t.appCode} />
    </Step>
  );
}

/** Returns the step that shows new recovery codes, if there are any. */
export function codesStep(actions: Actions, codes: readonly string[]): VNode | undefined {
  return codes.length > 0 ? secretStep(actions, t.recoveryCodes, t.keepCodes, codes.join("\n")) : undefined;
}

export function secretStep(actions: Actions, title: string, advice: string, secret: string): VNode {
  return (
    <Step key={secret} actions={actions} title={title} submitLabel={t.done}>
      <p>{advice}</p>
      <pre class="secret" tabIndex={-1}>
        {secret}
      </pre>
    </Step>
  );
}

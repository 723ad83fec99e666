// What the link of `quorate init` shows.

import { useStore } from "@quorate/react/internal";
import type { TargetedInputEvent, VNode } from "preact";
import { useState } from "preact/hooks";
import { mistakeInName, userNameOf } from "../account/user-name.js";
import { chat } from "../chat.js";
import { replace } from "../routing/route.js";
import { t } from "../texts.js";
import { AudienceChoice, isAudienceSettled } from "./audience.js";
import { Card, SignedIn } from "./card.js";
import { type Fields, FirstAdmin } from "./first-admin.js";
import { openFirstFactor } from "./first-factor.js";
import { PASSWORD_CHARS_MIN, mistakeInPassword, reasonOf } from "./problems.js";
import { setupTexts } from "./texts.js";

export { JoinView } from "../invites/join.js";
export { ConfirmView, ForgotView, UnsubscribeView } from "../mail/cards.js";
export { AccountView } from "../oauth/account.js";
export { ConsentView } from "../oauth/consent.js";
export { DeviceView } from "../oauth/device.js";
export { FactorBar } from "./first-factor.js";
export { PasswordView } from "./password.js";

/** It is kept outside the components, because a change of the language replaces them. */
let current: FirstAdmin | undefined;

export function SetupView({ link }: { link: string }): VNode {
  const [admin] = useState(() => (current = current?.link === link ? current : new FirstAdmin(link)));
  useStore(admin.isBusy);
  useStore(chat);
  if (admin.tokenState === "incomplete" || admin.tokenState === "refused") {
    return <BadLink admin={admin} />;
  }
  return chat.quorate.isSignedIn && !admin.isBusy.value ? <SignedIn onStay={leave} /> : <Form admin={admin} />;
}

function leave(): void {
  current = undefined;
  replace({ page: "home" });
}

function Form({ admin }: { admin: FirstAdmin }): VNode {
  const texts = setupTexts();
  const [mistake, setMistake] = useState("");
  const [showsPassword, setShowsPassword] = useState(false);
  const isBusy = admin.isBusy.value;
  const field = (name: keyof Fields) => ({
    name,
    value: admin.fields[name],
    onInput: ({ currentTarget }: TargetedInputEvent<HTMLInputElement>) => {
      admin.fields[name] = currentTarget.value;
    },
  });
  const submit = async () => {
    const found = mistakeIn(admin.fields);
    setMistake(found);
    if (found === "" && !admin.isBusy.value && (await admin.submit())) {
      current = undefined;
      if (admin.needsFactor) {
        openFirstFactor();
      }
    }
  };
  // The lengths keep any text within the nodes' limits in bytes.
  return (
    <Card title={texts.title} onSubmit={() => void submit()}>
      <p>{texts.purpose}</p>
      <label>
        {t.userName}
        <input
          {...field("user")}
          required
          maxLength={42}
          autocomplete="username"
          autocapitalize="none"
          spellcheck={false}
        />
      </label>
      <label>
        {texts.displayName}
        <input {...field("displayName")} maxLength={60} autocomplete="name" />
      </label>
      <div>
        <label>
          {texts.email}
          <input {...field("email")} type="email" maxLength={254} autocomplete="email" aria-describedby="email-hint" />
        </label>
        <small id="email-hint">{texts.emailPurpose}</small>
      </div>
      <div>
        <label>
          {t.password}
          <input
            {...field("password")}
            {...(showsPassword ? { type: "text" } : { type: "password" })}
            required
            maxLength={256}
            readOnly={isBusy || admin.tokenState !== "unused"}
            autocomplete="new-password"
            autocapitalize="none"
            spellcheck={false}
            aria-describedby="password-hint"
          />
        </label>
        <small id="password-hint">
          {admin.tokenState === "used" ? texts.passwordSet(admin.user) : texts.passwordRule(PASSWORD_CHARS_MIN)}
        </small>
      </div>
      <label>
        <input
          type="checkbox"
          checked={showsPassword}
          onChange={() => {
            setShowsPassword(!showsPassword);
          }}
        />{" "}
        {texts.showPassword}
      </label>
      {!isAudienceSettled() && <AudienceChoice of={admin} />}
      <p class="qr-problem" role="alert">
        {mistake || (admin.error === undefined ? "" : reasonOf(admin.error))}
      </p>
      <button class="qr-main" type="submit" disabled={isBusy}>
        {isBusy ? t.connecting : texts.create}
      </button>
      <p>
        {t.hasAccount}{" "}
        <button class="qr-link" type="button" disabled={isBusy} onClick={leave}>
          {t.signIn}
        </button>
      </p>
    </Card>
  );
}

/** Finds the common mistakes before the link is used. Nodes check the name only after the password is set. */
function mistakeIn({ user, password }: Fields): string {
  return mistakeInName(userNameOf(user)) || mistakeInPassword(password);
}

function BadLink({ admin }: { admin: FirstAdmin }): VNode {
  const texts = setupTexts();
  const isRefused = admin.tokenState === "refused";
  const { isSignedIn } = chat.quorate;
  return (
    <Card title={isRefused ? texts.refused : texts.incomplete} onSubmit={leave}>
      <p>{isRefused ? texts.whyRefused : texts.copyAll}</p>
      <p>{texts.newLink}</p>
      <code>quorate init</code>
      {!isSignedIn && <p>{isRefused ? texts.orSignInAs(admin.user) : texts.orSignIn}</p>}
      <button class="qr-main" type="submit">
        {isSignedIn ? texts.stay : t.signIn}
      </button>
    </Card>
  );
}

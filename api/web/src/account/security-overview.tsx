// The overview of the security dialog.

import type { Factors, SignInMethods, components } from "@quorate/client";
import { fieldValue } from "@quorate/react/internal";
import type { VNode } from "preact";
import { chat, fullTimeOf } from "../chat.js";
import { PasskeyAddress } from "./fields.js";
import { canUsePasskeys } from "./methods.js";
import { type Actions, PasswordStep, TotpStep, codesStep, secretStep } from "./security-steps.js";
import { t } from "../texts.js";

export interface Settings {
  user: string;
  factors: Factors;
  sessions: components["schemas"]["SessionInfo"][];
  keys: components["schemas"]["KeyInfo"][];
}

const { quorate } = chat;

export async function loadSettings(user: string): Promise<Settings> {
  const [factors, { sessions }, { keys }] = await Promise.all([
    quorate.get("/v1/users/{user}/factors", { path: { user } }),
    quorate.get("/v1/sessions"),
    quorate.get("/v1/users/{user}/keys", { path: { user } }),
  ]);
  return { user, factors, sessions, keys };
}

interface Properties {
  actions: Actions;
  settings: Settings;
  methods: SignInMethods | undefined;
}

export function Overview({ actions, settings, methods }: Properties): VNode {
  const { user, factors, sessions, keys } = settings;
  const { run, show } = actions;
  const row = (name: string, detail: string, label?: string, work?: Parameters<Actions["run"]>[0]) => (
    <div class="entry">
      <p>
        {name}
        <small>{detail}</small>
      </p>
      {work && (
        <button
          type="button"
          aria-label={`${label ?? ""}: ${name}`}
          onClick={() => {
            run(work);
          }}
        >
          {label}
        </button>
      )}
    </div>
  );
  const nameForm = (label: string, submitLabel: string, work: (name: string) => Promise<VNode | undefined>) => (
    <form
      class="beside"
      onSubmit={(event) => {
        event.preventDefault();
        const name = fieldValue(event.currentTarget, "name").trim();
        event.currentTarget.reset();
        run(() => work(name));
      }}
    >
      <label>
        {label}
        <input name="name" required maxLength={40} autocomplete="off" />
      </label>
      <button type="submit">{submitLabel}</button>
    </form>
  );
  const used = (at: string | undefined) => (at === undefined ? t.neverUsed : t.lastUsed(fullTimeOf(at)));

  return (
    <>
      {factors.required && chat.me?.role !== "admin" && <p>{t.secondFactorRequired}</p>}
      {factors.may_add ? (
        <button
          type="button"
          onClick={() => {
            show(<PasswordStep actions={actions} hasOld={factors.password} />);
          }}
        >
          {factors.password ? t.changePassword : t.setPassword}
        </button>
      ) : (
        <p>{t.onlyThroughIssuer}</p>
      )}
      {factors.totp
        ? row(t.authenticatorApp, t.isOn, t.removeIt, () => quorate.delete("/v1/me/totp"))
        : factors.may_add
          && row(t.authenticatorApp, "", t.setUp, async () => (
            <TotpStep actions={actions} setup={await quorate.security.beginTotp()} />
          ))}
      {(factors.totp || factors.passkeys.length > 0)
        && row(t.recoveryCodes, t.codesLeft(factors.recovery_codes), t.newCodes, async () =>
          codesStep(actions, (await quorate.post("/v1/me/recovery-codes")).recovery_codes),
        )}
      {(factors.passkeys.length > 0 || (factors.may_add && methods?.passkey_domain !== undefined)) && (
        <section>
          <h3>{t.passkeys}</h3>
          {factors.passkeys.map(({ id, name, used_at }) =>
            row(name, used(used_at), t.removeIt, () => quorate.delete("/v1/me/passkeys/{id}", { path: { id } })),
          )}
          <PasskeyAddress methods={methods} />
          {factors.may_add
            && canUsePasskeys(methods)
            && nameForm(t.passkeyName, t.addPasskey, async (name) =>
              codesStep(actions, await quorate.security.addPasskey(name)),
            )}
        </section>
      )}
      <section>
        <h3>{t.sessions}</h3>
        {sessions.map(({ session, device, created_at, current }) =>
          current
            ? row(t.thisSession, t.since(fullTimeOf(created_at)))
            : row(device ?? t.unnamedSession, t.since(fullTimeOf(created_at)), t.endSession, () =>
                quorate.delete("/v1/sessions/{session}", { path: { session } }),
              ),
        )}
      </section>
      {(keys.length > 0 || factors.may_add) && (
        <section>
          <h3>{t.programKeys}</h3>
          {keys.map(({ key, name, used_at }) =>
            row(name, used(used_at), t.revoke, () =>
              quorate.delete("/v1/users/{user}/keys/{key}", { path: { user, key } }),
            ),
          )}
          {factors.may_add
            && nameForm(t.keyName, t.addKey, async (name) => {
              const { token } = await quorate.post("/v1/users/{user}/keys", { path: { user }, body: { name } });
              return secretStep(actions, name, t.keepKey, token);
            })}
        </section>
      )}
    </>
  );
}

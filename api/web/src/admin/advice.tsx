// Names the values of the policy that are less safe than those for a company.

import type { PolicyAdvice, PolicyChange } from "@quorate/client";
import { Explained, type Loaded } from "@quorate/react/internal";
import type { VNode } from "preact";
import { lostWithStrictGrants } from "../access/dependents.js";
import { chat, open, runAction, ui } from "../chat.js";
import { language } from "../texts.js";
import { PolicyDialog } from "./policy-dialog.js";
import { policyTexts as p, t } from "./texts.js";

type Entry = PolicyAdvice["advice"][number];

/** Returns whether the admin has a way to keep their rights when admins need a second factor. */
export async function hasSecondFactor(): Promise<boolean> {
  const path = { user: chat.me?.user ?? "" };
  const { totp, passkeys } = await chat.quorate.security.factors();
  return (
    totp
    || passkeys.length > 0
    || (await chat.quorate.get("/v1/users/{user}/identities", { path })).identities.length > 0
  );
}

export function Advice({ of, onChange }: { of: Loaded<PolicyAdvice>; onChange: () => void }): VNode | null {
  if (!of.value) {
    return null;
  }
  const { advice, patch } = of.value;
  const lax = advice.filter(({ dismissed }) => !dismissed);
  const dismissed = advice.filter(({ dismissed }) => dismissed);
  const button = (label: string, entry: Entry, onClick: () => void) => (
    <button type="button" aria-label={`${label}: ${textsOf(entry)[0]}`} onClick={onClick}>
      {label}
    </button>
  );
  const ask = (title: string, entries: readonly Entry[], change: PolicyChange) => () => {
    const losses = change.strict_grants ? lostWithStrictGrants : undefined;
    open(
      <PolicyDialog title={title} label={p.apply} losses={losses} apply={() => apply(change)} onChange={onChange}>
        {entries.map((entry) => (
          <Description key={entry.name} of={entry} showsCaution />
        ))}
      </PolicyDialog>,
    );
  };
  const dismiss = (entry: Entry, isDismissed: boolean) => () => {
    void runAction(() => chat.quorate.admin.dismissAdvice([entry.name], isDismissed)).then(of.reload);
  };
  return (
    <section class="advice" aria-label={p.advice}>
      <h2>{p.advice}</h2>
      <div class="with-button wraps">
        <p role="status">{p.laxCount(lax.length)}</p>
        {lax.length > 0 && (
          <button class="qr-main" type="button" onClick={ask(p.useCompanyValues, lax, patch)}>
            {p.useCompanyValues}
          </button>
        )}
      </div>
      {lax.length > 0 && (
        <details open={lax.length === 1 || undefined}>
          <summary>{p.decideEach}</summary>
          <ul class="cards">
            {lax.map((entry) => (
              <li key={entry.name} class="with-button wraps">
                <Description of={entry} />
                <div class="qr-choices">
                  {button(p.dismiss, entry, dismiss(entry, true))}
                  {button(p.apply, entry, ask(p.applyQuestion, [entry], entry.patch))}
                </div>
              </li>
            ))}
          </ul>
        </details>
      )}
      {dismissed.length > 0 && (
        <details>
          <summary>{p.dismissedCount(dismissed.length)}</summary>
          <ul class="cards">
            {dismissed.map((entry) => (
              <li key={entry.name} class="with-button wraps">
                <Description of={entry} />
                {button(p.adviseAgain, entry, dismiss(entry, false))}
              </li>
            ))}
          </ul>
        </details>
      )}
    </section>
  );
}

/** Leaves out the second factor for admins if it would take this admin's rights away. */
async function apply(change: PolicyChange): Promise<string> {
  const { admin_second_factor, ...others } = change;
  if (!admin_second_factor || (await hasSecondFactor())) {
    await chat.quorate.admin.updatePolicy(change);
    return t.changesSaved;
  }
  if (Object.keys(others).length === 0) {
    throw new Explained(p.addFactorFirst);
  }
  await chat.quorate.admin.updatePolicy(others);
  return p.savedWithoutFactor;
}

/** Nodes write the problem and the caution in English. Other languages get the value's explanation for the problem. */
function Description({ of, showsCaution = false }: { of: Entry; showsCaution?: boolean }): VNode {
  const [name, explanation] = textsOf(of);
  return (
    <p class="advised">
      <strong>{name}</strong> {p.fromTo(valueText(of.name, of.current), valueText(of.name, of.advised))}
      {language.value === "en" || explanation === undefined ? (
        <small lang="en">{of.problem.charAt(0).toUpperCase() + of.problem.slice(1)}.</small>
      ) : (
        <small>{explanation}</small>
      )}
      {showsCaution && of.caution !== undefined && (
        <small class="caution" lang="en">
          {of.caution}
        </small>
      )}
    </p>
  );
}

function textsOf({ name }: Entry): readonly [name: string, explanation?: string] {
  const known: Partial<Record<string, readonly [string, string]>> = { ...p.rights, ...p.signIn };
  return known[name.replace(/^users\./, "")] ?? [name];
}

function valueText(name: string, value: unknown): string {
  const erasures: Partial<Record<string, string>> = p.selfErasures;
  switch (typeof value) {
    case "boolean":
      return value ? p.on : p.off;
    case "number":
      return name.endsWith("_s") ? ui.durationOf(value * 1000) : String(value);
    case "string":
      return erasures[value] ?? value;
    default:
      return p.notSet;
  }
}

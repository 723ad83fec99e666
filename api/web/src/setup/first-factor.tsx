// Leads the first admin to a second factor.

import type { VNode } from "preact";
import { declineFactorOffer, hasFactor } from "../account/factor-rule.js";
import { FactorList, type ViewProperties } from "../account/security-overview.js";
import { Security } from "../account/security.js";
import { chat, close, open, runAction } from "../chat.js";
import { t } from "../texts.js";
import { setupTexts } from "./texts.js";

export function openFirstFactor(): void {
  open(<Security title={setupTexts().addFactor} View={FirstFactor} />);
}

function later(): void {
  close();
  void runAction(() => declineFactorOffer(chat.quorate));
}

/** It is no dialog, because the admin joins the other nodes now, and a dialog would keep the page from reloading. */
export function FactorBar(): VNode {
  const texts = setupTexts();
  return (
    <section class="factor-bar" aria-label={texts.addFactor}>
      <p>{texts.onlyPassword}</p>
      <button class="qr-main" type="button" onClick={openFirstFactor}>
        {texts.addFactor}
      </button>
      <button type="button" onClick={later}>
        {texts.later}
      </button>
    </section>
  );
}

function FirstFactor({ actions, settings, methods }: ViewProperties): VNode {
  const texts = setupTexts();
  const { required } = settings.factors;
  const isDone = hasFactor(settings.factors);
  return (
    <>
      {isDone ? (
        <p role="status">{required ? texts.factorIsRequired : texts.factorIsNotRequired}</p>
      ) : (
        <>
          <p>{required ? texts.factorGivesRights : texts.whyFactor}</p>
          <FactorList actions={actions} settings={settings} methods={methods} />
          {!required && <small>{texts.factorElsewhere}</small>}
        </>
      )}
      <div class="qr-choices">
        <button class={isDone ? "qr-main" : undefined} type="button" onClick={isDone ? close : later}>
          {isDone ? t.done : texts.later}
        </button>
      </div>
    </>
  );
}

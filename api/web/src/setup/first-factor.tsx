// Leads the first admin to a second factor.

import type { VNode } from "preact";
import { hasFactor } from "../account/factor-rule.js";
import { FactorList, type ViewProperties } from "../account/security-overview.js";
import { close } from "../chat.js";
import { t } from "../texts.js";
import { setupTexts } from "./texts.js";

export function FirstFactor({ actions, settings, methods }: ViewProperties): VNode {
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
        <button class={isDone ? "qr-main" : undefined} type="button" onClick={close}>
          {isDone ? t.done : texts.later}
        </button>
      </div>
    </>
  );
}

// The only file of this folder that is part of the first view.

import { lazy, useLoaded, useStore } from "@quorate/react/internal";
import type { VNode } from "preact";
import { useEffect } from "preact/hooks";
import { applyPostponedFactorRule, hasFactor, isFactorOffered } from "../account/factor-rule.js";
import { chat, open, runAction, showNotice } from "../chat.js";
import { lazyView } from "../parts.js";
import { type AdminSection, hrefOf } from "../routing/route.js";
import { t } from "../texts.js";

const AdminView = lazyView(async () => (await import("./view.js")).AdminView);
const FactorBar = lazy(
  async () => (await import("../setup/view.js")).FactorBar,
  () => null,
);

/** Returns whether the user is an admin whose session has a user's rights until it gets a second factor. */
export function useLacksFactor(): boolean {
  const { me } = chat;
  const isLimited = me !== undefined && me.role !== "admin" && chat.person(me.id)?.role === "admin";
  const { value } = useLoaded(async () => isLimited && (await chat.quorate.security.factors()).required, [isLimited]);
  return isLimited && value === true;
}

/** Offers the first admin a factor, and catches up with one that they have added outside the page. */
export function PostponedFactorRule(): VNode | null {
  useStore(chat);
  useStore(isFactorOffered);
  const admin = chat.me?.role === "admin" ? chat.me.id : undefined;
  const catchUp = async () => {
    if (admin !== undefined && (await applyPostponedFactorRule(chat.quorate))) {
      showNotice(t.factorRuleIsOn);
      // This session may not have shown the factor.
      await chat.reloadRole();
    }
  };
  useEffect(() => {
    // After a failure, the advice still names the rule, and the next visit tries again.
    catchUp().catch(() => undefined);
    return () => {
      isFactorOffered.value = false;
    };
  }, [admin]);
  return admin !== undefined && isFactorOffered.value ? <FactorBar /> : null;
}

async function askForFactor(): Promise<void> {
  const [{ Security }, { Confirm }, factors] = await Promise.all([
    import("../account/security.js"),
    import("../account/confirmation.js"),
    chat.quorate.security.factors(),
  ]);
  open(
    hasFactor(factors) ? (
      <Confirm factors={factors} then={() => void runAction(() => chat.reloadRole())} />
    ) : (
      <Security />
    ),
  );
}

export function Administration({ section }: { section: AdminSection }): VNode {
  const isAdmin = chat.me?.role === "admin";
  const lacksFactor = useLacksFactor();
  const refusal = lacksFactor ? t.adminNeedsFactor : t.onlyAdmins;
  if (isAdmin) {
    return <AdminView section={section} />;
  }
  return (
    <main class="empty" aria-label={t.administration}>
      <h1>{t.administration}</h1>
      <p role="status">{refusal}</p>
      <div class="qr-choices">
        <a class="button" href={hrefOf({ page: "home" })}>
          {t.back}
        </a>
        {lacksFactor && (
          <button class="qr-main" type="button" onClick={() => void runAction(askForFactor)}>
            {t.useFactor}
          </button>
        )}
      </div>
    </main>
  );
}

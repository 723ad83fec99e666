// The only file of this folder that is part of the first view.

import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { offlineTexts } from "../offline/texts.js";
import { ReloadButton } from "../offline/version.js";
import type { Route } from "../routing/route.js";
import { t } from "../texts.js";
import type * as view from "./view.js";

export function Setup({ page, link, notice }: Extract<Route, { link: string }> & { notice: string }): VNode {
  const [loaded, setLoaded] = useState<typeof view | "failed">();
  useEffect(() => {
    import("./view.js").then(setLoaded, () => {
      setLoaded("failed");
    });
  }, []);
  if (typeof loaded === "object") {
    const View = {
      setup: loaded.SetupView,
      password: link === "" ? loaded.ForgotView : loaded.PasswordView,
      invite: loaded.JoinView,
      "confirm-email": loaded.ConfirmView,
      unsubscribe: loaded.UnsubscribeView,
      authorize: loaded.ConsentView,
      account: loaded.AccountView,
    }[page];
    return <View key={link} link={link} notice={notice} />;
  }
  return (
    <main class="empty">
      <p role="status">{loaded ? offlineTexts().loadFailed : t.loading}</p>
      {loaded && <ReloadButton />}
    </main>
  );
}

// The only file of this folder that is part of the first view.

import { lazyView } from "../parts.js";
import type { Route } from "../routing/route.js";

export const Setup = lazyView(async () => {
  const views = await import("./view.js");
  return ({ page, link, notice }: Extract<Route, { link: string }> & { notice: string }) => {
    const View = {
      setup: views.SetupView,
      password: link === "" ? views.ForgotView : views.PasswordView,
      invite: views.JoinView,
      "confirm-email": views.ConfirmView,
      unsubscribe: views.UnsubscribeView,
      authorize: views.ConsentView,
      account: views.AccountView,
      "link-device": views.DeviceView,
    }[page];
    return <View key={link} link={link} notice={notice} />;
  };
});

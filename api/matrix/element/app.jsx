// Starts Element Web's interface. npm has that interface as matrix-react-sdk, but not the app around it.

import SdkConfig from "sdk/SdkConfig";
import React from "react";
import ReactDOM from "react-dom";

const { homeserver } = await (await fetch("config.json")).json();
// Every default that names another host is turned off, or names this page.
SdkConfig.put({
  integrations_ui_url: null,
  integrations_rest_url: null,
  jitsi: { preferred_domain: location.host },
  element_call: { url: location.origin },
  disable_custom_urls: true,
  disable_guests: true,
  disable_3pid_login: true,
  default_theme: "light",
  setting_defaults: {
    "UIFeature.identityServer": false,
    "UIFeature.urlPreviews": false,
    "UIFeature.feedback": false,
    "UIFeature.voip": false,
    "FTUE.userOnboardingButton": false,
    fallbackICEServerAllowed: false,
  },
  validated_server_config: {
    hsUrl: homeserver,
    hsName: new URL(homeserver).host,
    hsNameIsDifferent: false,
    isDefault: true,
    isNameResolvable: false,
  },
});

// The order matters: these modules read the configuration, and each other, as they load.
const { setLanguage } = require("sdk/languageHandler");
const PlatformPeg = require("sdk/PlatformPeg").default;
const { setTheme } = require("sdk/theme");
const BasePlatform = require("sdk/BasePlatform").default;

class Platform extends BasePlatform {
  getConfig = async () => SdkConfig.get();
  getDefaultDeviceDisplayName = () => "Element";
  getHumanReadableName = () => "Web";
  requestNotificationPermission = async () => "denied";
  getAppVersion = async () => "3.114.0";
  reload = () => location.reload();
}
PlatformPeg.set(new Platform());
await setLanguage(["en"]);
await setTheme("light");
const MatrixChat = require("sdk/components/structures/MatrixChat").default;

const screenInUrl = () => decodeURIComponent(location.hash.slice("#/".length));
let shown;
window.matrixChat = ReactDOM.render(
  <MatrixChat
    config={SdkConfig.get()}
    realQueryParams={{}}
    startingFragmentQueryParams={{}}
    enableGuest={false}
    onTokenLoginCompleted={() => {}}
    initialScreenAfterLogin={{ screen: screenInUrl(), params: {} }}
    onNewScreen={(name) => {
      location.hash = `#/${name}`;
      shown = screenInUrl();
    }}
  />,
  document.getElementById("matrixchat"),
);
addEventListener("hashchange", () => screenInUrl() !== shown && window.matrixChat.showScreen(screenInUrl(), {}));

// The entry point of the chat page that every node serves. Start reading at `App`.
//
// The page uses Preact, which is small and well maintained. Preact updates only the changed parts of a conversation,
// which preserves focus, selection and scroll position, and it inserts user content only as text nodes. The chat's
// components come from @quorate/react, and run on Preact through `preact/compat`.

import { type Navigation, NavigationContext, SelectPersonContext, UiContext, hasFiles } from "@quorate/react/internal";
import { render } from "preact";
import { App } from "./app.js";
import { chat, mayReach, open, showNotice, ui } from "./chat.js";
import { TrialNotice } from "./cluster/trial.js";
import { preloadParts } from "./offline/preload.js";
import { watchVersion } from "./offline/version.js";
import { Profile } from "./parts.js";
import { hrefOf } from "./routing/route.js";
import { loadTexts, t } from "./texts.js";

// Refuse drops outside a conversation, because the browser would replace the page with the file.
addEventListener("dragover", (event) => {
  if (event.dataTransfer && hasFiles(event) && !event.defaultPrevented) {
    event.preventDefault();
    event.dataTransfer.dropEffect = "none";
  }
});

const navigation: Navigation = { hrefOf: (to) => hrefOf({ page: "room", ...to }) };

function openProfile(id: number): void {
  open(<Profile id={id} />);
}

function start(): void {
  document.getElementById("not-loaded")?.remove();
  render(
    <UiContext.Provider value={ui}>
      <NavigationContext.Provider value={navigation}>
        <SelectPersonContext.Provider value={openProfile}>
          <App />
          <TrialNotice />
        </SelectPersonContext.Provider>
      </NavigationContext.Provider>
    </UiContext.Provider>,
    document.body,
  );
  watchVersion();
  followNodes();
  preloadParts();
}

/** A page that a proxy has served stays with the proxy. The code is loaded now, while the page's node still runs. */
function followNodes(): void {
  const { following } = chat.quorate;
  if (following && mayReach(location.origin)) {
    import("./nodes/follow.js").then(
      (part) => {
        part.followNodes(following);
      },
      () => undefined,
    );
  }
}

if (location.search.startsWith("?hand-over=")) {
  void import("./nodes/hand-over.js").then(({ arrive }) => arrive());
} else {
  loadTexts().then(start, () => {
    start();
    showNotice(t.languageFailed);
  });
}

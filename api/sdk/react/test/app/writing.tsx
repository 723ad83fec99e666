// A conversation in the room that the URL's fragment names. A test stops and starts the chat through `window`.

import { Conversation, QuorateProvider, clearDrafts } from "@quorate/react";
import { useSyncExternalStore } from "react";
import { chat } from "./chat";

Object.assign(window, { chat, clearDrafts });

function onHashChange(changed: () => void) {
  addEventListener("hashchange", changed);
  return () => {
    removeEventListener("hashchange", changed);
  };
}

export default function Writing() {
  const room = useSyncExternalStore(onHashChange, () => location.hash.slice(1));
  return (
    <QuorateProvider chat={chat}>
      <Conversation room={room} />
    </QuorateProvider>
  );
}

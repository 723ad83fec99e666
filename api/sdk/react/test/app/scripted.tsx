// A page without a composer. A test sends through `window.chat`, as an app's own code would.

import { QuorateProvider, RoomList } from "@quorate/react";
import { chat } from "./chat";

Object.assign(window, { chat });

export default function Scripted() {
  return (
    <QuorateProvider chat={chat}>
      <RoomList onSelect={() => undefined} />
    </QuorateProvider>
  );
}

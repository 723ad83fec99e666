// A page whose only component is the list of blocked people.

import { BlockedList, QuorateProvider } from "@quorate/react";
import { chat } from "./chat";

export default function Blocked() {
  return (
    <QuorateProvider chat={chat}>
      <BlockedList />
    </QuorateProvider>
  );
}

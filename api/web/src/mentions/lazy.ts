// The parts that the first view does not load.

export { Inbox } from "@quorate/react";

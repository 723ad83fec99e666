// The page of the program that was written against the package of commit 1623fa55.

import { chat } from "./chat";
import { Desk } from "./released/1623fa55";

export default function Released() {
  return <Desk chat={chat} />;
}

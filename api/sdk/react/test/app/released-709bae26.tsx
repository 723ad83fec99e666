// The page of the program that was written against the package of commit 709bae26.

import { chat } from "./chat";
import { Planner } from "./released/709bae26";

export default function Released() {
  return <Planner chat={chat} />;
}

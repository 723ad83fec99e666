import type { VNode } from "preact";
import { nameOf } from "../chat.js";
import { t } from "../texts.js";

/** The typing indicator. It is rendered even when empty, so that the conversation does not shift. */
export function Typing({ names }: { names: readonly string[] }): VNode {
  return <p class="typing">{names.length > 0 && <span>{t.typing(names.map((name) => nameOf(name, name)))}</span>}</p>;
}

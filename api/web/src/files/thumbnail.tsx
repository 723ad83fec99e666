import type { VNode } from "preact";
import { useRef } from "preact/hooks";
import { useLink } from "./link.js";

/** One size for all small pictures, so that each is loaded once. */
const SIZE = { width: 128, height: 128 };

/** A small picture that covers its parent. What lies below shows until it is there. */
export function Thumbnail({ id }: { id: string }): VNode {
  const box = useRef<HTMLSpanElement>(null);
  const { url, renew } = useLink(id, box, SIZE);
  return (
    <span ref={box} class="thumbnail">
      {url !== undefined && <img src={url} alt="" onError={renew} />}
    </span>
  );
}

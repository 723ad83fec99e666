import type { VNode } from "preact";
import { useRef } from "preact/hooks";
import { useLink } from "./link.js";

/** All thumbnails use one size, so that each picture is loaded only once. */
const SIZE = { width: 128, height: 128 };

/** A small picture that covers its parent. The parent's content is visible until the picture has loaded. */
export function Thumbnail({ id }: { id: string }): VNode {
  const box = useRef<HTMLSpanElement>(null);
  const { url, renew } = useLink(id, box, SIZE);
  return (
    <span ref={box} class="thumbnail">
      {url !== undefined && <img src={url} alt="" onError={renew} />}
    </span>
  );
}

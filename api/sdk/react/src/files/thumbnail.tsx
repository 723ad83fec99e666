import { type ReactNode, useRef } from "react";
import { useLink } from "./link.js";

/** All thumbnails use one size, so that each picture is loaded only once. */
const SIZE = { width: 128, height: 128 };

/** A small picture that covers its parent. The parent's content is visible until the picture has loaded. */
export function Thumbnail({ id }: { id: string }): ReactNode {
  const box = useRef<HTMLSpanElement>(null);
  const { url, renew } = useLink(id, box, SIZE);
  return (
    <span ref={box} className="qr-thumbnail">
      {url !== undefined && <img src={url} alt="" onError={renew} />}
    </span>
  );
}

import type { PictureSize } from "@quorate/client";
import { type RefObject, useEffect, useRef, useState } from "react";
import { useUi } from "../context/ui.js";

/** The maximum number of link renewals within `RENEWALS_MS`. After that, the file is shown as failed. */
const RENEWALS_MAX = 3;
const RENEWALS_MS = 60_000;
/** Each renewal waits this much longer than the previous one, because the node may be busy with other pictures. */
const RENEWAL_PAUSE_MS = 1000;

interface Link {
  /** `undefined` until the link has loaded, and during a renewal. */
  readonly url: string | undefined;
  readonly hasFailed: boolean;
  /** Requests a new link. Call it when the link fails, because it has expired or its node is down. */
  readonly renew: () => void;
  /** Starts again after `hasFailed`. */
  readonly retry: () => void;
}

/**
 * Loads the link to a file when the element scrolls into view. The calling component must use the file's id as its key.
 */
export function useLink(id: string, element: RefObject<Element | null>, size: PictureSize = {}): Link {
  const { chat } = useUi();
  const [url, setUrl] = useState<string | undefined>(undefined);
  const [hasFailed, setHasFailed] = useState(false);
  const renewals = useRef<readonly number[]>([]);
  const pause = useRef<ReturnType<typeof setTimeout> | undefined>(undefined);

  const request = (fresh: boolean) => {
    chat.files.link(id, { ...size, fresh }).then(setUrl, () => {
      setHasFailed(true);
    });
  };
  const renew = () => {
    const now = Date.now();
    renewals.current = [...renewals.current.filter((at) => at > now - RENEWALS_MS), now];
    setUrl(undefined);
    clearTimeout(pause.current);
    if (renewals.current.length > RENEWALS_MAX) {
      setHasFailed(true);
    } else {
      pause.current = setTimeout(request, (renewals.current.length - 1) * RENEWAL_PAUSE_MS, true);
    }
  };
  const retry = () => {
    renewals.current = [];
    setHasFailed(false);
    setUrl(undefined);
    request(true);
  };

  useEffect(() => {
    const observer = new IntersectionObserver(
      (entries) => {
        if (entries.some(({ isIntersecting }) => isIntersecting)) {
          observer.disconnect();
          request(false);
        }
      },
      { root: element.current?.closest(".qr-scroll-area"), rootMargin: "600px" },
    );
    if (element.current) {
      observer.observe(element.current);
    }
    return () => {
      clearTimeout(pause.current);
      observer.disconnect();
    };
  }, []);

  useEffect(() => {
    if (!hasFailed) {
      return;
    }
    let before = chat.status;
    return chat.subscribe(() => {
      if (before !== "online" && chat.status === "online") {
        retry();
      }
      before = chat.status;
    });
  }, [hasFailed]);

  return { url, hasFailed, renew, retry };
}

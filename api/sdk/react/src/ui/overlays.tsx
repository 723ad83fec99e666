import { type ReactNode, useEffect, useState } from "react";
import { useUi } from "../context/ui.js";
import { useUnsent } from "../messages/unsent.js";
import { useStore } from "./observable.js";

/** The delay before a lost connection is shown. A failover takes much less, so users do not notice one. */
const OFFLINE_DELAY_MS = 2500;

/** Returns whether the connection has been down for longer than a failover takes. */
function useIsOffline(): boolean {
  const { chat } = useUi();
  useStore(chat);
  const isConnecting = chat.status === "connecting";
  const [isOffline, setIsOffline] = useState(false);
  useEffect(() => {
    if (!isConnecting) {
      setIsOffline(false);
      return;
    }
    const timer = setTimeout(() => {
      setIsOffline(true);
    }, OFFLINE_DELAY_MS);
    return () => {
      clearTimeout(timer);
    };
  }, [isConnecting]);
  return isOffline;
}

/** Shows the open dialog and the notices above the page. */
export function Overlays(): ReactNode {
  const { chat, t, state, showNotice } = useUi();
  const { notice, dialog } = state;
  useStore(notice);
  useStore(dialog);
  useUnsent();
  useEffect(() => state.followUser(), [state]);
  const isOffline = useIsOffline();
  const [wasOffline, setWasOffline] = useState(false);
  useEffect(() => {
    if (wasOffline && !isOffline && chat.status === "online") {
      showNotice(t.reachable);
    }
    setWasOffline(isOffline);
  }, [isOffline]);
  return (
    <div className="quorate qr-overlays">
      {dialog.value}
      <div className="qr-notices" role="status">
        {isOffline && <p>{t.unreachable}</p>}
        {notice.value && <p>{notice.value(t)}</p>}
      </div>
    </div>
  );
}

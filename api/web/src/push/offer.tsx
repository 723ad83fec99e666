import { useStore } from "@quorate/react/internal";
import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { chat, showNotice } from "../chat.js";
import { localStore } from "../storage.js";
import { t } from "../texts.js";
import { canPush, isPushEnabled, subscribe } from "./device.js";
import { isNotifyEnabled, setNotifyEnabled } from "./notify.js";

/** Holds the id of the user who has answered. Push ends with the session, so each sign-in asks again. */
const KEY = "quorate.notify-offer";

chat.subscribe(() => {
  if (chat.status === "signed-out") {
    localStore?.removeItem(KEY);
  }
});

/** Offers notifications. The browser's own question comes only after a click, because a refusal there is lasting. */
export function NotificationOffer(): VNode | null {
  useStore(isPushEnabled);
  const user = String(chat.me?.id);
  const [answeredBy, setAnsweredBy] = useState(localStore?.getItem(KEY));
  const dismiss = () => {
    setAnsweredBy(user);
    localStore?.setItem(KEY, user);
  };
  // A choice in the settings is an answer too.
  useEffect(() => isNotifyEnabled.subscribe(dismiss), [user]);
  const accept = async () => {
    if (!(await setNotifyEnabled(true))) {
      showNotice(t.notifyRefused);
      return;
    }
    if (canPush) {
      await subscribe().catch(() => undefined);
    }
    showNotice(isPushEnabled.value ? t.notifiesAlways : t.notifiesWhileOpen);
  };
  const isOn = canPush ? isPushEnabled.value : isNotifyEnabled.value;
  if (answeredBy === user || isOn || !("Notification" in window) || Notification.permission === "denied") {
    return null;
  }
  return (
    <div class="offer">
      <p>{t.offer}</p>
      {canPush && <small>{t.offerUsesPush}</small>}
      <div class="qr-choices">
        <button type="button" onClick={dismiss}>
          {t.notNow}
        </button>
        <button class="qr-main" type="button" onClick={() => void accept()}>
          {t.acceptOffer}
        </button>
      </div>
    </div>
  );
}

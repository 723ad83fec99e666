// Web push to this browser. Its push service is only contacted once the user has asked for it.

import { chat } from "../chat.js";
import { Live } from "../live.js";
import { go, parseRoute } from "../route.js";
import { onDevice } from "../storage.js";

/** Holds the name of this device, which begins with the id of the user who has turned it on. */
const KEY = "quorate.push";
const WORKER = "page/worker.js";
/** Browsers wait without an end for a push service that they cannot reach. */
const SUBSCRIBE_MAX_MS = 20_000;
/** Turning it off waits no longer. One of its two steps is enough: nodes forget a subscription that has ended. */
const UNSUBSCRIBE_MAX_MS = 2000;

export const canPush = "serviceWorker" in navigator && "PushManager" in window && onDevice !== undefined;
export const pushes = new Live(false);

const deviceName = () => onDevice?.getItem(KEY) ?? undefined;
const ownPrefix = () => `browser-${chat.me?.id}-`;

/** Needs the permission to notify. Fails with a `DOMException` if the browser cannot subscribe. */
export async function subscribe(): Promise<void> {
  const before = deviceName();
  const device = before ?? ownPrefix() + crypto.randomUUID().slice(0, 8);
  // First, so that a sign-out meanwhile finds it.
  onDevice?.setItem(KEY, device);
  try {
    const subscription = await within(SUBSCRIBE_MAX_MS, subscriptionFor(await chat.notifications.publicKey()));
    if (deviceName() === device) {
      await chat.notifications.setDevice(device, subscription.toJSON());
      pushes.value = deviceName() === device;
    } else {
      await subscription.unsubscribe();
    }
  } catch (error) {
    if (before === undefined) {
      await unsubscribe();
    }
    throw error;
  }
}

/** Never fails, and also works without a node or a session. */
export async function unsubscribe(): Promise<void> {
  const device = deviceName();
  pushes.value = false;
  if (device === undefined) {
    return;
  }
  onDevice?.removeItem(KEY);
  await Promise.allSettled([
    within(UNSUBSCRIBE_MAX_MS, removeWorker()),
    ...(device.startsWith(ownPrefix())
      ? [chat.notifications.removeDevice(device, { deadlineMs: UNSUBSCRIBE_MAX_MS })]
      : []),
  ]);
}

/** The service worker, once it runs. */
export async function worker(): Promise<ServiceWorkerRegistration> {
  const registration = await navigator.serviceWorker.register(WORKER);
  // `ready` is only for pages that the worker controls, and it controls none.
  const coming = registration.installing ?? registration.waiting;
  while (coming && !registration.active && coming.state !== "redundant") {
    await new Promise((changed) => {
      coming.addEventListener("statechange", changed, { once: true });
    });
  }
  return registration;
}

async function subscriptionFor(applicationServerKey: string): Promise<PushSubscription> {
  const { pushManager } = await worker();
  const options = { userVisibleOnly: true, applicationServerKey };
  try {
    return await pushManager.subscribe(options);
  } catch (error) {
    if (!(error instanceof DOMException) || error.name !== "InvalidStateError") {
      throw error;
    }
    // There is a subscription with the key of an earlier cluster at this address.
    await (await pushManager.getSubscription())?.unsubscribe();
    return pushManager.subscribe(options);
  }
}

async function removeWorker(): Promise<void> {
  const registration = await navigator.serviceWorker.getRegistration(WORKER);
  try {
    for (const notification of (await registration?.getNotifications()) ?? []) {
      notification.close();
    }
    await (await registration?.pushManager.getSubscription())?.unsubscribe();
  } finally {
    await registration?.unregister();
  }
}

function within<T>(ms: number, work: Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    setTimeout(reject, ms, new DOMException("the browser does not answer", "TimeoutError"));
    work.then(resolve, reject);
  });
}

/** Whose subscription was looked after last; null for nobody's. */
let seen: number | null | undefined;

/** Nodes remove a device when its session ends. The browser unsubscribes too, in case no node has heard of that. */
function followSession(): void {
  const user = chat.status === "signed-out" ? null : chat.me?.id;
  if (user === undefined || user === seen) {
    return;
  }
  seen = user;
  if (deviceName()?.startsWith(ownPrefix()) && Notification.permission === "granted") {
    pushes.value = true;
    // Browsers replace subscriptions now and then. If this fails, the one that nodes have still counts.
    subscribe().catch(() => undefined);
  } else {
    void unsubscribe();
  }
}

if (canPush) {
  chat.subscribe(followSession);
  navigator.serviceWorker.onmessage = ({ data }) => {
    go(parseRoute(String(data)));
  };
}

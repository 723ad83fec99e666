// Manages this browser's web push subscription. The push service is contacted only after the user turns push on.

import { QuorateError } from "@quorate/client";
import { Observable } from "@quorate/react/internal";
import { chat } from "../chat.js";
import { navigate, parseRoute } from "../routing/route.js";
import { localStore } from "../storage.js";
import { language } from "../texts.js";
import { saveLanguage } from "./language.js";

/** The storage key for this device's name. The name's prefix contains the id of the user who turned push on. */
const KEY = "quorate.push";
const WORKER = "page/worker.js";
/** The time-out for subscribing. Browsers wait forever for an unreachable push service. */
const SUBSCRIBE_MAX_MS = 20_000;
/**
 * The time-out for removing the browser's service worker, and for removing the device from the cluster. Either removal
 * stops the notifications, because nodes drop a subscription that has ended.
 */
const UNSUBSCRIBE_MAX_MS = 2000;

export const canPush = "serviceWorker" in navigator && "PushManager" in window && localStore !== undefined;
export const isPushEnabled = new Observable(false);

const deviceName = () => localStore?.getItem(KEY) ?? undefined;
const ownPrefix = () => `browser-${chat.me?.id}-`;

/** Turns push on. Needs the notification permission. Throws a `DOMException` if the browser cannot subscribe. */
export async function subscribe(): Promise<void> {
  const before = deviceName();
  const device = before ?? ownPrefix() + crypto.randomUUID().slice(0, 8);
  // Store the name first, so that a concurrent sign-out finds the device and removes it.
  localStore?.setItem(KEY, device);
  try {
    const subscription = await withTimeout(SUBSCRIBE_MAX_MS, subscriptionFor(await chat.notifications.publicKey()));
    if (deviceName() === device) {
      await register(device, subscription.toJSON());
      isPushEnabled.value = deviceName() === device;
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

/** The worker recognizes repetitions and shows all events. During an upgrade, the cluster may lack the newer options. */
async function register(device: string, subscription: PushSubscriptionJSON): Promise<void> {
  for (const options of [{ atLeastOnce: true, allEvents: true }, { atLeastOnce: true }]) {
    try {
      await chat.notifications.setDevice(device, subscription, options);
      return;
    } catch (error) {
      if (!(error instanceof QuorateError) || (error.status !== 400 && error.status !== 409)) {
        throw error;
      }
    }
  }
  await chat.notifications.setDevice(device, subscription);
}

/** Turns push off. Never throws, and works even without a reachable node or a session. */
export async function unsubscribe(): Promise<void> {
  const device = deviceName();
  isPushEnabled.value = false;
  if (device === undefined) {
    return;
  }
  localStore?.removeItem(KEY);
  await Promise.allSettled([
    withTimeout(UNSUBSCRIBE_MAX_MS, removeWorker()),
    ...(device.startsWith(ownPrefix())
      ? [chat.notifications.removeDevice(device, { deadlineMs: UNSUBSCRIBE_MAX_MS })]
      : []),
  ]);
}

/** Registers the service worker and waits until it is active. */
export async function worker(): Promise<ServiceWorkerRegistration> {
  const registration = await navigator.serviceWorker.register(WORKER);
  // `serviceWorker.ready` cannot be used here. It resolves only in pages that the worker controls, and this worker
  // controls no page.
  const pending = registration.installing ?? registration.waiting;
  while (pending && !registration.active && pending.state !== "redundant") {
    await new Promise((changed) => {
      pending.addEventListener("statechange", changed, { once: true });
    });
  }
  return registration;
}

async function subscriptionFor(applicationServerKey: string): Promise<PushSubscription> {
  const registration = await worker();
  // No visit makes the browser look for a newer worker, because this one controls no page.
  registration.update().catch(() => undefined);
  const { pushManager } = registration;
  const options = { userVisibleOnly: true, applicationServerKey };
  try {
    return await pushManager.subscribe(options);
  } catch (error) {
    if (!(error instanceof DOMException) || error.name !== "InvalidStateError") {
      throw error;
    }
    // A subscription exists with the key of an earlier cluster at this origin. Replace it.
    await (await pushManager.getSubscription())?.unsubscribe();
    return pushManager.subscribe(options);
  }
}

/** Returns the worker for push, if it is registered. The browser would otherwise offer the one that caches the page. */
export async function registeredWorker(): Promise<ServiceWorkerRegistration | undefined> {
  const registration = await navigator.serviceWorker.getRegistration(WORKER);
  return registration?.scope.endsWith("/page/") ? registration : undefined;
}

async function removeWorker(): Promise<void> {
  const registration = await registeredWorker();
  try {
    for (const notification of (await registration?.getNotifications()) ?? []) {
      notification.close();
    }
    await (await registration?.pushManager.getSubscription())?.unsubscribe();
  } finally {
    await registration?.unregister();
  }
}

function withTimeout<T>(ms: number, work: Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    setTimeout(reject, ms, new DOMException("the browser does not answer", "TimeoutError"));
    work.then(resolve, reject);
  });
}

/** The id of the user that `followSession` last handled, or null after a sign-out. */
let lastUserId: number | null | undefined;

/**
 * Updates the subscription when the user changes. Nodes remove a device when its session ends, but the browser also
 * unsubscribes, in case the sign-out reached no node.
 */
function followSession(): void {
  const user = chat.status === "signed-out" ? null : chat.me?.id;
  if (user === undefined || user === lastUserId) {
    return;
  }
  lastUserId = user;
  if (deviceName()?.startsWith(ownPrefix()) && Notification.permission === "granted") {
    isPushEnabled.value = true;
    // Subscribe again, because browsers sometimes replace subscriptions. If this fails, nodes keep using the old one.
    subscribe().catch(() => undefined);
  } else {
    void unsubscribe();
  }
}

if (canPush) {
  chat.subscribe(followSession);
  const tellWorker = () => {
    if (isPushEnabled.value) {
      saveLanguage(language.value).catch(() => undefined);
    }
  };
  language.subscribe(tellWorker);
  isPushEnabled.subscribe(tellWorker);
  navigator.serviceWorker.onmessage = ({ data }) => {
    navigate(parseRoute(String(data)));
  };
}

// The service worker that keeps a copy of the page, so that the page loads while its node is down.
//
// It handles only the page and the files that the build lists. It never sees a response of the API, and has no token.
// The HTML comes from the node if the node answers, so a reload always gets an upgrade. The HTML names its scripts and
// styles by their hashes, so they can come from any cache.

import type { FetchEvent, WorkerScope } from "../service-worker.js";

declare const self: WorkerScope;
/** Set by the build: a hash of the whole page, the script and style that its HTML names, and all files but the HTML. */
declare const PAGE: { version: string; entries: string[]; parts: string[] };

const PREFIX = "quorate-page-";
const CACHE = PREFIX + PAGE.version;
/** The number of earlier versions that stay for open pages. An older page has to be reloaded. */
const EARLIER_VERSIONS_MAX = 2;
/** How long a node may take to send the HTML before the copy is used. */
const ANSWER_MS_MAX = 3000;
/** The time-out for storing a version. The browser tries again at the next visit. */
const INSTALL_MS_MAX = 120_000;
/** The number of requests for a file that nodes do not find. */
const ATTEMPTS_MAX = 10;

const home = self.registration.scope;
const urlOf = (name: string) => `${home}page/${name}`;
const isHashed = (url: string) => url.startsWith(urlOf("")) && /-[A-Z\d]{8}\.(js|css)$/.test(url);

self.addEventListener("install", (event) => {
  event.waitUntil(install());
});

self.addEventListener("activate", (event) => {
  event.waitUntil(removeOldVersions().then(() => self.clients.claim()));
});

self.addEventListener("fetch", (event) => {
  const { method, mode, url } = event.request;
  if (method !== "GET") {
    return;
  }
  if (mode === "navigate" && url.split(/[?#]/)[0] === home) {
    event.respondWith(page(event));
  } else if (isHashed(url) || PAGE.parts.some((name) => urlOf(name) === url)) {
    event.respondWith(part(event.request));
  }
});

/** Stores the whole version or fails. After a failure, the previous worker stays in use. */
async function install(): Promise<void> {
  const signal = AbortSignal.timeout(INSTALL_MS_MAX);
  const download = async (url: string) => {
    const response = await fetchPart(new Request(url, { cache: "no-cache", redirect: "error", signal }));
    if (!response.ok) {
      throw new Error(`failed to download ${url}: status ${response.status}`);
    }
    // Read the body now, because unread responses would occupy all of the browser's connections to the node.
    await response.clone().arrayBuffer();
    return [url, response] as const;
  };
  const [html, ...parts] = await Promise.all([download(home), ...PAGE.parts.map(urlOf).map(download)]);
  if (!(await isOwnVersion(html[1]))) {
    throw new Error("the node serves another version of the page");
  }
  const cache = await caches.open(CACHE);
  // Store the HTML last, so that it is never there without its parts.
  for (const [url, response] of [...parts, html]) {
    await cache.put(url, response);
  }
  await self.skipWaiting();
}

async function removeOldVersions(): Promise<void> {
  // The names are in the order of their creation.
  const others = (await caches.keys()).filter((name) => name.startsWith(PREFIX) && name !== CACHE);
  await Promise.all(others.slice(0, -EARLIER_VERSIONS_MAX).map((name) => caches.delete(name)));
}

async function isOwnVersion(html: Response): Promise<boolean> {
  const text = await html.clone().text();
  return PAGE.entries.every((name) => text.includes(name));
}

/** Returns the node's HTML, or the copy if the node is dead, hangs, or is behind a proxy that reports an error. */
async function page(event: FetchEvent): Promise<Response> {
  const answer = fetch(event.request);
  const copy = await stored(home, CACHE);
  if (!copy) {
    return answer;
  }
  const usable = answer.then(async (response) => {
    // The copy is renewed, because the HTML and its policy list the cluster's nodes.
    if (response.ok && (await isOwnVersion(response))) {
      await renew(response.clone());
    }
    // Redirects and refusals pass, because a proxy may ask for its own sign-in.
    return response.status < 500 ? response : copy;
  });
  // A slow node's HTML is stored after the copy has been used.
  event.waitUntil(usable.catch(() => undefined));
  const late = new Promise<Response>((resolve) => setTimeout(resolve, ANSWER_MS_MAX, copy));
  return Promise.race([usable.catch(() => copy), late]);
}

async function renew(html: Response): Promise<void> {
  try {
    await (await caches.open(CACHE)).put(home, html);
  } catch {
    // The storage is full. The previous copy stays.
  }
}

async function part(request: Request): Promise<Response> {
  return (await stored(request.url, isHashed(request.url) ? undefined : CACHE)) ?? fetchPart(request);
}

/** During an upgrade, a proxy can pass a request to a node of another release, which does not have the file. */
async function fetchPart(request: Request): Promise<Response> {
  for (let attempts = 1; ; attempts += 1) {
    const response = await fetch(request);
    if (response.status !== 404 || attempts === ATTEMPTS_MAX) {
      return response;
    }
  }
}

/** Looks in one cache, or in all. A broken storage counts as empty, so that the page still loads from the node. */
function stored(url: string, cacheName: string | undefined): Promise<Response | undefined> {
  return caches.match(url, { cacheName, ignoreVary: true }).catch(() => undefined);
}

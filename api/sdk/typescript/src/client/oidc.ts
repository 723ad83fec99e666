// Sign-in with OpenID Connect, in a browser. The page leaves for the issuer, and comes back with a ticket.

import { toBase64Url } from "../util/base64.js";
import { randomId } from "../util/random.js";
import type { components } from "../schema.js";

export type SignInIssuer = components["schemas"]["SignInIssuer"];
export type Ticket = components["schemas"]["TicketSession"];

const STORAGE_KEY = "quorate.sign-in";
const TICKET_PREFIX = "#quorate_ticket=";

/** What a tab remembers while the browser is at the issuer. */
interface Pending {
  verifier?: string;
  hash: string;
}

/**
 * Sends the browser to an issuer of `signInMethods()`. It returns to `returnTo`, which must be at this page's origin. Call
 * `takeTicket()` there.
 *
 * Set `forMatrixApp` if the user will approve a Matrix app next. The nodes then ask the issuer for a refresh token, with
 * which they keep that app signed in.
 */
export async function leaveForIssuer(
  issuer: SignInIssuer,
  returnTo = location.href,
  { forMatrixApp = false }: { forMatrixApp?: boolean } = {},
): Promise<void> {
  const [url, back] = [new URL(issuer.url), new URL(returnTo, location.href)];
  const pending: Pending = { hash: back.hash };
  back.hash = forMatrixApp ? "matrix_app" : "";
  // The nodes take a plus sign in a query literally.
  url.search = `return_to=${encodeURIComponent(back.href)}`;
  // Browsers compute hashes only on https and localhost.
  if (isSecureContext) {
    pending.verifier = randomId() + randomId();
    const hash = await crypto.subtle.digest("SHA-256", new TextEncoder().encode(pending.verifier));
    url.search += `&challenge=${toBase64Url(hash)}`;
  }
  sessionStorage.setItem(STORAGE_KEY, JSON.stringify(pending));
  location.assign(url);
}

/**
 * Removes the ticket from the page's address, and returns it for `signIn()`. It returns `undefined` if this tab has not
 * begun a sign-in, so that a link cannot sign the user in as somebody else.
 */
export function takeTicket(): Ticket | undefined {
  if (!location.hash.startsWith(TICKET_PREFIX)) {
    return undefined;
  }
  const ticket = location.hash.slice(TICKET_PREFIX.length);
  const pending = JSON.parse(sessionStorage.getItem(STORAGE_KEY) ?? "null") as Pending | null;
  sessionStorage.removeItem(STORAGE_KEY);
  location.replace(`${location.href.slice(0, -location.hash.length)}#${pending?.hash.slice(1) ?? ""}`);
  return pending ? { ticket, verifier: pending.verifier } : undefined;
}

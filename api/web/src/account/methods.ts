import { QuorateError, type SignInMethods, type Ticket, takeTicket } from "@quorate/client";
import { useEffect, useState } from "preact/hooks";
import { chat, errorText } from "../chat.js";
import { t } from "../texts.js";
import { noteReturn } from "./issuers.js";

/** The label of a session that this page begins. */
export const device = navigator.userAgent.replace(/^Mozilla\/5\.0 /, "").slice(0, 128);

/** The view to which an admin's test of a login returns. Its ticket must not sign anybody in. */
export const LOGIN_TEST_HASH = "#/admin/login?test";
let testTicket: Ticket | undefined;

export function takeTestTicket(): Ticket | undefined {
  const ticket = testTicket;
  testTicket = undefined;
  return ticket;
}

let invitation: string | undefined;

/** Returns, once, whether this tab has just come back from a login that it began at this invitation. */
export function cameBackTo(token: string): boolean {
  const cameBack = invitation === token;
  invitation = undefined;
  return cameBack;
}

/** Finishes a sign-in if the browser has just come back from an issuer, and otherwise resumes the stored session. */
export async function signInOrResume(): Promise<unknown> {
  const ticket = takeTicket();
  if (location.hash === LOGIN_TEST_HASH) {
    testTicket = ticket;
    // A later sign-in must not return to this address.
    location.replace("#/admin/login");
    return chat.resume();
  }
  if (!ticket) {
    return chat.resume();
  }
  invitation = /^#invite=(\w+)/.exec(location.hash)?.[1];
  return chat.signIn({ ...ticket, device, invite: invitation }).then(noteReturn, (error: unknown) => {
    invitation = undefined;
    throw error;
  });
}

/** Returns the cluster's ways to sign in, or `undefined` until a node has answered. `onRefusal` gets a lasting error. */
export function useMethods(onRefusal?: (error: unknown) => void): SignInMethods | undefined {
  const [methods, setMethods] = useState<SignInMethods>();
  useEffect(() => {
    let isWanted = true;
    // Each call has already tried all nodes for half a minute.
    const load = () => {
      chat.quorate.signInMethods().then(setMethods, (error: unknown) => {
        if (!(error instanceof QuorateError && error.retryable)) {
          onRefusal?.(error);
        } else if (isWanted) {
          load();
        }
      });
    };
    load();
    return () => {
      isWanted = false;
    };
  }, []);
  return methods;
}

/** Returns whether the browser lets this page use the cluster's passkeys. */
export function canUsePasskeys(methods: SignInMethods | undefined): boolean {
  const domain = methods?.passkey_domain;
  return domain !== undefined && "PublicKeyCredential" in window && `.${location.hostname}`.endsWith(`.${domain}`);
}

/** Returns whether a proxy serves the page under a path, and something other than a node has refused `/v1`. */
export function isUnderPath(error: unknown): boolean {
  return location.pathname !== "/" && error instanceof QuorateError && !error.retryable && error.requestId === "";
}

/** Returns the text to show for a failed sign-in or change. `wrong` is the text for a wrong password or code. */
export function failureText(error: unknown, wrong?: string): string {
  if (isUnderPath(error)) {
    return t.underPath;
  }
  if (error instanceof DOMException && error.name === "NotAllowedError") {
    return t.passkeyFailed;
  }
  if (error instanceof DOMException && error.name === "InvalidStateError") {
    return t.passkeyKnown;
  }
  if (error instanceof QuorateError && error.outcome === "unknown") {
    return t.answerLost;
  }
  if (error instanceof QuorateError && error.cause === undefined && !error.retryable) {
    return ([401, 403].includes(error.status) ? wrong : undefined) ?? t.failed(error.detail);
  }
  return errorText(error);
}

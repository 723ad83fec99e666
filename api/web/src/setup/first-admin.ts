// `quorate init` creates an admin without a password, and prints a link with that user's password reset token. This
// file sets the password and the policy, renames the account and signs in. After a failure, the next attempt continues
// from there.

import { Quorate, QuorateError } from "@quorate/client";
import { Observable } from "@quorate/react/internal";
import { device } from "../account/methods.js";
import { userNameOf } from "../account/user-name.js";
import { chat, nodes } from "../chat.js";
import { hrefOf, replace } from "../routing/route.js";
import { type Audience, applyAudience } from "./audience.js";
import { parseLink } from "./link.js";

export interface Fields {
  user: string;
  displayName: string;
  email: string;
  password: string;
}

/** What is known of the link's token. It is `maybe-used` after a lost answer, and `used` once it set our password. */
type TokenState = "incomplete" | "unused" | "maybe-used" | "used" | "refused";

export class FirstAdmin {
  /** The name that `quorate init` gave the account. It still finds the account after a rename. */
  readonly user: string;
  readonly fields: Fields = { user: "", displayName: "", email: "", password: "" };
  readonly isBusy = new Observable(false);
  audience: Audience = "company";
  /** Whether the admin has only a user's rights until they add a second factor. It is known once the chat has opened. */
  needsFactor = false;
  tokenState: TokenState;
  error: unknown;
  readonly #token: string;

  /** `link` is `USER:TOKEN`, and may be percent-encoded. */
  constructor(readonly link: string) {
    const { user, token } = parseLink(link);
    this.user = user;
    this.#token = token;
    this.tokenState = token === "" ? "incomplete" : "unused";
  }

  /** Returns whether the chat has opened. */
  async submit(): Promise<boolean> {
    this.error = undefined;
    this.isBusy.value = true;
    try {
      // Another tab may have signed in since the form opened. The view then asks what to do with that session.
      if (await chat.resume()) {
        return false;
      }
      await this.#create({ ...this.fields });
      replace({ page: "home" });
      return true;
    } catch (error) {
      this.error = error;
      return false;
    } finally {
      this.isBusy.value = false;
    }
  }

  async #create({ user, displayName, email, password }: Fields): Promise<void> {
    // A separate client does the rename, so that the chat and its stored session start with the final name.
    const client = new Quorate({ nodes, followCluster: false, random: () => 0 });
    if (this.tokenState !== "used") {
      await this.#setPassword(client, password);
    }
    try {
      await client.signIn({ user: this.user, password, device });
    } catch (error) {
      if (isUnauthenticated(error)) {
        this.#settle(error.cause === "second_factor" ? "used" : "refused");
      }
      throw error;
    }
    this.#settle("used");
    try {
      const body = {
        user: userNameOf(user),
        display_name: displayName.trim() || null,
        email: email.trim() || undefined,
      };
      await client.patch("/v1/users/{user}", { path: { user: this.user }, body });
      // Where admins already need a second factor, this session may not change the policy.
      const { required } = await client.security.factors();
      if (!required) {
        await applyAudience(client, this.audience);
      }
      this.needsFactor = required;
    } finally {
      // If this fails, the session expires by itself, and nobody has its token.
      client.signOut().catch(() => undefined);
    }
    await chat.signIn({ user: userNameOf(user), password, device });
    if (this.needsFactor || this.audience !== "friends") {
      // This spares the admin typing the password again. If it fails, the next step asks for the password.
      await chat.quorate.security.confirm({ password }).catch(() => undefined);
    }
  }

  async #setPassword(client: Quorate, password: string): Promise<void> {
    try {
      const body = { token: this.#token, password };
      await client.put("/v1/users/{user}/password", { path: { user: this.user }, body, withoutKey: true });
      this.#settle("used");
    } catch (error) {
      if (error instanceof QuorateError && error.code === "invalid") {
        // Nodes check the token before the policy for passwords, so the token is still valid.
        this.tokenState = "unused";
      } else if (error instanceof QuorateError && error.outcome === "unknown") {
        this.tokenState = "maybe-used";
      }
      if (isUnauthenticated(error)) {
        if (this.tokenState === "maybe-used") {
          // The sign-in shows whether our own earlier request used the token.
          return;
        }
        this.#settle("refused");
      }
      throw error;
    }
  }

  /** Also removes the token from the address bar and the tab's history. The route stays, so the view stays open. */
  #settle(state: "used" | "refused"): void {
    this.tokenState = state;
    if (location.hash.includes(this.#token)) {
      history.replaceState(null, "", hrefOf({ page: "home" }));
    }
  }
}

export function isUnauthenticated(error: unknown): error is QuorateError {
  return error instanceof QuorateError && error.code === "unauthenticated";
}

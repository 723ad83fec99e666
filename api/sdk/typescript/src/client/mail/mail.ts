import type { ResponseOf } from "../calls.js";
import type { Quorate } from "../quorate.js";

export type OwnEmail = ResponseOf<"get", "/v1/me/email">;

/** The user's e-mail address, forgotten passwords and digests. */
export class MailApi {
  readonly #quorate: Quorate;

  /** @internal */
  constructor(quorate: Quorate) {
    this.#quorate = quorate;
  }

  /** Returns whether the cluster sends e-mail. Needs no sign-in. */
  async isEnabled(): Promise<boolean> {
    return (await this.#quorate.get("/v1/mail")).enabled;
  }

  address(): Promise<OwnEmail> {
    return this.#quorate.get("/v1/me/email");
  }

  /** Mails a token for `confirm`. The present address stays until then. */
  async change(email: string): Promise<void> {
    await this.#quorate.put("/v1/me/email", { body: { email } });
  }

  async confirm(token: string): Promise<void> {
    await this.#quorate.post("/v1/me/email/confirm", { body: { token } });
  }

  async wantDigests(wanted: boolean): Promise<void> {
    await (wanted ? this.#quorate.put("/v1/me/email/digests") : this.#quorate.delete("/v1/me/email/digests"));
  }

  /** Mails a link that sets a password, if an account has confirmed the address. Needs no sign-in. */
  async requestReset(email: string): Promise<void> {
    await this.#quorate.post("/v1/mail/password-resets", { body: { email } });
  }
}

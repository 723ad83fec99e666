import type { BodyOf, CallOptions, ResponseOf } from "./client/calls.js";
import type { Quorate } from "./client/quorate.js";

export type NewInviteLink = BodyOf<"post", "/v1/invite-links">;
export type InviteLinkList = ResponseOf<"get", "/v1/invite-links">;
export type InvitePreview = ResponseOf<"post", "/v1/invite-links/preview">;
export type RecipientList = ResponseOf<"post", "/v1/invite-links/recipients">;
export type InvitePolicy = ResponseOf<"get", "/v1/policy/invites">;

/** The links with which people make an account and join rooms. */
export class InviteLinks {
  readonly #quorate: Quorate;

  constructor(quorate: Quorate) {
    this.#quorate = quorate;
  }

  /** The token is not shown again. The chat page takes it as `/#invite=TOKEN`. */
  create(body: NewInviteLink = {}, options: CallOptions = {}): Promise<ResponseOf<"post", "/v1/invite-links">> {
    return this.#quorate.post("/v1/invite-links", { ...options, body });
  }

  /** Sends a link that works once. */
  async mail(body: BodyOf<"post", "/v1/invite-links/mail">, options: CallOptions = {}): Promise<void> {
    await this.#quorate.post("/v1/invite-links/mail", { ...options, body });
  }

  /** Finds the addresses in a typed list, a CSV, vCards or a saved mail. It sends nothing. */
  recipients(body: BodyOf<"post", "/v1/invite-links/recipients">, options: CallOptions = {}): Promise<RecipientList> {
    return this.#quorate.post("/v1/invite-links/recipients", { ...options, body, withoutKey: true });
  }

  /** Returns the roles that the caller may give, and the caller's open links. Admins get everybody's. */
  list(options: CallOptions = {}): Promise<InviteLinkList> {
    return this.#quorate.get("/v1/invite-links", options);
  }

  async revoke(id: number, options: CallOptions = {}): Promise<void> {
    await this.#quorate.delete("/v1/invite-links/{id}", { ...options, path: { id } });
  }

  /** Returns up to 4000 imported people who cannot sign in yet and have no open invitation. Admins only. */
  async waiting(options: CallOptions = {}): Promise<ResponseOf<"get", "/v1/invite-links/waiting">["users"]> {
    return (await this.#quorate.get("/v1/invite-links/waiting", options)).users;
  }

  /** Needs no sign-in, and does not use the link. Rejects with `not_found` if the link does not work. */
  preview(token: string, options: CallOptions = {}): Promise<InvitePreview> {
    return this.#quorate.post("/v1/invite-links/preview", { ...options, body: { token }, withoutKey: true });
  }

  /** Makes the account. Sign in afterwards. Try that also after an error whose `outcome` is unknown. */
  async signUp(body: BodyOf<"post", "/v1/invite-links/sign-up">, options: CallOptions = {}): Promise<void> {
    await this.#quorate.post("/v1/invite-links/sign-up", { ...options, body, withoutKey: true });
  }

  /** Adds the caller to the link's rooms. */
  async accept(token: string, options: CallOptions = {}): Promise<void> {
    await this.#quorate.post("/v1/invite-links/accept", { ...options, body: { token } });
  }

  /** Returns who besides admins may invite, and the default rooms. Admins only. */
  policy(options: CallOptions = {}): Promise<InvitePolicy> {
    return this.#quorate.get("/v1/policy/invites", options);
  }

  async setPolicy(body: InvitePolicy, options: CallOptions = {}): Promise<void> {
    await this.#quorate.put("/v1/policy/invites", { ...options, body });
  }
}

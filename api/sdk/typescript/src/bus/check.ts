import type { BodyOf, CallOptions, ResponseOf } from "../client/calls.js";
import type { Quorate } from "../client/quorate.js";
import { type AnyHeaders, type VerifyOptions, verifySigned } from "./webhook.js";

export type CheckInfo = ResponseOf<"get", "/v1/checks">["checks"][number];
export type CheckSettings = BodyOf<"put", "/v1/checks/{check}">;

/** The payload that a node posts to a check. */
export interface CheckRequest {
  /** The `webhook-id` header. A request that is repeated with its `Idempotency-Key` has the same id. */
  readonly id: string;
  readonly check: string;
  readonly event: "message" | "edit";
  readonly room: string;
  readonly sender: string;
  readonly sender_id: number;
  readonly guest: boolean;
  /** One message, or the messages of a batch. */
  readonly messages: readonly CheckedMessage[];
}

export interface CheckedMessage {
  readonly text: string;
  /** The message that an edit changes. */
  readonly seq?: number;
  readonly kind?: string;
  readonly attributes?: unknown;
  /** The ids of the attached files. */
  readonly files?: readonly string[];
}

/** The JSON with which a check answers. The sender sees `reason`. `texts` has one text for each message. */
export type CheckAnswer =
  { action: "allow" } | { action: "refuse"; reason?: string } | { action: "replace"; texts: readonly string[] };

/** A service that nodes ask before they store a user's message or edit. Only admins may manage checks. */
export class Check {
  readonly #quorate: Quorate;
  readonly #path: { check: string };

  /** @internal */
  constructor(quorate: Quorate, check: string) {
    this.#quorate = quorate;
    this.#path = { check };
  }

  /** Creates the check, or replaces its settings. Only this response contains the `secret`. */
  async set(settings: CheckSettings, options: CallOptions = {}): Promise<CheckInfo & { secret: string }> {
    const check = await this.#quorate.put("/v1/checks/{check}", { ...options, path: this.#path, body: settings });
    return check as CheckInfo & { secret: string };
  }

  async delete(options: CallOptions = {}): Promise<void> {
    await this.#quorate.delete("/v1/checks/{check}", { ...options, path: this.#path });
  }
}

/** Like `verifyWebhook`, for a request to a check. */
export async function verifyCheck(
  secret: string,
  headers: AnyHeaders,
  body: string | Uint8Array | ArrayBuffer,
  options: VerifyOptions = {},
): Promise<CheckRequest> {
  return (await verifySigned(secret, headers, body, options)) as CheckRequest;
}

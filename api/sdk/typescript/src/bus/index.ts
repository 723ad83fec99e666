// The exports of the bus. The rest of the client does not depend on this folder, so bundlers can leave it out.

export { type BreakerOptions, CircuitBreaker, CircuitOpenError } from "./breaker.js";
export { Bus } from "./bus.js";
export type { Change, ChangeData, ChangesOptions } from "./changes.js";
export {
  type Check,
  type CheckAnswer,
  type CheckInfo,
  type CheckRequest,
  type CheckSettings,
  type CheckedMessage,
  verifyCheck,
} from "./check.js";
export type { ConsumeOptions, Delivery, Handler, Lost } from "./consumer.js";
export { Deadline } from "./deadline.js";
export type { CampaignOptions, Election } from "./elections.js";
export type { DeadLetter, Group, GroupInfo, GroupSettings } from "./group.js";
export type { Guard } from "./guard.js";
export type { Hook, HookDelivery, HookInfo, HookSettings } from "./hook.js";
export type { LockInfo, LockOptions } from "./locks.js";
export { pressOf } from "./presses.js";
export type { Records, StoredRecord, WriteOptions } from "./records.js";
export type { Instance, InstanceState, RegisterOptions, Registration } from "./services.js";
export { type Condition, type Operation, type Transaction, type TransactionResult, operation } from "./txn.js";
export { type VerifyOptions, type Webhook, WebhookError, verifyNotification, verifyWebhook } from "./webhook.js";

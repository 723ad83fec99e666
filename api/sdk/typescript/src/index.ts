export type {
  AccessApi,
  AccessEntry,
  Assistant,
  AssistantList,
  Dependent,
  Removal,
  RoomAccess,
} from "./client/access/access.js";
export type {
  Admin,
  AppList,
  BackupSchedule,
  Backups,
  Deletion,
  EraseOptions,
  Erasure,
  ErasureRequest,
  Policy,
  PolicyAdvice,
  PolicyChange,
  Suspension,
  SuspensionTerms,
  UndeleteOptions,
  Undo,
} from "./client/admin.js";
export { type UserStatus, topicOf, userStatusOf } from "./attributes.js";
export { type Bookmark, Bookmarks } from "./bookmarks.js";
export {
  type InviteLinkList,
  InviteLinks,
  type InvitePolicy,
  type InvitePreview,
  type NewInviteLink,
  type RecipientList,
} from "./invite-links.js";
export type { CallOptions } from "./client/calls.js";
export { Chat, type ChatOptions, type ChatStatus } from "./chat/chat.js";
export type { Attention, RoomAttention } from "./chat/rooms/attention.js";
export { type RoomFilter, newestFirst } from "./chat/rooms/filter.js";
export type { Section, Sections } from "./chat/rooms/sections.js";
export { type ErrorCode, QuorateError, type SessionFault } from "./error.js";
export type { FeedEvents } from "./events.js";
export type { ExportOptions } from "./client/export.js";
export type { FileInfo, Files, LinkOptions, PictureSize, TransferOptions, UploadOptions } from "./client/files.js";
export type { Draft, MessageChange, PendingMessage, RoomMessage, StoredMessage } from "./chat/message.js";
export type {
  Device,
  DeviceOptions,
  MessageConcern,
  NotificationPreferences,
  NotificationPreferencesPatch,
  NotificationRules,
  Notifications,
  Phone,
  PushMessage,
  WebPush,
} from "./client/notifications.js";
export type { MailApi, OwnEmail } from "./client/mail/mail.js";
export type { CustomEmoji, CustomEmojiPage, EmojiQuery, Team, TeamApi, TeamPatch } from "./client/team/team.js";
export type { MentionApi, MentionLookup, MentionPage, MentionQuery, UserGroup } from "./client/mentions/mentions.js";
export { type SignInIssuer, type Ticket, leaveForIssuer, takeTicket } from "./client/oidc.js";
export { Quorate, type QuorateOptions } from "./client/quorate.js";
export type { TokenStorage } from "./client/stored-session.js";
export type { Posting, Room, RoomReport } from "./chat/room.js";
export type { LinkPreview, Reactor } from "./chat/room-requests.js";
export type { Unread } from "./chat/rooms.js";
export type { OutboxStorage } from "./chat/saved.js";
export type { components, paths } from "./schema.js";
export type { SearchOptions, SearchPage, SearchResult } from "./client/search.js";
export type {
  Confirmation,
  Factors,
  OwnErasure,
  PasskeyCredentials,
  Security,
  SignInMethods,
  TotpSetup,
} from "./client/security.js";
export type { Thread } from "./chat/thread.js";
export type { ThreadList } from "./chat/thread-list.js";
export type { StreamOptions, Tokens } from "./client/writer.js";
export type * from "./types.js";
export * from "./bus/index.js";
export * from "./call/index.js";
export { mentionsUser } from "./chat/message.js";

import * as calls from "../calls/texts.js";
import * as people from "../people/texts.js";
import * as attention from "../attention/texts.js";
import type { ToolTexts } from "../composer/tools/texts.js";
import * as rooms from "../rooms/texts.js";
import * as writing from "./writing.js";

const released = {
  ...calls.en,

  signedOut: "You are signed out.",
  notConnected: "The chat is not connected.",

  rooms: "Rooms",
  moreRooms: (count: number) => `Show ${count} more`,
  unread: (count: number) => (count === 1 ? "1 unread message" : `${count} unread messages`),
  mentions: (count: number) => (count === 1 ? "1 mention of you" : `${count} mentions of you`),
  unreadReplies: (count: number) => (count === 1 ? "1 unread reply" : `${count} unread replies`),
  muted: "Muted",
  you: "You",

  cancel: "Cancel",

  conversation: "Conversation",
  back: "Back",
  close: "Close",
  today: "Today",
  yesterday: "Yesterday",
  newMessages: "New",
  toNewest: "To the newest message",
  loading: "Loading …",
  loadFailed: "The messages could not be loaded.",
  retry: "Try again",
  beginning: "There are no earlier messages to show.",
  messageTo: (room: string) => `Message to ${room}`,
  messageToPerson: (name: string) => `Message to ${name}`,
  replyHere: "Reply in the thread",
  send: "Send",
  sending: "Sending",
  notSent: "Not sent.",
  waitingForServer: "Waiting for a server. It is sent when one answers.",
  discard: "Discard",
  edited: "edited",
  edit: "Edit",
  save: "Save",
  editMessage: "Edit the message",
  remove: "Delete",
  removed: "This message was deleted.",
  encrypted: "This message is encrypted. A Matrix app can show it.",
  removeQuestion: "Delete this message for everybody?",
  react: "Add a reaction",
  reaction: (key: string, count: number) => `${key}, ${count}`,
  reply: "Reply in a thread",
  replies: (count: number) => (count === 1 ? "1 reply" : `${count} replies`),
  answerTo: (name: string) => `In reply to ${name}`,
  thread: "Thread",
  threads: "Threads",
  follow: "Follow",
  unfollow: "Unfollow",
  noThreads: "No threads yet. Answer a message in a thread to begin one.",
  followed: "You follow this thread.",
  unfollowed: "You do not follow this thread.",
  markAllRead: "Mark all as read",
  olderThreads: "Use the search to find older threads.",
  rootExpired: "The first message is not available.",
  onlyReplies: "Only replies in threads are left.",
  noReplies: "No replies yet.",
  typing: (names: readonly string[]) =>
    names.length === 1
      ? `${names[0]} is typing …`
      : names.length === 2
        ? `${names[0]} and ${names[1]} are typing …`
        : "Several people are typing …",
  readBy: (names: string) => `Read by ${names}`,
  everyoneHere: "everybody in this room",
  actions: "Actions for the message",

  peopleHere: "People",
  online: "online",
  away: "away",
  offline: "offline",

  unreachable: "No server answers at the moment. Messages that you write are sent when one does.",
  reachable: "Connected again.",
  quotaUsed: "You have reached your limit for that. Try again later.",
  tooManyGuesses: (when: string) => `Too many wrong codes. Try again ${when}, or use a recovery code.`,
  slowMode: (inTime: string) => `This room is in slow mode. You can send again ${inTime}.`,
  readOnly: "Only owners and moderators can write in this room.",
  checkRefused: (reason: string) => `The message was refused. ${reason}`,
  checkFailed: "The message could not be checked. Try again later.",
  suspended: (reason: string, inTime: string | undefined) =>
    `Your account is suspended. ${inTime === undefined ? "" : `The suspension ends ${inTime}. `}Reason: ${reason}`,
  errors: {
    unreachable: "No server answers.",
    rate_limited: "That was too fast. Wait a moment.",
    overloaded: "The servers are busy. Wait a moment.",
    disk_full: "The servers have no room for more.",
    forbidden: "You may not do that.",
    not_a_member: "You are not in this room.",
    banned: "You were banned from this room.",
    not_found: "That does not exist (any more).",
    already_exists: "That exists already.",
    too_large: "That is too long.",
    unauthenticated: "Your session has ended.",
  } as Readonly<Record<string, string>>,
  failed: (detail: string) => `That did not work: ${detail}`,

  moreResults: "Show more",
  messageGone: "This message is not available.",

  attach: "Attach files",
  attached: "Attached files",
  dropHere: "Drop files to attach them",
  detach: (name: string) => `Remove ${name}`,
  uploading: (name: string) => `Uploading ${name}`,
  sentAfterUpload: "The message is sent when the files are uploaded.",
  uploadsFailed: "Try the failed files again, or remove them.",
  tooManyFiles: (max: number) => `A message can have up to ${max} files.`,
  fileTooLarge: "This file is larger than the server permits.",
  fileQuota: "You have no room for more files.",
  fileUnreadable: "This is a folder, or a file that cannot be read.",
  file: "File",
  download: (name: string) => `Download ${name}`,
  notShown: "This file cannot be shown here.",
  fileRemoved: "This file was deleted.",
  removeFile: "Delete a file",
  removeFileQuestion: "Delete a file for everybody?",
  removeNamedFile: (name: string) => `Delete ${name}`,
  voice: "Voice message",
  record: "Record a voice message",
  recording: "Recording",
  stopRecording: "Stop recording",
  discardRecording: "Discard the recording",
  noMicrophone: "There is no microphone, or this page may not use it.",

  chat: "Chat",
  noRooms: "You are in no room yet.",
  bot: "Bot",
  writing: "Still being written",
  stop: "Stop",
  interrupted: "This message was interrupted.",
  showAll: "Show all",
  showLess: "Show less",
  copy: "Copy the code",
  copied: "Copied.",
  copyByHand: "Select the text and copy it",
  empty: "This message is empty.",
  tooLong: (excess: number) =>
    `This is too long for one message. Remove about ${excess === 1 ? "1 character" : `${excess} characters`}, or attach it as a file.`,
  slowModeHint: (wait: string) => `Slow mode: wait ${wait} between messages.`,

  more: "More",
  quote: "Quote",
  dropQuote: "Remove the quote",
  copyLink: "Copy the link",
  showMessage: "Show in the conversation",
  pin: "Pin",
  unpin: "Unpin",
  pinned: "Pinned",
  pins: "Pinned messages",
  pinnedBy: (name: string) => `Pinned by ${name}`,
  noPins: "No message is pinned.",

  insertEmoji: "Insert an emoji",
  findEmoji: "Find an emoji",
  noEmoji: "No emoji was found.",
  skinTone: "Skin tone",
  emojiGroups: ["Smileys", "People", "Nature", "Food", "Travel", "Activities", "Objects", "Symbols", "Flags"],

  report: "Report",
  reportQuestion: "Report this message?",
  reportReason: "What is wrong with it?",
  reportGoesToAdmins: "The administrators get a copy of the message, your reason and your name.",
  reportGoesToModerators:
    "The room's moderators and the administrators get a copy of the message and your reason. Only administrators see your name.",
  reported: "The message was reported.",
  blockPerson: (name: string) => `Block ${name}`,
  unblockPerson: (name: string) => `Unblock ${name}`,
  unblock: "Unblock",
  blocked: (name: string) =>
    `${name} is blocked, and can no longer write to you directly, ring, invite or mention you.`,
  unblocked: (name: string) => `${name} is no longer blocked.`,
  nobodyBlocked: "You have blocked nobody.",
  ban: "Ban",
  banPerson: (name: string) => `Ban ${name}`,
  banQuestion: (name: string) => `Ban ${name} from this room?`,
  banReason: "Reason (the banned person sees it)",
  banDuration: "Duration",
  untilLifted: "Until it is lifted",
  banAndRemove: "Also delete all their messages here, for good",
  banned: (name: string) => `${name} is banned.`,
  bannedFor: (reason: string) => `You were banned from this room. Reason: ${reason}`,
  removeAll: (name: string) => `Delete all messages of ${name}`,
  removeAllQuestion: (name: string) => `Delete all messages and reactions of ${name} in this room, for good?`,
  removingAll: (name: string) => `The messages of ${name} are being deleted.`,
};

/** New texts go here. They are optional for apps, so that a complete translation of an earlier release still compiles. */
const added = {
  onlyIgnored: "Ignored",
  blockIgnored: "Block",
  viaAssistant: "via assistant",
  ...people.en,
  ...attention.en,
  ...rooms.en,
  ...writing.en,

  notLoadedYet: "Not loaded yet",
  partFailed: "This part of the page could not be loaded.",
  reloadHelps: "If the server is running, reload the page.",
};

export const en = { ...released, ...added };

/** The texts of the rich composer load with it, unless an app replaces them. */
export type Texts = typeof en & Partial<ToolTexts>;

type Released = typeof released;

/** The texts as apps see them. */
export interface AppTexts extends Released, Partial<typeof added>, Partial<ToolTexts> {}

// The texts for mentions, reactions, saved messages and shared screens.

export const en = {
  spoiler: "Spoiler",
  unknownMention: (name: string) => `@${name} notified nobody. Type @ and choose a member from the list.`,
  absentMention: (name: string) => `${name} is not in this room, and was not notified.`,
  inviteMentioned: (name: string) => `Invite ${name}`,
  mentionedInvited: (name: string) => `${name} is invited. Mention them again when they have joined.`,
  cannotInviteMentioned: (name: string) => `You cannot invite ${name} to this room.`,
  askToInvite: "An owner or a moderator can invite them.",
  moreNotNotified: (count: number) => `${count} more ${count === 1 ? "name" : "names"} notified nobody.`,
  mayNotMentionAll: "@room notified nobody. Only owners and moderators can use it.",
  noMentionOfAllInThread: "@room notifies nobody in a thread.",
  tooManyMentions: (max: number) => `Only the first ${max} people were notified.`,
  mentionInEdit: "The mention is added, but an edit sends no notification.",
  dismissNote: "Dismiss",
  inCodeBlock: "End the code block with ``` before you press Enter to send.",

  whoReacted: "Who reacted",
  otherReactors: (count: number) => (count === 1 ? "1 other person" : `${count} other people`),

  bookmarks: "Saved messages",
  addBookmark: "Save for later",
  removeBookmark: "Remove from saved",
  bookmarkAdded: "Added to your saved messages.",
  noBookmarks: "Nothing is saved yet. Choose “Save for later” in the menu of a message.",
  bookmarksFull: "You cannot save more messages. Remove some first.",

  shareScreen: "Share your screen",
  stopSharingScreen: "Stop sharing your screen",
  sharedScreen: "Screen",
  screenNotShared: "The screen is not shared. The browser and the system must both allow it.",
};

export const zh: typeof en = {
  spoiler: "剧透",
  unknownMention: (name) => `@${name} 没有通知任何人。请输入 @ 并从列表中选择成员。`,
  absentMention: (name) => `${name} 不在这个聊天室，没有收到通知。`,
  inviteMentioned: (name) => `邀请 ${name}`,
  mentionedInvited: (name) => `已邀请 ${name}。请在对方加入后再提到对方。`,
  cannotInviteMentioned: (name) => `你无法邀请 ${name} 加入这个聊天室。`,
  askToInvite: "群主或管理员可以邀请对方。",
  moreNotNotified: (count) => `另有 ${count} 个名字没有通知任何人。`,
  mayNotMentionAll: "@room 没有通知任何人。只有群主和管理员可以使用。",
  noMentionOfAllInThread: "@room 在话题中不会通知任何人。",
  tooManyMentions: (max) => `只通知了前 ${max} 人。`,
  mentionInEdit: "已提到对方，但编辑消息不会发送通知。",
  dismissNote: "知道了",
  inCodeBlock: "请先用 ``` 结束代码块，再按 Enter 发送。",

  whoReacted: "查看谁回应了",
  otherReactors: (count) => `另外 ${count} 人`,

  bookmarks: "已保存的消息",
  addBookmark: "保存消息",
  removeBookmark: "取消保存",
  bookmarkAdded: "已加入你保存的消息。",
  noBookmarks: "还没有保存任何消息。请在消息菜单中选择“保存消息”。",
  bookmarksFull: "无法保存更多消息，请先移除一些。",

  shareScreen: "共享屏幕",
  stopSharingScreen: "停止共享屏幕",
  sharedScreen: "屏幕",
  screenNotShared: "屏幕未共享。需要浏览器和系统都允许。",
};

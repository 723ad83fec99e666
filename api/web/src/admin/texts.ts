// The texts of administration. They load with it, and include those of the page.

import type { Erasure } from "@quorate/client";
import { language, languages } from "../texts.js";
import * as policy from "./policy-texts.js";

const en = {
  sections: {
    people: "People",
    reports: "Reports",
    deleted: "Deleted",
    policy: "Policy",
    health: "Health",
    cluster: "Cluster",
  },
  changesSaved: "Saved.",
  refresh: "Refresh",

  findPeople: "Find people by name",
  searchForMore: "Use the search to find the others.",
  accounts: "Accounts",
  accountSince: (time: string) => `Created on ${time}`,
  ownAccount: "This is your own account. Another admin can change its role or erase it.",
  takeRoleFirst: "To suspend or erase an admin, change the role first.",
  changeRole: "Change the role",
  guestIsUser: "A guest can only have the role User.",
  roleOf: (user: string) => `Role of ${user}`,
  userRoles: policy.explained({
    user: ["User", "Uses their own rooms and public ones, as the policy permits."],
    service: ["Service", "For programs that you trust. Can read the changes of all rooms."],
    admin: ["Admin", "Can do everything, including taking your own role away."],
  }),
  marks: policy.explained({
    bot: ["Bot", "Is marked as a program, and can work through the messages of its rooms."],
    guest: ["Guest", "Has only the rights that the policy gives to guests."],
  }),

  suspend: "Suspend",
  suspendQuestion: (user: string) => `Suspend ${user}?`,
  suspendExplained: "They can do nothing until the suspension ends. Their messages and rooms stay.",
  reasonLabel: "Reason, which the person sees",
  isSuspended: (user: string) => `${user} is suspended.`,
  suspendedMark: "Suspended",
  suspensions: "Suspensions",
  until: (time: string) => `Until ${time}`,
  untilLifted: "Until it is lifted",
  lift: "Lift",
  liftOf: (user: string) => `Lift the suspension of ${user}`,
  isLifted: (user: string) => `${user} is no longer suspended.`,

  erase: "Erase",
  eraseQuestion: (user: string) => `Erase ${user}?`,
  eraseExplained: "This removes the account with all its messages, reactions and files. It cannot be undone.",
  typeName: (user: string) => `To confirm, type ${user}`,
  erasureBegun: (user: string) => `The erasure of ${user} has begun.`,
  erasures: "Erasures",
  erasing: (user: string) => `Erasing ${user} …`,
  erased: (id: number) => `Account ${id} is erased.`,
  erasedSoFar: ({ messages, reactions, files, rooms }: Erasure) =>
    `Messages: ${messages} · Reactions: ${reactions} · Files: ${files} · Rooms: ${rooms}`,

  noOpenReports: "There are no open reports.",
  reportsExplained: "Close a report when you have dealt with it. That also deletes its copy of the message.",
  closeForMore: "Close some reports to see the others.",
  reportedBy: (user: string) => `Reported by ${user}`,
  dismissedInRoom: "Dismissed by the room's moderators",
  asReported: (user: string) => `What @${user} wrote`,
  asItIsNow: "Edited since",
  removeMessage: "Delete the message",
  banFromRoomQuestion: (user: string, room: string) => `Ban ${user} from ${room}?`,
  closeReport: "Close the report",
  reportClosed: "The report is closed.",

  undoWithin: (time: string) => `Deleted rooms and accounts can be brought back for ${time}.`,
  undoIsOff: "Deleted rooms and accounts cannot be brought back.",
  undoExplained: "Erased accounts never come back. Erasing the disks, or a full disk, empties this list.",
  changeUndo: "Change the time",
  undoTime: "Time to undo a deletion",
  noUndo: "None",
  shorterUndo: "A shorter time also applies to earlier deletions. What is older is then gone for good.",
  nothingDeleted: "There is nothing to bring back.",
  deletedKinds: { room: "Room", user: "Account" },
  deletedOn: (time: string, by?: string) => `Deleted on ${time}${by === undefined ? "" : ` by ${by}`}`,
  backUntil: (time: string) => `Can be brought back until ${time}`,
  bringBack: "Bring back",
  takenSince: (name: string) => `The name ${name} is taken`,
  otherName: "Another name, without spaces or slashes",
  isBack: (name: string) => `${name} is back.`,

  checkAgain: "Check again",
  findings: (count: number) =>
    count === 0 ? "No problems were found." : count === 1 ? "1 problem was found." : `${count} problems were found.`,
  doctorExplained: "These are the checks of “quorate doctor”: nodes, clocks, disks, certificates and more.",
};

const zh: typeof en = {
  sections: { people: "用户", reports: "举报", deleted: "已删除", policy: "策略", health: "诊断", cluster: "集群" },
  changesSaved: "已保存。",
  refresh: "刷新",

  findPeople: "按名称查找用户",
  searchForMore: "请通过搜索查找其他人。",
  accounts: "账号",
  accountSince: (time) => `创建于 ${time}`,
  ownAccount: "这是你自己的账号。其他系统管理员可以更改它的角色或将其抹除。",
  takeRoleFirst: "要停用或抹除系统管理员，请先更改其角色。",
  changeRole: "更改角色",
  guestIsUser: "访客的角色只能是“用户”。",
  roleOf: (user) => `${user} 的角色`,
  userRoles: {
    user: ["用户", "在策略允许的范围内使用自己的聊天室和公开聊天室。"],
    service: ["服务", "用于你信任的程序，可以读取所有聊天室的变更。"],
    admin: ["系统管理员", "可以执行任何操作，包括撤销你的角色。"],
  },
  marks: {
    bot: ["机器人", "标记为程序，可以逐条处理所在聊天室的消息。"],
    guest: ["访客", "只拥有策略授予访客的权限。"],
  },

  suspend: "停用",
  suspendQuestion: (user) => `要停用 ${user} 吗？`,
  suspendExplained: "停用期间，对方无法进行任何操作，其消息和聊天室会保留。",
  reasonLabel: "原因（对方可见）",
  isSuspended: (user) => `已停用 ${user}。`,
  suspendedMark: "已停用",
  suspensions: "已停用的账号",
  until: (time) => `至 ${time}`,
  untilLifted: "直到解除",
  lift: "解除",
  liftOf: (user) => `解除对 ${user} 的停用`,
  isLifted: (user) => `已解除对 ${user} 的停用。`,

  erase: "抹除",
  eraseQuestion: (user) => `要抹除 ${user} 吗？`,
  eraseExplained: "这会删除该账号及其所有消息、表情回应和文件，且无法撤销。",
  typeName: (user) => `请输入 ${user} 以确认`,
  erasureBegun: (user) => `已开始抹除 ${user}。`,
  erasures: "抹除记录",
  erasing: (user) => `正在抹除 ${user}……`,
  erased: (id) => `账号 ${id} 已抹除。`,
  erasedSoFar: ({ messages, reactions, files, rooms }) =>
    `消息：${messages} · 表情回应：${reactions} · 文件：${files} · 聊天室：${rooms}`,

  noOpenReports: "没有待处理的举报。",
  reportsExplained: "处理完毕后请关闭举报，其中的消息副本会一并删除。",
  closeForMore: "关闭一些举报后可以看到其余的。",
  reportedBy: (user) => `举报人：${user}`,
  dismissedInRoom: "聊天室管理员已忽略",
  asReported: (user) => `@${user} 发送的内容`,
  asItIsNow: "之后被编辑为",
  removeMessage: "删除消息",
  banFromRoomQuestion: (user, room) => `要在 ${room} 中封禁 ${user} 吗？`,
  closeReport: "关闭举报",
  reportClosed: "举报已关闭。",

  undoWithin: (time) => `已删除的聊天室和账号可在${time}内恢复。`,
  undoIsOff: "已删除的聊天室和账号无法恢复。",
  undoExplained: "已抹除的账号无法恢复。抹除磁盘数据或磁盘已满时，此列表会被清空。",
  changeUndo: "更改期限",
  undoTime: "撤销删除的期限",
  noUndo: "不可撤销",
  shorterUndo: "缩短期限也适用于之前的删除，超过期限的内容将永久无法恢复。",
  nothingDeleted: "没有可恢复的内容。",
  deletedKinds: { room: "聊天室", user: "账号" },
  deletedOn: (time, by) => `删除于 ${time}${by === undefined ? "" : `，操作人：${by}`}`,
  backUntil: (time) => `可在 ${time} 前恢复`,
  bringBack: "恢复",
  takenSince: (name) => `名称 ${name} 已被使用`,
  otherName: "新名称（不含空格或斜杠）",
  isBack: (name) => `已恢复 ${name}。`,

  checkAgain: "重新检查",
  findings: (count) => (count === 0 ? "没有发现问题。" : `发现 ${count} 个问题。`),
  doctorExplained: "这些是“quorate doctor”的检查：节点、时钟、磁盘、证书等。结果以英文显示。",
};

const current = () => ({ ...languages[language.value], ...{ en, zh }[language.value] });

/** The texts in the current language. */
export let t = current();
export let policyTexts = policy[language.value];

language.subscribe(() => {
  t = current();
  policyTexts = policy[language.value];
});

// The page's texts in each of its languages. Those of the components are in api/sdk/react/src/texts.

import { Observable, en as componentsEn, zh as componentsZh } from "@quorate/react/internal";
import * as account from "./account/texts.js";
import * as push from "./push/texts.js";
import * as rooms from "./rooms/texts.js";
import * as search from "./search/texts.js";
import { localStore } from "./storage.js";

const en = {
  /** The language's own name for itself. */
  language: "English",
  ...componentsEn,
  ...account.en,
  ...rooms.en,
  ...search.en,
  ...push.en,

  trial: "Trial copy from a backup. Nothing here reaches the real chat.",

  // Sign in
  welcome: "Chat that stays up when a server goes down.",
  userName: "User name",
  nameOrAddress: "User name or e-mail",
  password: "Password",
  signIn: "Sign in",
  signUp: "Create account",
  noAccount: "New here?",
  hasAccount: "You have an account?",
  wrongPassword: "Wrong user name or password.",
  signUpClosed: "People cannot create accounts here. Ask an administrator for one.",
  nameTaken: "Somebody has this name already.",
  badName: "A user name has no spaces and no slashes.",
  connecting: "Connecting …",

  // Rooms
  findOrCreateRoom: "You are in no room yet. Look for one above, or create one.",
  newRoom: "New room",
  find: "Find rooms and people",
  yourRooms: "Your rooms",
  openRooms: "Rooms that you can join",
  people: "People",
  nothingFound: "Nothing found.",
  searching: "Searching …",
  join: "Join",
  joinRoom: (room: string) => `Join ${room}`,
  members: (count: number) => (count === 1 ? "1 member" : `${count} members`),
  invitations: "Invitations",
  invitedBy: (name: string) => `${name} invites you`,
  decline: "Decline",
  declineRoom: (room: string) => `Decline the invitation to ${room}`,
  notInRoom: (room: string) => `You are not in ${room}.`,
  noSuchRoom: (room: string) => `There is no room ${room} that you could see.`,
  chooseRoom: "Choose a room, or find a new one.",

  // Creating a room
  invitePeople: "Invite people",
  inviteSeveral: "Invite people (user names, separated by spaces)",
  create: "Create",

  // Settings and help
  settings: "Settings",
  displayName: "Name that others see",
  languageLabel: "Language",
  exportData: "Download my data",
  exporting: "Collecting your data …",
  signOut: "Sign out",
  help: "Keyboard shortcuts",
  shortcuts: [
    ["Ctrl K", "Find rooms and people"],
    ["Ctrl Shift F", "Search messages"],
    ["Alt ↑, Alt ↓", "Previous room, next room"],
    ["↑ ↓", "Move in lists: rooms, messages, emoji"],
    ["Shift Tab", "From the text field to the messages. Tab leads to what you can do with one"],
    ["Enter", "Send"],
    ["Shift Enter", "New line"],
    ["@", "Mention somebody"],
    [":", "Insert an emoji by its code, such as :tada:"],
    ["Ctrl B, Ctrl I", "**Bold**, *italic*"],
    ["Ctrl Shift X", "~~Strike through~~"],
    ["Ctrl E", "`Code`, or a code block between lines of ```"],
    ["Ctrl Shift L", "Link"],
    ["↑", "In an empty text field: edit your last message"],
    ["Esc", "Close what is open"],
    ["?", "This list"],
  ] as readonly (readonly [string, string])[],

  // The cluster
  cluster: "Cluster",
  tolerates: (count: number) =>
    count === 0
      ? "No node may fail now: the next failure stops the chat."
      : count === 1
        ? "1 node may fail, and the chat goes on."
        : `${count} nodes may fail, and the chat goes on.`,
  noLeader: "There is no leader. Nothing can be written.",
  node: "Node",
  states: {
    leader: "leads",
    follower: "follows",
    candidate: "seeks votes",
    unreachable: "does not answer",
    learner: "copies the data",
  } as Readonly<Record<string, string>>,
  lag: "Lag",
  entries: (count: string) => `${count} entries`,
  diskUsed: "Disk used",
  diskFree: "Disk free",
  sends: "Messages per second",
  fsync: "Disk write",
  streams: "Connected clients",
  memory: "Memory",
  lastMinutes: (minutes: number) => `Messages per second in the last ${minutes} minutes`,
  noMetrics: "Message rates, disk and memory are not shown, because this page cannot ask each node directly.",
  leaderChanges: "Leader changes",
  noLeaderChanges: "None since you opened this view.",
  newLeader: (node: number) => `Node ${node} leads.`,
  newLeaderAfter: (node: number, before: number) => `Node ${node} leads instead of node ${before}.`,
  causes: {
    failover: "The process of the old leader was gone.",
    transfer: "The old leader handed over.",
    timeout: "The old leader was silent.",
  } as Readonly<Record<string, string>>,
  slowest: (time: string) => `The slowest request of the seconds around it took up to ${time}.`,
  refused: (count: number) =>
    count === 0
      ? "No request was turned away."
      : count === 1
        ? "1 request was turned away, and asked again."
        : `${count} requests were turned away, and asked again.`,
  changes: "Changes of the nodes",
  clusterFailed: "The state of the cluster could not be read.",
};

export type Texts = typeof en;

const zh: Texts = {
  language: "中文",
  ...componentsZh,
  ...account.zh,
  ...rooms.zh,
  ...search.zh,
  ...push.zh,

  trial: "这是从备份恢复的试用副本，这里的操作不会影响正式聊天。",

  welcome: "服务器宕机，聊天不断。",
  userName: "用户名",
  nameOrAddress: "用户名或电子邮件",
  password: "密码",
  signIn: "登录",
  signUp: "注册",
  noAccount: "还没有账号？",
  hasAccount: "已有账号？",
  wrongPassword: "用户名或密码错误。",
  signUpClosed: "这里不开放注册，请联系管理员开通账号。",
  nameTaken: "这个用户名已被使用。",
  badName: "用户名不能包含空格或斜杠。",
  connecting: "正在连接……",

  findOrCreateRoom: "你还没有加入聊天室。可以在上面查找，或新建一个。",
  newRoom: "新建聊天室",
  find: "查找聊天室和联系人",
  yourRooms: "我的聊天室",
  openRooms: "可以加入的聊天室",
  people: "联系人",
  nothingFound: "没有找到结果。",
  searching: "正在查找……",
  join: "加入",
  joinRoom: (room) => `加入${room}`,
  members: (count) => `${count} 名成员`,
  invitations: "邀请",
  invitedBy: (name) => `${name} 邀请你加入`,
  decline: "拒绝",
  declineRoom: (room) => `拒绝加入${room}`,
  notInRoom: (room) => `你还没有加入${room}。`,
  noSuchRoom: (room) => `没有找到聊天室${room}，或者你无权查看。`,
  chooseRoom: "请选择一个聊天室，或查找新的聊天室。",

  invitePeople: "邀请新成员",
  inviteSeveral: "邀请成员（用户名，以空格分隔）",
  create: "创建",

  settings: "设置",
  displayName: "显示名称",
  languageLabel: "语言",
  exportData: "下载我的数据",
  exporting: "正在整理你的数据……",
  signOut: "退出登录",
  help: "键盘快捷键",
  shortcuts: [
    ["Ctrl K", "查找聊天室和联系人"],
    ["Ctrl Shift F", "搜索消息"],
    ["Alt ↑、Alt ↓", "上一个、下一个聊天室"],
    ["↑ ↓", "在聊天室、消息和表情列表中移动"],
    ["Shift Tab", "从输入框回到消息；再按 Tab 可选择对消息的操作"],
    ["Enter", "发送"],
    ["Shift Enter", "换行"],
    ["@", "提到某人"],
    [":", "用代码插入表情，例如 :tada:"],
    ["Ctrl B、Ctrl I", "**粗体**、*斜体*"],
    ["Ctrl Shift X", "~~删除线~~"],
    ["Ctrl E", "`代码`，或两行 ``` 之间的代码块"],
    ["Ctrl Shift L", "链接"],
    ["↑", "输入框为空时：编辑自己的上一条消息"],
    ["Esc", "关闭当前打开的内容"],
    ["?", "显示此列表"],
  ],

  cluster: "集群",
  tolerates: (count) =>
    count === 0 ? "现在不能再有节点故障，否则聊天会中断。" : `还可以容忍 ${count} 个节点故障，聊天不受影响。`,
  noLeader: "目前没有主节点，无法写入。",
  node: "节点",
  states: {
    leader: "主节点",
    follower: "从节点",
    candidate: "正在竞选",
    unreachable: "无响应",
    learner: "正在复制数据",
  },
  lag: "延迟",
  entries: (count) => `${count} 条日志`,
  diskUsed: "已用磁盘",
  diskFree: "剩余磁盘",
  sends: "每秒发送",
  fsync: "磁盘写入",
  streams: "在线连接",
  memory: "内存",
  lastMinutes: (minutes) => `最近 ${minutes} 分钟的每秒发送数`,
  leaderChanges: "主节点切换",
  noMetrics: "此页面无法直接访问各个节点，因此不显示消息速率、磁盘和内存。",
  noLeaderChanges: "打开此页面以来没有切换。",
  newLeader: (node) => `节点 ${node} 成为主节点。`,
  newLeaderAfter: (node, before) => `节点 ${node} 接替节点 ${before} 成为主节点。`,
  causes: {
    failover: "原主节点的进程已退出。",
    transfer: "原主节点主动移交。",
    timeout: "原主节点没有响应。",
  },
  slowest: (time) => `切换前后几秒内，最慢的请求耗时不超过 ${time}。`,
  refused: (count) => (count === 0 ? "没有请求被拒绝。" : `${count} 个请求被拒绝后重新发送。`),
  changes: "节点变更",
  clusterFailed: "无法读取集群状态。",
};

export const languages = { en, zh };
export type Language = keyof typeof languages;

const KEY = "quorate.language";

function languageOf(name: string | null): Language {
  return name?.startsWith("zh") ? "zh" : "en";
}

export const language = new Observable<Language>(languageOf(localStore?.getItem(KEY) ?? navigator.language));
/** The texts in the current language. The whole page renders again when the language changes. */
export let t: Texts = languages[language.value];
document.documentElement.lang = language.value;

export function setLanguage(name: string): void {
  const chosen = languageOf(name);
  localStore?.setItem(KEY, chosen);
  t = languages[chosen];
  document.documentElement.lang = chosen;
  language.value = chosen;
}

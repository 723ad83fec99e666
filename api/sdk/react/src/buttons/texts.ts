// The texts of a message's buttons.

import { useUi } from "../context/ui.js";

const en = {
  buttons: "Buttons of the message",
  choose: "Choose…",
  send: "Send",
  sendChoice: (list: string) => `Send the choice for ${list}`,
  chooseFirst: "Choose an option first.",
  sending: (label: string) => `Sending “${label}”…`,
  sent: (label: string) => `“${label}” was sent.`,
  notSent: (label: string) => `“${label}” was not sent.`,
  unknown: (label: string) => `“${label}” may not have been sent. It is safe to try again.`,
  changed: "The message has just changed. Read it again.",
  authorGone: "The author of the message has left.",
  readOnly: "Only those who may write here can press these buttons.",
  joinFirst: "Join the room to press these buttons.",
};

const zh: typeof en = {
  buttons: "消息的按钮",
  choose: "请选择…",
  send: "发送",
  sendChoice: (list) => `发送“${list}”的选项`,
  chooseFirst: "请先选择一项。",
  sending: (label) => `正在发送“${label}”…`,
  sent: (label) => `已发送“${label}”。`,
  notSent: (label) => `“${label}”未发送。`,
  unknown: (label) => `“${label}”可能未发送。可以放心重试。`,
  changed: "消息刚刚已更改，请重新阅读。",
  authorGone: "消息的作者已离开。",
  readOnly: "只有可以在此发言的人才能使用这些按钮。",
  joinFirst: "加入聊天室后即可使用这些按钮。",
};

export const useOwnTexts = (): typeof en => (useUi().language.startsWith("zh") ? zh : en);

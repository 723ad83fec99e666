import { language } from "../texts.js";

const en = {
  staysSignedIn: "You stay signed in, and unsent messages are kept. The chat opens as soon as a server answers.",
  newVersion: "A new version is available.",
  reload: "Reload",
  nodesChanged: "The chat's servers have changed.",
  reconnect: "Reconnect",
};

const zh: typeof en = {
  staysSignedIn: "你仍处于登录状态，未发送的消息已保留。服务器恢复响应后会自动打开聊天。",
  newVersion: "有新版本可用。",
  reload: "重新加载",
  nodesChanged: "聊天服务器已变更。",
  reconnect: "重新连接",
};

export const offlineTexts = (): typeof en => ({ en, zh })[language.value];

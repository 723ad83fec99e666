import { language } from "../texts.js";

const en = {
  leftBehind:
    "The page has moved to another server, but your drafts and unsent messages have not. They stay in this browser, under the former address.",
};

const zh: typeof en = {
  leftBehind: "页面已转到另一台服务器，但草稿和未发送的消息未能带过来。它们仍保存在此浏览器的原地址下。",
};

export const nodeTexts = (): typeof en => ({ en, zh })[language.value];

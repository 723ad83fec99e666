// The texts of the rich composer. They load with it.

import { useMemo } from "react";
import { useUi } from "../../context/ui.js";

const en = {
  formatting: "Formatting",
  formatBold: "Bold",
  formatItalic: "Italic",
  formatStrike: "Strikethrough",
  formatLink: "Link",
  formatNumbers: "Numbered list",
  formatBullets: "Bulleted list",
  formatQuote: "Quotation",
  formatCode: "Code",
  formatCodeBlock: "Code block",
  sendFromCode: (key: string) => `${key} sends. ↓ leaves the code block.`,
  messagePreview: "Preview",
  nothingToPreview: "Your message will appear here as the others will see it.",
  pastedAs: "Pasted as",
  pastedRich: "Formatted",
  pastedText: "Text",
  pastedCode: "Code",
  privateLink: (name: string) => `private: others read only #${name}`,
};

const zh: typeof en = {
  formatting: "格式",
  formatBold: "粗体",
  formatItalic: "斜体",
  formatStrike: "删除线",
  formatLink: "链接",
  formatNumbers: "编号列表",
  formatBullets: "项目符号列表",
  formatQuote: "引文",
  formatCode: "代码",
  formatCodeBlock: "代码块",
  sendFromCode: (key) => `按 ${key} 发送，按 ↓ 离开代码块。`,
  messagePreview: "预览",
  nothingToPreview: "这里会显示其他人将看到的消息。",
  pastedAs: "粘贴为",
  pastedRich: "带格式",
  pastedText: "文本",
  pastedCode: "代码",
  privateLink: (name) => `私密：其他人只能看到 #${name}`,
};

export type ToolTexts = typeof en;

/** An app's own texts replace these. */
export function useToolTexts() {
  const { language, t } = useUi();
  // Each key renders the tools, and copying all texts takes longer than that.
  return useMemo(() => ({ ...(language.startsWith("zh") ? zh : en), ...t }), [language, t]);
}

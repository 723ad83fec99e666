// Says what has become of a mail.

import type { components } from "@quorate/client";
import { useEffect } from "preact/hooks";
import { language } from "../texts.js";

type Outcome = components["schemas"]["MailOutcome"];

const RELOAD_MS = 3000;

const en = {
  waiting: "The mail is waiting to be sent.",
  recipient: "The mail waits, because the recipient takes none at the moment.",
  account: "Mail waits, because the mail server refuses or limits this chat’s account.",
  connection: "Mail waits, because the connection to the mail server fails.",
  sent: "The mail was sent.",
  refused: "The mail was refused.",
  expired: "The mail expired before it could be sent.",
  withdrawn: "The mail was no longer needed.",
  reason: (reason: string) => `Reason: ${reason}`,
};

const zh: typeof en = {
  waiting: "邮件正在等待发送。",
  recipient: "收件人暂时无法收信，邮件正在等待。",
  account: "邮件服务器拒绝或限制了本站的账号，邮件正在等待。",
  connection: "无法连接邮件服务器，邮件正在等待。",
  sent: "邮件已发送。",
  refused: "邮件被拒收。",
  expired: "邮件在发出前已过期。",
  withdrawn: "此邮件已不再需要。",
  reason: (reason) => `原因：${reason}`,
};

export function outcomeText({ state, paused, reason }: Omit<Outcome, "at">): string {
  const texts = { en, zh }[language.value];
  const known = (paused ?? state) as Exclude<keyof typeof en, "reason">;
  const what = known in texts ? texts[known] : state;
  return reason ? `${what} ${texts.reason(reason)}` : what;
}

/** Asks again while a mail waits for its first attempt, so that its sender sees a refusal without a new visit. */
export function useReloadWhileSending(outcomes: readonly (Outcome | undefined)[], reload: () => void): void {
  const isSending = outcomes.some((it) => it?.state === "waiting" && !it.paused);
  useEffect(() => {
    const timer = isSending ? setInterval(reload, RELOAD_MS) : undefined;
    return () => {
      clearInterval(timer);
    };
  }, [isSending]);
}

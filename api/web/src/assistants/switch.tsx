import { Dialog } from "@quorate/react/internal";
import type { VNode } from "preact";
import { ActionDialog } from "../admin/action-dialog.js";
import { useList } from "../admin/load.js";
import { chat, open, runAction } from "../chat.js";
import { assistantTexts } from "./texts.js";

/** The public URLs with which the nodes offer `/mcp`. */
const SECURE = /^https:|^http:\/\/(?:localhost|127\.0\.0\.1|\[::1\])(?:[:/]|$)/;

/** Lets an admin turn `/mcp` on or off. */
export function AssistantSwitch(): VNode | null {
  const texts = assistantTexts();
  const { value, reload } = useList(() => chat.quorate.access.assistants());
  if (!value) {
    return null;
  }
  const isOn = value.url !== undefined;
  const label = isOn ? texts.turnOff : texts.turnOn;
  const action = async () => {
    await chat.quorate.post("/v1/settings", { body: { set: { mcp: String(!isOn) } }, withoutKey: true });
    return texts.saved;
  };
  const ask = async () => {
    if (!isOn && !SECURE.test((await chat.quorate.signInMethods()).public_url ?? "")) {
      open(
        <Dialog title={texts.title}>
          <p>{texts.needsUrl}</p>
          <p>
            <code>
              quorate setting set public-url=
              {SECURE.test(location.origin) ? location.origin : "https://chat.example.org"}
            </code>
          </p>
        </Dialog>,
      );
      return;
    }
    open(
      <ActionDialog title={texts.title} label={label} action={action} onChange={reload}>
        <p>{isOn ? texts.whenOff : texts.whenOn}</p>
      </ActionDialog>,
    );
  };
  return (
    <ul class="cards">
      <li class="with-button">
        <p>
          <strong>{texts.title}</strong> {isOn && <span class="mark">{texts.on}</span>}
          <small>{texts.explained}</small>
          {isOn && <small>{value.url}</small>}
        </p>
        <button type="button" aria-label={`${label}: ${texts.title}`} onClick={() => void runAction(ask)}>
          {label}
        </button>
      </li>
    </ul>
  );
}

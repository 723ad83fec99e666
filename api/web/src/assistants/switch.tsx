import type { VNode } from "preact";
import { ActionDialog } from "../admin/action-dialog.js";
import { useList } from "../admin/load.js";
import { chat, open } from "../chat.js";
import { assistantTexts } from "./texts.js";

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
  const ask = () => {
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
        <button type="button" aria-label={`${label}: ${texts.title}`} onClick={ask}>
          {label}
        </button>
      </li>
    </ul>
  );
}

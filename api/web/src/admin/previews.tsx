import type { VNode } from "preact";
import { chat, open } from "../chat.js";
import { ActionDialog } from "./action-dialog.js";
import { useList } from "./load.js";
import { policyTexts, t } from "./texts.js";

/** Turns previews of links on or off. */
export function PreviewSwitch(): VNode | null {
  const { value, reload } = useList(() => chat.quorate.get("/v1/previews"));
  if (!value) {
    return null;
  }
  const p = policyTexts.previews;
  const label = value.enabled ? p.turnOff : p.turnOn;
  const action = async () => {
    await chat.quorate.admin.setLinkPreviews(!value.enabled);
    return t.changesSaved;
  };
  const ask = () => {
    open(
      <ActionDialog title={p.name} label={label} action={action} onChange={reload}>
        <p>{value.enabled ? p.existingStay : p.sitesLearn}</p>
      </ActionDialog>,
    );
  };
  return (
    <ul class="cards">
      <li class="with-button">
        <p>
          <strong>{p.name}</strong> {value.enabled && <span class="mark">{policyTexts.on}</span>}
          <small>{p.explanation}</small>
        </p>
        <button type="button" aria-label={`${label}: ${p.name}`} onClick={ask}>
          {label}
        </button>
      </li>
    </ul>
  );
}

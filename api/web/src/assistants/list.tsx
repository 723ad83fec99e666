// The user's assistants with their rights. The page loads it when the user opens it.

import type { Assistant } from "@quorate/client";
import { Dialog, LoadStatus, useLoaded } from "@quorate/react/internal";
import type { VNode } from "preact";
import { chat, runAction, showNotice } from "../chat.js";
import { Description } from "./description.js";
import { assistantTexts } from "./texts.js";

export function Assistants(): VNode {
  const texts = assistantTexts();
  const loaded = useLoaded(() => chat.quorate.access.assistants());
  const { assistants = [], url } = loaded.value ?? {};
  const disconnect = async ({ assistant }: Assistant) => {
    if (await runAction(() => chat.quorate.access.disconnectAssistant(assistant))) {
      showNotice(texts.disconnected);
    }
    loaded.reload();
  };
  return (
    <Dialog title={texts.title}>
      {url === undefined ? (
        loaded.value && <p>{texts.isOff}</p>
      ) : (
        <label>
          {texts.giveUrl}
          <input
            readOnly
            value={url}
            onFocus={({ currentTarget }) => {
              currentTarget.select();
            }}
          />
        </label>
      )}
      <LoadStatus of={loaded}>{assistants.length === 0 && texts.none}</LoadStatus>
      <ul class="assistant-list">
        {assistants.map((one) => (
          <li key={one.assistant}>
            <Description of={one} />
            <button
              class="qr-danger"
              type="button"
              aria-label={`${texts.disconnect}: ${one.name}`}
              onClick={() => void disconnect(one)}
            >
              {texts.disconnect}
            </button>
          </li>
        ))}
      </ul>
    </Dialog>
  );
}

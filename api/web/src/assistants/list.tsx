// The user's assistants with their rights. The page loads it when the user opens it.

import type { Assistant } from "@quorate/client";
import { Dialog, LoadStatus, useLoaded } from "@quorate/react/internal";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { chat, runAction } from "../chat.js";
import { LinkField } from "../invites/link-field.js";
import { Description } from "./description.js";
import { assistantTexts } from "./texts.js";

export function Assistants(): VNode {
  const texts = assistantTexts();
  const loaded = useLoaded(() => chat.quorate.access.assistants());
  const { assistants = [], url } = loaded.value ?? {};
  const [ended, setEnded] = useState<string>();
  const disconnect = async ({ assistant, name }: Assistant) => {
    const isDone = await runAction(() => chat.quorate.access.disconnectAssistant(assistant));
    setEnded(isDone ? name : undefined);
    loaded.reload();
  };
  return (
    <Dialog title={texts.title}>
      {url === undefined ? (
        loaded.value && <p>{texts.isOff}</p>
      ) : (
        <>
          <p>{texts.giveUrl}</p>
          <LinkField url={url} label={texts.giveUrl} rows={2} />
        </>
      )}
      <p role="status">{ended !== undefined && texts.disconnected(ended)}</p>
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

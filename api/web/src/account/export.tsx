import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { chat, errorText } from "../chat.js";
import { t } from "../texts.js";

/** How long the browser has to start saving the zip, before its memory is released. */
const SAVE_MS = 60_000;

/** Downloads all that is stored about the user. The page fetches the zip, because a link cannot carry a token. */
export function ExportButton({ user }: { user: string }): VNode {
  const [isBusy, setIsBusy] = useState(false);
  const [problem, setProblem] = useState("");
  const save = async () => {
    setProblem("");
    setIsBusy(true);
    try {
      const headers = { "content-type": "application/zip" };
      const zip = await new Response(await chat.quorate.exportUser(user), { headers }).blob();
      // Do not give the zip to another user who has signed in since.
      if (chat.me?.user === user) {
        const href = URL.createObjectURL(zip);
        Object.assign(document.createElement("a"), { href, download: "export.zip" }).click();
        setTimeout(() => {
          URL.revokeObjectURL(href);
        }, SAVE_MS);
      }
    } catch (error) {
      setProblem(errorText(error));
    }
    setIsBusy(false);
  };
  return (
    <>
      <button type="button" aria-disabled={isBusy} onClick={isBusy ? undefined : () => void save()}>
        {isBusy ? t.exporting : t.exportData}
      </button>
      <p class="qr-problem" role="alert">
        {problem}
      </p>
    </>
  );
}

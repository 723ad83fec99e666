import type { ReactNode } from "react";
import { useUi } from "../context/ui.js";
import { copyText } from "../ui/clipboard.js";
import { IconButton } from "../ui/icons.js";

export function CodeBlock({ code, language }: { code: string; language: string | undefined }): ReactNode {
  const ui = useUi();
  const { t } = ui;
  return (
    <div className="qr-code" dir="ltr">
      <div>
        <small>{language}</small>
        <IconButton icon="copy" label={t.copy} onClick={() => void copyText(code, ui)} />
      </div>
      <pre tabIndex={0}>
        <code>{code}</code>
      </pre>
    </div>
  );
}

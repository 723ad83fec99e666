import type { FileInfo } from "@quorate/client";
import type { ReactNode } from "react";
import { useUi } from "../context/ui.js";
import { Dialog } from "../ui/dialog.js";

/** Asks which file of a message to delete. */
export function RemoveFile({ files }: { files: readonly FileInfo[] }): ReactNode {
  const { chat, t, fileName, close, runAction } = useUi();
  return (
    <Dialog title={t.removeFileQuestion}>
      {files.map((file) => (
        <button
          key={file.id}
          className="qr-danger qr-file-name"
          type="button"
          onClick={() => {
            close();
            void runAction(() => chat.files.delete(file.id));
          }}
        >
          {t.removeNamedFile(fileName(file))}
        </button>
      ))}
    </Dialog>
  );
}

import type { FileInfo } from "@quorate/client";
import type { VNode } from "preact";
import { chat } from "../chat.js";
import { Dialog, close } from "../ui/dialog.js";
import { runAction } from "../ui/notices.js";
import { t } from "../texts.js";
import { fileName } from "./format.js";

/** Asks which file of a message to delete. */
export function RemoveFile({ files }: { files: readonly FileInfo[] }): VNode {
  return (
    <Dialog title={t.removeFileQuestion}>
      {files.map((file) => (
        <button
          key={file.id}
          class="danger file-name"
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

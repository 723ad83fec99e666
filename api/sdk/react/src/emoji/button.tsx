import type { ReactNode } from "react";
import { useUi } from "../context/ui.js";
import { Dialog } from "../ui/dialog.js";
import { IconButton } from "../ui/icons.js";
import { LoadStatus, useLoaded } from "../ui/loaded.js";
import { focusItemOf } from "../ui/menu.js";

interface Properties {
  label: string;
  choose: (emoji: string) => void;
}

/** A button that opens the emoji picker. The picker and its data load when it is first opened. */
export function EmojiButton({ label, choose }: Properties): ReactNode {
  const { open } = useUi();
  return (
    <IconButton
      icon="smile"
      className="qr-plain qr-emoji-button"
      label={label}
      aria-haspopup="dialog"
      onClick={({ currentTarget }) => {
        focusItemOf(currentTarget);
        open(<EmojiDialog label={label} choose={choose} />);
      }}
    />
  );
}

function EmojiDialog({ label, choose }: Properties): ReactNode {
  const { language } = useUi();
  const loaded = useLoaded(async () => {
    const { Picker, loadEmoji } = await import("./picker.js");
    return { Picker, all: await loadEmoji(language) };
  });
  const { value } = loaded;
  return (
    <Dialog title={label}>
      <div className="qr-picker">
        {value ? <value.Picker all={value.all} choose={choose} /> : <LoadStatus of={loaded} />}
      </div>
    </Dialog>
  );
}

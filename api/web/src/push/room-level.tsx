import type { Room } from "@quorate/client";
import { FormDialog } from "@quorate/react/internal";
import type { VNode } from "preact";
import { t } from "../texts.js";
import { isDirect } from "./concerns.js";

const LEVELS = [undefined, "all", "mentions", "nothing"] as const;

export function RoomLevel({ room }: { room: Room }): VNode {
  const { level, muted } = room.summary;
  const labels = { ...t.levels, mentions: t.inbox };
  const save = (form: HTMLFormElement) => {
    const chosen = LEVELS.find((one) => one === new FormData(form).get("level"));
    // Unmuting works below cluster version 6 too.
    return chosen === level ? room.mute(false) : room.setLevel(chosen);
  };
  return (
    <FormDialog title={t.notifications} submitLabel={t.save} onSubmit={save}>
      <fieldset class="options">
        <legend>{t.notifyOf}</legend>
        {LEVELS.filter((one) => one !== "mentions" || !isDirect(room)).map((one) => (
          <label key={one}>
            <input type="radio" name="level" value={one} defaultChecked={one === (muted ? "nothing" : level)} />
            {one ? labels[one] : t.generalLevel}
          </label>
        ))}
      </fieldset>
    </FormDialog>
  );
}

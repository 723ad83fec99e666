// What leads into a room, in the settings that its owners see.

import type { AccessEntry, Room } from "@quorate/client";
import { LoadStatus, useLoaded } from "@quorate/react/internal";
import type { VNode } from "preact";
import { chat, runAction, showNotice, ui } from "../chat.js";
import { AccessList, labelOf } from "./list.js";
import { accessTexts } from "./texts.js";

export function RoomAccess({ room }: { room: Room }): VNode {
  const texts = accessTexts();
  const { access } = chat.quorate;
  const loaded = useLoaded(() => access.ofRoom(room.name), [room, room.summary.join]);
  const { access: all = [], readers_of_all_rooms: readers = 0 } = loaded.value ?? {};
  // Each entry would repeat the name of this room.
  const entries = all.map((entry) => ({ ...entry, room: undefined }));
  const endable = entries.filter(({ can_end }) => can_end);

  const endEach = async (chosen: readonly AccessEntry[], notice: string) => {
    try {
      for (const { id } of chosen) {
        await access.endInRoom(room.name, id);
      }
      showNotice(notice);
    } finally {
      loaded.reload();
    }
  };
  const end = (entry: AccessEntry) => {
    ui.confirm(texts.endQuestion(labelOf(entry)), texts.end, () => endEach([entry], texts.ended));
  };
  const endAll = () => {
    ui.confirm(texts.endWaysQuestion, texts.endAll, () => endEach(endable, texts.allEnded));
  };
  const otherwise = ({ kind, by }: AccessEntry) =>
    kind === "login" ? (
      <button type="button" onClick={() => void runAction(() => access.allowLogins(room.name)).then(loaded.reload)}>
        {texts.allowAgain}
      </button>
    ) : (
      (kind === "consumer" || kind === "hook" || kind === "check") && (
        <small>{kind === "consumer" && by !== undefined ? texts.removeBot : texts.onlyAdmins}</small>
      )
    );
  return (
    <section class="room-access" aria-label={texts.waysIn}>
      <h3>{texts.waysIn}</h3>
      <LoadStatus of={loaded}>{entries.length > 0 ? texts.waysExplained : readers === 0 && texts.noWays}</LoadStatus>
      <AccessList entries={entries} onEnd={end} otherwise={otherwise} />
      {readers > 0 && <small>{texts.readersOfAll(readers)}</small>}
      {endable.length > 1 && (
        <button class="qr-danger" type="button" onClick={endAll}>
          {texts.endAll}
        </button>
      )}
    </section>
  );
}

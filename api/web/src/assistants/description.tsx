// One connected assistant with its rights.

import type { Assistant } from "@quorate/client";
import type { VNode } from "preact";
import { chat, dayOf, titleOf } from "../chat.js";
import { assistantTexts } from "./texts.js";

export function Description({ of }: { of: Assistant }): VNode {
  const texts = assistantTexts();
  const titles = of.rooms.map((name) => {
    const room = chat.room(name);
    return room ? titleOf(room) : name;
  });
  return (
    <div>
      <p>
        <strong>
          <bdi>{of.name}</bdi>
        </strong>{" "}
        <small>{of.address}</small>
      </p>
      <p>{of.write ? texts.mayWrite : texts.mayRead}</p>
      {of.all_rooms ? (
        <p>{texts.inAll}</p>
      ) : (
        <details>
          <summary>{texts.inRooms(titles.length)}</summary>
          <bdi>{titles.join(", ")}</bdi>
        </details>
      )}
      <small>{texts.lastUsed(dayOf(of.last_used_at ?? of.created_at))}</small>
    </div>
  );
}

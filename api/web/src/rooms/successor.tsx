import { QuorateError, type RoomInfo } from "@quorate/client";
import type { VNode } from "preact";
import { chat, runAction, showNotice } from "../chat.js";
import { navigate } from "../routing/route.js";
import { t } from "../texts.js";

/** Leads from a room that a Matrix client has upgraded to the new one. */
export function Successor({ of }: { of: Pick<RoomInfo, "attributes"> }): VNode | null {
  const room = of.attributes?.replaced_by;
  if (typeof room !== "string" || !room.startsWith("matrix:")) {
    return null;
  }
  const follow = async () => {
    try {
      await chat.join(room);
      navigate({ page: "room", room });
    } catch (error) {
      if (!(error instanceof QuorateError && error.code === "not_a_member")) {
        throw error;
      }
      showNotice(t.needsInvitation);
    }
  };
  return (
    <p class="qr-hint">
      {t.isReplaced}{" "}
      <button class="qr-main" type="button" onClick={() => void runAction(follow)}>
        {t.joinSuccessor}
      </button>
    </p>
  );
}

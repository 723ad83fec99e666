import { type RoomInfo, topicOf } from "@quorate/client";
import { Dialog, PlainText, excerptOf } from "@quorate/react/internal";
import type { VNode } from "preact";
import { open } from "../chat.js";
import { t } from "../texts.js";

/** Another client can store a longer topic, which is then cut. */
export const TOPIC_LENGTH_MAX = 1000;

/** One line of the room's topic. A click shows all of it, with its links. */
export function Topic({ of }: { of: Pick<RoomInfo, "attributes"> }): VNode | null {
  const topic = excerptOf(topicOf(of) ?? "", TOPIC_LENGTH_MAX);
  if (topic === "") {
    return null;
  }
  const showAll = () => {
    open(
      <Dialog title={t.topic}>
        <p class="qr-text" dir="auto">
          <PlainText text={topic} />
        </p>
      </Dialog>,
    );
  };
  return (
    <button class="topic" type="button" dir="auto" title={t.topic} onClick={showAll}>
      {topic}
    </button>
  );
}

import type { ScheduledMessage } from "@quorate/client";
import { type ReactNode, useEffect } from "react";
import { useChat } from "../context/hooks.js";
import { useUi } from "../context/ui.js";
import { LoadStatus, type Loaded, useLoaded } from "../ui/loaded.js";

/** Loads the user's scheduled messages, and keeps them up to date. */
export function useScheduled(): Loaded<readonly ScheduledMessage[] | undefined> {
  const { chat, me } = useChat();
  const loaded = useLoaded(async () => me && { user: me.id, all: await chat.scheduled() }, [chat, me?.id, chat.status]);
  useEffect(
    () =>
      chat.on("data", ({ key }) => {
        if (key === "scheduled-messages") {
          loaded.reload();
        }
      }),
    [chat],
  );
  return { ...loaded, value: loaded.value?.user === me?.id ? loaded.value?.all : undefined };
}

/** The user's scheduled messages, with those that could not be sent. Each can be changed, sent now or deleted. */
export function ScheduledList(): ReactNode {
  const { t } = useUi();
  const loaded = useScheduled();
  const views = useLoaded(() => import("./views.js"));
  const Entry = views.value?.Entry;
  return (
    <div className="quorate qr-scroll-area">
      <ul className="qr-cards">{Entry && loaded.value?.map((one) => <Entry key={one.name} scheduled={one} />)}</ul>
      <LoadStatus of={Entry ? loaded : views}>{loaded.value?.length === 0 && t.noScheduled}</LoadStatus>
    </div>
  );
}

import type { Call, CallEnd } from "@quorate/client";
import { type ReactNode, useEffect, useState } from "react";
import { useChat } from "../context/hooks.js";
import { useUi } from "../context/ui.js";
import { useCalls, useLayerCount } from "./hooks.js";
import { Ringing } from "./ringing.js";
import { useLayoutEffect } from "../ui/layout-effect.js";

type ViewModule = typeof import("./call-view.js");

const NOTICES = {
  completed: "callEnded",
  declined: "callWasDeclined",
  missed: "callWasMissed",
  replaced: "callMoved",
  lost: "callLost",
  left: undefined,
  failed: undefined,
} as const satisfies Record<CallEnd, string | undefined>;

/**
 * Rings for incoming calls, and shows the current call where it is placed. Keep one mounted: unmounting it hangs up.
 * It connects the chat unless the app has done that.
 */
export function CallLayer(): ReactNode {
  const { state } = useUi();
  const { calls, incoming, current } = useCalls();
  const layers = useLayerCount();
  const [ringing] = incoming;
  const view = useView(ringing !== undefined, current);
  useChat();

  useLayoutEffect(() => {
    layers.value += 1;
    return () => {
      layers.value -= 1;
      // The call goes on if a layer is mounted again at once, as in strict mode or after a change of `key`.
      setTimeout(() => {
        if (layers.value === 0) {
          calls.current?.leave();
        }
      });
    };
  }, [calls, layers]);

  useEffect(
    () => () => {
      const notice = current?.end && NOTICES[current.end];
      if (notice) {
        state.showNotice((t) => t[notice]);
      }
    },
    [current, state],
  );

  return (
    <>
      {current && view && <view.CallView key={current.room} call={current} />}
      {ringing && <Ringing key={`${ringing.room}/${ringing.seq}`} call={ringing} />}
    </>
  );
}

/** Loads the view when a call rings or starts. If that fails, it hangs up, because the user could not. */
function useView(isRinging: boolean, call: Call | undefined): ViewModule | undefined {
  const { state } = useUi();
  const [view, setView] = useState<ViewModule | undefined>(undefined);
  useEffect(() => {
    if (isRinging || call) {
      import("./call-view.js").then(setView, (error: unknown) => {
        if (call) {
          call.leave();
          state.showNotice((t) => t.failed(String(error)));
        }
      });
    }
  }, [isRinging, call, state]);
  return view;
}

// Components whose code is loaded when they are first shown.

import { type ComponentType, type ReactNode, useEffect, useState } from "react";
import { useUi } from "../context/ui.js";
import { Dialog } from "./dialog.js";

/** A part that loads within this time appears without "Loading" before it. */
const QUIET_MS = 300;

/** Stands in for a part that has not loaded. It gets the part's properties, and a status to show as `children`. */
type Frame<P> = ComponentType<P & { children: ReactNode }>;

/** Returns a component that shows the one which `load` returns. A failure is shown, and can be tried again. */
export function lazy<P extends object>(
  load: () => Promise<ComponentType<P>>,
  Frame: Frame<P> = Bare,
): (properties: P) => ReactNode {
  let Part: ComponentType<P> | undefined;
  const loadPart = async () => (Part ??= await load());

  return function Lazy(properties) {
    const [attempt, setAttempt] = useState(0);
    const [phase, setPhase] = useState<"quiet" | "slow" | "failed" | "loaded">(Part ? "loaded" : "quiet");
    useEffect(() => {
      if (phase === "loaded") {
        return;
      }
      const timer = setTimeout(() => {
        setPhase((before) => (before === "quiet" ? "slow" : before));
      }, QUIET_MS);
      void loadPart()
        .then(
          () => "loaded" as const,
          () => "failed" as const,
        )
        .then(setPhase);
      return () => {
        clearTimeout(timer);
      };
    }, [attempt]);
    const retry = () => {
      setPhase("slow");
      setAttempt(attempt + 1);
    };
    return Part && phase === "loaded" ? (
      <Part {...properties} />
    ) : phase === "quiet" ? null : (
      <Frame {...properties}>
        <Status hasFailed={phase === "failed"} wasRetried={attempt > 0} retry={retry} />
      </Frame>
    );
  };
}

/** Like `lazy`, for a component that is a dialog. */
export function lazyDialog<P extends object>(load: () => Promise<ComponentType<P>>): (properties: P) => ReactNode {
  return lazy(load, PendingDialog);
}

function Bare({ children }: { children: ReactNode }): ReactNode {
  return children;
}

function PendingDialog({ children }: { children: ReactNode }): ReactNode {
  return <Dialog title={useUi().t.notLoadedYet}>{children}</Dialog>;
}

function Status({ hasFailed, wasRetried, retry }: { hasFailed: boolean; wasRetried: boolean; retry: () => void }) {
  const { t } = useUi();
  return (
    <div className="qr-hint qr-not-loaded">
      <p role="status">{hasFailed ? t.partFailed : t.loading}</p>
      {/* The button stays during an attempt, so that it keeps the focus. */}
      {(hasFailed || wasRetried) && (
        <button type="button" aria-disabled={!hasFailed} onClick={hasFailed ? retry : undefined}>
          {t.retry}
        </button>
      )}
      {/* Older browsers remember a failed import, and an upgrade may have removed the file. */}
      {hasFailed && wasRetried && <p>{t.reloadHelps}</p>}
    </div>
  );
}

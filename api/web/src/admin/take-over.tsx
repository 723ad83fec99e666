// Shows what a change would end for others, and lets the admin take it over first.

import { Explained, LoadStatus, useLoaded } from "@quorate/react/internal";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { Dependents, type Losses } from "../access/dependents.js";
import { chat } from "../chat.js";
import { t } from "./texts.js";

interface Change {
  read: () => Promise<Losses>;
  takeOver: () => Promise<void>;
  /** Says why these would end. */
  introduction: string;
  /** Shown if nothing would end. */
  otherwise?: string;
}

interface TakeOver {
  view: VNode | null;
  /** Takes over if that was chosen. Await it before the change. It rejects until the losses are shown. */
  settle: () => Promise<void>;
}

export function useTakeOver({ read, takeOver, introduction, otherwise }: Change): TakeOver {
  const loaded = useLoaded(read);
  const [takesOver, setTakesOver] = useState(true);
  const lost = loaded.value;
  const offered = lost?.filter(({ can_take_over }) => can_take_over) ?? [];
  const has = (kind: string) => offered.some((one) => one.kind === kind);

  const settle = async () => {
    if (lost === undefined) {
      if (loaded.error !== undefined) {
        loaded.reload();
      }
      throw new Explained(t.lossesNotLoaded);
    }
    if (takesOver && offered.length > 0) {
      await takeOver();
    }
  };
  const status = lost === null ? t.lossesUnknown : otherwise;
  const view = lost?.length ? (
    <>
      <p role="status">{introduction}</p>
      <Dependents title={t.othersLose} all={lost.filter(({ can_take_over }) => !can_take_over)} />
      <Dependents title={t.othersWouldLose} all={offered} />
      {offered.length > 0 && <TakeOverChoice takesOver={takesOver} onChange={setTakesOver} />}
      {takesOver && has("password") && <p>{t.passwordsStayKnown}</p>}
      {!takesOver && has("role") && <p>{t.lossSpreads}</p>}
      {!takesOver && offered.some(({ user }) => user === chat.me?.user) && <p class="qr-problem">{t.ownLoss}</p>}
    </>
  ) : lost === undefined || status !== undefined ? (
    <LoadStatus of={loaded}>{status}</LoadStatus>
  ) : null;
  return { view, settle };
}

export function TakeOverChoice({
  takesOver,
  onChange,
}: {
  takesOver: boolean;
  onChange: (to: boolean) => void;
}): VNode {
  return (
    <fieldset aria-label={t.takeOver[0]}>
      {[true, false].map((value) => (
        <label key={value} class="admin-option">
          <input
            type="radio"
            name="take_over"
            checked={value === takesOver}
            onChange={() => {
              onChange(value);
            }}
          />
          <span>
            {(value ? t.takeOver : t.letLapse)[0]} <small>{(value ? t.takeOver : t.letLapse)[1]}</small>
          </span>
        </label>
      ))}
    </fieldset>
  );
}

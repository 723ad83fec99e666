import { type Button, type ButtonOption, QuorateError, type Room, type StoredMessage } from "@quorate/client";
import { type ReactNode, useLayoutEffect, useRef, useState } from "react";
import { useUi } from "../context/ui.js";
import { isolated, withoutOverrides } from "../ui/bidi.js";
import { useStore } from "../ui/observable.js";
import { useOwnTexts } from "./texts.js";

const CLASSES = { primary: "qr-main", danger: "qr-danger" };

/** What became of the user's last press. `rev` is that of the message which the user saw. */
type Outcome = { state: "sending" | "sent"; label: string; rev: number } | { state: "failed"; text: string };

/** The buttons and lists below a message, and the outcome of the last press. */
export function Buttons({ room, message }: { room: Room; message: StoredMessage }): ReactNode {
  const { errorText } = useUi();
  const own = useOwnTexts();
  useStore(room);
  const { seq, rev, buttons = [] } = message;
  const [outcome, setOutcome] = useState<Outcome | undefined>(undefined);
  const isDisabled = !room.maySend || outcome?.state === "sending";

  // The author's answer may remove the button that has the focus. The message then takes it.
  const frame = useRef<HTMLDivElement>(null);
  const focused = useRef<Element | undefined>(undefined);
  useLayoutEffect(() => {
    if (focused.current?.isConnected === false && document.activeElement === document.body) {
      frame.current?.closest<HTMLElement>("[tabindex]")?.focus({ preventScroll: true });
      focused.current = undefined;
    }
  }, [buttons]);

  function explain(error: unknown, label: string): string {
    if (error instanceof QuorateError && error.outcome === "unknown") {
      return own.unknown(label);
    }
    const { code = "", detail = "" } = error instanceof QuorateError ? error : {};
    const hasChanged = code === "conflict" || code === "precondition_failed";
    // Nodes tell the two conflicts apart only in `detail`.
    const reason = !hasChanged ? errorText(error) : detail.startsWith("the author") ? own.authorGone : own.changed;
    return `${own.notSent(label)} ${reason}`;
  }

  async function press(button: Button, option?: ButtonOption): Promise<void> {
    if (isDisabled) {
      return;
    }
    if (button.options && !option) {
      setOutcome({ state: "failed", text: own.chooseFirst });
      return;
    }
    const label = isolated((option ?? button).label);
    setOutcome({ state: "sending", label, rev });
    try {
      await room.press(seq, button.id, option?.id, { rev: message.streaming ? undefined : rev });
      setOutcome({ state: "sent", label, rev });
    } catch (error) {
      setOutcome({ state: "failed", text: explain(error, label) });
    }
  }

  // Once the message has changed, it shows the result itself.
  const status = outcome && outcome.state !== "failed" && outcome.rev === rev ? own[outcome.state](outcome.label) : "";
  return (
    <div
      ref={frame}
      className="qr-message-buttons"
      onFocus={({ currentTarget }) => (focused.current = currentTarget.querySelector(":focus") ?? undefined)}
    >
      {buttons.length > 0 && (
        <div role="group" aria-label={own.buttons}>
          {buttons.map((button) => (
            <Choice key={button.id} button={button} isDisabled={isDisabled} press={press} />
          ))}
        </div>
      )}
      <small role="status">{buttons.length > 0 && !room.maySend ? own.readOnly : status}</small>
      {outcome?.state === "failed" && (
        <small className="qr-problem" role="alert">
          {outcome.text}
        </small>
      )}
    </div>
  );
}

interface ChoiceProps {
  button: Button;
  isDisabled: boolean;
  press: (button: Button, option?: ButtonOption) => Promise<void>;
}

/** A list has a button of its own, because the arrow keys change its value while the user only looks through it. */
function Choice({ button, isDisabled, press }: ChoiceProps): ReactNode {
  const own = useOwnTexts();
  const [chosen, setChosen] = useState("");
  const { options, style } = button;
  const label = withoutOverrides(button.label);
  const option = options?.find(({ id }) => id === chosen);
  const control = (
    <button
      type="button"
      className={style && CLASSES[style]}
      aria-disabled={isDisabled}
      aria-label={options && own.sendChoice(label)}
      // A double click and a held key are one press.
      onClick={({ detail }) => void (detail < 2 && press(button, option))}
      onKeyDown={(event) => {
        if (event.repeat && event.key === "Enter") {
          event.preventDefault();
        }
      }}
    >
      {options ? own.send : <bdi>{label}</bdi>}
    </button>
  );
  if (!options) {
    return control;
  }
  return (
    <span>
      <bdi aria-hidden>{label}</bdi>
      <select
        aria-label={label}
        value={option?.id ?? ""}
        onChange={({ currentTarget }) => {
          setChosen(currentTarget.value);
        }}
      >
        <option value="">{own.choose}</option>
        {options.map(({ id, label }) => (
          <option key={id} value={id}>
            {withoutOverrides(label)}
          </option>
        ))}
      </select>
      {control}
    </span>
  );
}

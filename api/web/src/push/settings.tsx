import type { NotificationRules } from "@quorate/client";
import type { TargetedEvent, VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { chat, explain } from "../chat.js";
import { Dialog } from "../dialog.js";
import { useStore } from "../live.js";
import { t } from "../texts.js";
import { canPush, pushes, subscribe, unsubscribe } from "./device.js";
import { forgetRules, mayNotify, notifies, setNotifies } from "./notify.js";

export function NotificationSettings(): VNode {
  const [rules, setRules] = useState<NotificationRules | string>(t.loading);
  useEffect(() => {
    void chat.notifications.rules().catch(explain).then(setRules);
  }, []);
  return (
    <Dialog title={t.notifications}>
      <ThisDevice />
      {typeof rules === "string" ? (
        <p class="hint" role="status">
          {rules}
        </p>
      ) : (
        <Rules stored={rules} />
      )}
    </Dialog>
  );
}

function ThisDevice(): VNode {
  useStore(notifies);
  useStore(pushes);
  const [problem, setProblem] = useState("");
  /** The requested push setting, while the change is in progress. */
  const [wanted, setWanted] = useState<boolean | undefined>(undefined);

  const notify = async (box: HTMLInputElement) => {
    setProblem((await setNotifies(box.checked)) ? "" : t.notifyRefused);
    box.checked = notifies.value;
  };
  const push = async (box: HTMLInputElement) => {
    if (wanted !== undefined) {
      box.checked = wanted;
      return;
    }
    setProblem("");
    setWanted(box.checked);
    try {
      if (!box.checked) {
        await unsubscribe();
      } else if (await mayNotify()) {
        await subscribe();
        // Also notify while the page is open. Otherwise a forgotten tab would silence this device.
        await setNotifies(true);
      } else {
        setProblem(t.notifyRefused);
      }
    } catch (error) {
      setProblem(error instanceof DOMException ? t.pushFailed : explain(error));
    }
    setWanted(undefined);
  };

  return (
    <fieldset class="options">
      <legend>{t.onThisDevice}</legend>
      <label>
        <input type="checkbox" checked={notifies.value} onChange={({ currentTarget }) => void notify(currentTarget)} />
        {t.notify}
      </label>
      <label>
        <input
          type="checkbox"
          checked={wanted ?? pushes.value}
          disabled={!canPush}
          onChange={({ currentTarget }) => void push(currentTarget)}
        />
        {t.pushHere}
      </label>
      <small role="status">{canPush ? wanted !== undefined && t.connecting : t.noPush}</small>
      <p class="problem" role="alert">
        {problem}
      </p>
    </fieldset>
  );
}

function Rules({ stored }: { stored: NotificationRules }): VNode {
  const here = Intl.DateTimeFormat().resolvedOptions().timeZone;
  const [level, setLevel] = useState(stored.level);
  const [isQuiet, setIsQuiet] = useState(stored.quiet_hours !== undefined);
  const [hours, setHours] = useState(stored.quiet_hours ?? { from: "22:00", to: "07:00", time_zone: here });
  const [said, setSaid] = useState<{ done?: string; problem?: string }>({});
  const zones = [...new Set([here, hours.time_zone, ...Intl.supportedValuesOf("timeZone")])].sort();

  const save = async () => {
    if (isQuiet && hours.from === hours.to) {
      setSaid({ problem: t.sameTimes });
      return;
    }
    try {
      setSaid({ done: t.sending });
      await chat.notifications.setRules({ level, quiet_hours: isQuiet ? hours : undefined });
      forgetRules();
      setSaid({ done: t.saved });
    } catch (error) {
      setSaid({ problem: explain(error) });
    }
  };
  const field = (name: keyof typeof hours) => ({
    value: hours[name],
    required: true,
    onInput: ({ currentTarget }: TargetedEvent<HTMLInputElement | HTMLSelectElement>) => {
      setHours({ ...hours, [name]: currentTarget.value });
    },
  });

  return (
    <form
      onChange={() => {
        setSaid({});
      }}
      onSubmit={(event) => {
        event.preventDefault();
        void save();
      }}
    >
      <fieldset class="options">
        <legend>{t.notifyOf}</legend>
        {(["all", "mentions", "nothing"] as const).map((one) => (
          <label key={one}>
            <input
              type="radio"
              name="level"
              checked={one === level}
              onChange={() => {
                setLevel(one);
              }}
            />
            {t.levels[one]}
          </label>
        ))}
      </fieldset>
      <div class="options">
        <label>
          <input
            type="checkbox"
            checked={isQuiet}
            onChange={({ currentTarget }) => {
              setIsQuiet(currentTarget.checked);
            }}
          />
          {t.quietHours}
        </label>
        {isQuiet && (
          <div class="quiet-hours">
            <label>
              {t.quietFrom}
              <input type="time" {...field("from")} />
            </label>
            <label>
              {t.quietTo}
              <input type="time" {...field("to")} />
            </label>
            <label>
              {t.timeZone}
              <select {...field("time_zone")}>
                {zones.map((zone) => (
                  <option key={zone} value={zone}>
                    {zone}
                  </option>
                ))}
              </select>
            </label>
          </div>
        )}
      </div>
      <p class="problem" role="alert">
        {said.problem}
      </p>
      <div class="choices">
        <small class="saved" role="status">
          {said.done}
        </small>
        <button class="main" type="submit">
          {t.save}
        </button>
      </div>
    </form>
  );
}

import type { Policy, PolicyChange } from "@quorate/client";
import { LoadStatus } from "@quorate/react/internal";
import type { ComponentChildren, TargetedEvent, VNode } from "preact";
import { useState } from "preact/hooks";
import { lostWithStrictGrants } from "../access/dependents.js";
import { failureText } from "../account/methods.js";
import { chat, open, showNotice, ui } from "../chat.js";
import { NewPeoplePolicy } from "../invites/policy.js";
import { ActionDialog } from "./action-dialog.js";
import { Advice, hasSecondFactor } from "./advice.js";
import { useList } from "./load.js";
import { PolicyDialog } from "./policy-dialog.js";
import { PreviewSwitch } from "./previews.js";
import { policyTexts as p, t } from "./texts.js";

type Right = keyof Policy["users"];
type Group = "users" | "guests";
type Input = TargetedEvent<HTMLInputElement>;

const SWITCHES = [
  "public_rooms",
  "add_members",
  "delete_direct_rooms",
  "profile",
  "look_alike_names",
  "passwords",
  "photo_locations",
  "system_messages",
  "locks",
] as const;
const SIGN_IN_SWITCHES = [
  "confirm_password",
  "issuer_passwords",
  "admin_second_factor",
  "strict_grants",
  "require_leader",
  "strict_deletion",
  "refuse_clear_text",
] as const;
/** The limits, each with the unit in which the form shows it. */
const LIMITS = [
  ["messages_per_minute", 1],
  ["bytes_per_day", 1_000_000],
  ["rooms_per_day", 1],
  ["direct_rooms_per_day", 1],
  ["invitations_per_day", 1],
] as const;

const VOUCHES_S = [1, 7, 30, 90].map((days) => days * 86_400);

export function PolicyView(): VNode {
  const loaded = useList(() => chat.quorate.admin.policy());
  const policy = loaded.value;
  const advice = useList(() => chat.quorate.admin.advice(), [policy?.rev]);
  return (
    <div class="admin-column">
      <LoadStatus of={loaded} />
      <Advice of={advice} onChange={loaded.reload} />
      {policy && <Presets current={policy.preset} onChange={loaded.reload} />}
      <NewPeoplePolicy />
      {policy && <PreviewSwitch />}
      {policy && <PolicyForm key={policy.rev} policy={policy} onChange={loaded.reload} />}
    </div>
  );
}

function Presets({ current, onChange }: { current: Policy["preset"]; onChange: () => void }): VNode {
  const ask = (preset: "team" | "community") => {
    const action = async () => {
      await chat.quorate.admin.updatePolicy({ preset });
      return t.changesSaved;
    };
    open(
      <ActionDialog title={p.usePreset(p.presets[preset][0])} label={p.use} action={action} onChange={onChange}>
        <p>{p.presetReplaces}</p>
      </ActionDialog>,
    );
  };
  return (
    <>
      <p>{p.introduction}</p>
      <ul class="cards">
        {(["team", "community"] as const).map((preset) => (
          <li key={preset} class="with-button">
            <p>
              <strong>{p.presets[preset][0]}</strong> {preset === current && <span class="mark">{p.inUse}</span>}
              <small>{p.presets[preset][1]}</small>
            </p>
            <button
              type="button"
              aria-label={p.usePreset(p.presets[preset][0])}
              onClick={() => {
                ask(preset);
              }}
            >
              {p.use}
            </button>
          </li>
        ))}
      </ul>
    </>
  );
}

/** The form sends only the values that were changed, so that another admin's change of the others stays. */
function PolicyForm({ policy, onChange }: { policy: Policy; onChange: () => void }): VNode {
  const [change, setChange] = useState<PolicyChange>({});
  const [problem, setProblem] = useState("");
  const [isBusy, setIsBusy] = useState(false);
  const isChanged = Object.keys(change).length > 0;
  const set = (values: PolicyChange) => {
    setChange((before) => ({ ...before, ...values }));
    setProblem("");
  };
  const setRight = (group: Group, right: Right, value: unknown) => {
    set({ [group]: { ...change[group], [right]: value } });
  };

  const apply = async () => {
    await chat.quorate.admin.updatePolicy(change);
    setChange({});
    return t.changesSaved;
  };
  const save = async () => {
    const turnsOn = (name: "admin_second_factor" | "strict_grants") => change[name] === true && !policy[name];
    const needsFactor = turnsOn("admin_second_factor");
    if (needsFactor && !(await hasSecondFactor())) {
      setProblem(p.addFactorFirst);
      return;
    }
    const lost = turnsOn("strict_grants") ? await lostWithStrictGrants() : [];
    if (!needsFactor && lost?.length === 0) {
      showNotice(await apply());
      onChange();
      return;
    }
    const title = needsFactor ? p.secondFactorQuestion : p.strictGrantsQuestion;
    const losses = lost?.length === 0 ? undefined : () => Promise.resolve(lost);
    open(
      <PolicyDialog title={title} label={t.save} losses={losses} apply={apply} onChange={onChange}>
        {needsFactor && <p>{p.secondFactorWarning}</p>}
      </PolicyDialog>,
    );
  };

  const forBoth = (right: Right, control: (group: Group) => VNode) => (
    <Setting key={right} texts={p.rights[right]}>
      {(["users", "guests"] as const).map((group) => (
        <label key={group}>
          {p[group]} {control(group)}
        </label>
      ))}
    </Setting>
  );

  return (
    <form
      class="policy"
      onSubmit={(event) => {
        event.preventDefault();
        if (isChanged && !isBusy) {
          setIsBusy(true);
          save()
            .catch((error: unknown) => {
              setProblem(failureText(error));
            })
            .finally(() => {
              setIsBusy(false);
            });
        }
      }}
    >
      <h2>{p.rightsTitle}</h2>
      {forBoth("find_users", (group) => (
        <select
          value={change[group]?.find_users ?? policy[group].find_users}
          onChange={({ currentTarget }) => {
            setRight(group, "find_users", currentTarget.value);
          }}
        >
          {Object.entries(p.whom).map(([value, text]) => (
            <option key={value} value={value}>
              {text}
            </option>
          ))}
        </select>
      ))}
      {SWITCHES.map((right) =>
        forBoth(right, (group) => (
          <input
            type="checkbox"
            defaultChecked={policy[group][right]}
            onChange={({ currentTarget }: Input) => {
              setRight(group, right, currentTarget.checked);
            }}
          />
        )),
      )}

      <h2>{p.limitsTitle}</h2>
      {LIMITS.map(([right, unit]) =>
        forBoth(right, (group) => (
          <input
            type="number"
            min={0}
            max={1_000_000_000}
            step={unit === 1 ? 1 : "any"}
            placeholder={p.noLimit}
            disabled={group === "guests" && right === "rooms_per_day"}
            defaultValue={policy[group][right] === undefined ? "" : policy[group][right] / unit}
            onInput={({ currentTarget: { value } }: Input) => {
              setRight(group, right, value === "" ? null : Math.round(Number(value) * unit));
            }}
          />
        )),
      )}

      <h2>{p.signInTitle}</h2>
      <Setting texts={p.signIn.password_chars_min}>
        <input
          type="number"
          required
          min={1}
          max={64}
          aria-label={p.signIn.password_chars_min[0]}
          defaultValue={policy.password_chars_min}
          onInput={({ currentTarget }: Input) => {
            set({ password_chars_min: Number(currentTarget.value) });
          }}
        />
      </Setting>
      {SIGN_IN_SWITCHES.map((name) => (
        <Setting key={name} texts={p.signIn[name]}>
          <label>
            {p.on}{" "}
            <input
              type="checkbox"
              defaultChecked={policy[name] ?? false}
              onChange={({ currentTarget }: Input) => {
                set({ [name]: currentTarget.checked });
              }}
            />
          </label>
        </Setting>
      ))}
      <Setting texts={p.signIn.login_vouches_s}>
        <select
          aria-label={p.signIn.login_vouches_s[0]}
          value={{ ...policy, ...change }.login_vouches_s ?? 0}
          onChange={({ currentTarget }) => {
            set({ login_vouches_s: Number(currentTarget.value) || null });
          }}
        >
          {[...new Set([0, ...VOUCHES_S, policy.login_vouches_s ?? 0])]
            .sort((one, other) => one - other)
            .map((seconds) => (
              <option key={seconds} value={seconds}>
                {seconds === 0 ? p.notSet : ui.durationOf(seconds * 1000)}
              </option>
            ))}
        </select>
      </Setting>
      <Setting texts={p.signIn.self_erasure}>
        <select
          aria-label={p.signIn.self_erasure[0]}
          value={change.self_erasure ?? policy.self_erasure ?? "off"}
          onChange={({ currentTarget }) => {
            set({ self_erasure: currentTarget.value as Policy["self_erasure"] });
          }}
        >
          {Object.entries(p.selfErasures).map(([value, text]) => (
            <option key={value} value={value}>
              {text}
            </option>
          ))}
        </select>
      </Setting>
      <Setting texts={p.signIn.guest_issuers}>
        <textarea
          rows={2}
          spellcheck={false}
          aria-label={p.signIn.guest_issuers[0]}
          defaultValue={policy.guest_issuers.join("\n")}
          onInput={({ currentTarget }) => {
            const lines = currentTarget.value.split("\n").map((line) => line.trim());
            set({ guest_issuers: lines.filter((line) => line !== "") });
          }}
        />
      </Setting>

      <div class="with-button policy-save">
        <p class={problem === "" ? undefined : "qr-problem"} role="status">
          {problem === "" ? isChanged && p.unsaved : problem}
        </p>
        <button class="qr-main" type="submit" aria-disabled={isBusy}>
          {t.save}
        </button>
      </div>
    </form>
  );
}

interface SettingProperties {
  texts: readonly [name: string, explanation: string];
  children: ComponentChildren;
}

function Setting({ texts: [name, explanation], children }: SettingProperties): VNode {
  return (
    <div class="setting" role="group" aria-label={name}>
      <p>
        {name} <small>{explanation}</small>
      </p>
      <div>{children}</div>
    </div>
  );
}

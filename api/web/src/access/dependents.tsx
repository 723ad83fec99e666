// Shows what others would lose with an admin's role, with a person, or under `strict_grants`.

import type { Dependent } from "@quorate/client";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { chat } from "../chat.js";
import { useShown } from "../rooms/shown.js";
import { needsUpgrade } from "./before-upgrade.js";
import { readAll, roomTitleOf } from "./list.js";
import { accessTexts } from "./texts.js";

/** A longer list gets a filter, and grows by this many entries. */
const SHOWN_STEP = 50;

/** It is `null` if the nodes are too old to list the losses. */
export type Losses = readonly Dependent[] | null;

async function readLosses(entries: AsyncIterable<Dependent>): Promise<Losses> {
  try {
    return await readAll(entries);
  } catch (error) {
    if (needsUpgrade(error)) {
      return null;
    }
    throw error;
  }
}

/** Leaves out the admin's rooms, which do not depend on the role. */
export async function lostWithRole(admin: string): Promise<Losses> {
  const all = await readLosses(chat.quorate.access.dependents(admin, { step: "demotion" }));
  return all?.filter(({ kind }) => kind !== "room") ?? null;
}

export function lostWithStrictGrants(): Promise<Losses> {
  return readLosses(chat.quorate.access.policyDependents());
}

function partsOf({ kind, user, room, name }: Dependent): string[] {
  const parts = [accessTexts().kinds[kind] ?? kind, user && `@${user}`, room && roomTitleOf(room), name];
  return parts.filter((part): part is string => Boolean(part));
}

export function Dependents({ title, all }: { title: string; all: readonly Dependent[] }): VNode | null {
  const texts = accessTexts();
  const [typed, setTyped] = useState("");
  const words = typed.trim().toLowerCase();
  const matching = words === "" ? all : all.filter((one) => partsOf(one).join(" ").toLowerCase().includes(words));
  const [shown, more] = useShown(matching, SHOWN_STEP);
  return all.length === 0 ? null : (
    <section class="dependents">
      <strong>{texts.withCount(title, all.length)}</strong>
      {all.length > SHOWN_STEP && (
        <input
          type="search"
          aria-label={`${texts.findInList}: ${title}`}
          placeholder={texts.findInList}
          onInput={({ currentTarget }) => {
            setTyped(currentTarget.value);
          }}
          onKeyDown={(event) => {
            // Enter would submit the form, whose action cannot be undone.
            if (event.key === "Enter") {
              event.preventDefault();
            }
          }}
        />
      )}
      <div role="group" aria-label={title} tabIndex={0}>
        <ul class="bullets">
          {shown.map((one) => (
            <li key={one.id}>
              {partsOf(one).map((part, index) => (
                <>
                  {index > 0 && " · "}
                  <bdi>{part}</bdi>
                </>
              ))}
            </li>
          ))}
        </ul>
        {matching.length === 0 && <p role="status">{texts.notInList}</p>}
        {more}
      </div>
    </section>
  );
}

// What an assistant opens to connect by OAuth. The person chooses what it may do, and in which rooms.

import { LoadStatus, useLoaded } from "@quorate/react/internal";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { chat } from "../chat.js";
import { Approval } from "../oauth/approval.js";
import { Entrance } from "../oauth/entrance.js";
import { type Receiver, Refused, Unanswered, receiverOf } from "../oauth/refusals.js";
import { oauth } from "../oauth/requests.js";
import { oauthTexts } from "../oauth/texts.js";
import { RoomChoice } from "./room-choice.js";
import { assistantTexts } from "./texts.js";

interface Asked extends Receiver {
  name: string;
  address: string;
  /** The host of the client's metadata document, if it has one. */
  publisher: string | null;
  wants_write: boolean;
  rooms_max: number;
  problem: string | null;
  cancel: string;
}

/** `query` is that of the authorization request. The nodes describe it only to a signed-in user. */
export function AssistantConsent({ query, notice }: { query: string; notice: string }): VNode {
  return (
    <Entrance notice={notice} welcome={assistantTexts().signInFirst}>
      <Request key={query} path={`/oauth/consent?${query}`} />
    </Entrance>
  );
}

function Request({ path }: { path: string }): VNode {
  const loaded = useLoaded(() => oauth<Asked>("GET", path), [chat.me?.id]);
  const asked = loaded.value;
  if (!asked) {
    return <Unanswered loaded={loaded} />;
  }
  return asked.problem === null ? (
    <Choices path={path} asked={asked} />
  ) : (
    <Refused {...asked} problem={asked.problem} />
  );
}

function Choices({ path, asked }: { path: string; asked: Asked }): VNode {
  const [texts, common] = [assistantTexts(), oauthTexts()];
  const [write, setWrite] = useState(false);
  const [isAll, setIsAll] = useState(false);
  const [chosen, setChosen] = useState<ReadonlySet<string>>(new Set());
  // The lists of assistants and apps give all loopback addresses this name.
  const host = asked.scheme === "http" ? "localhost" : asked.host;
  const mistake = () =>
    isAll
      ? ""
      : chosen.size === 0
        ? texts.chooseOne
        : chosen.size > asked.rooms_max
          ? texts.tooMany(asked.rooms_max)
          : "";
  const allow = async () => {
    const body = { name: asked.name, write, rooms: isAll ? "all" : [...chosen] };
    location.replace((await oauth<{ redirect: string }>("POST", path, body)).redirect);
  };
  const cancel = () => {
    location.replace(asked.cancel);
  };
  return (
    <Approval title={texts.consent} label={common.allow} mistakeIn={mistake} work={allow} cancel={cancel}>
      <div>
        {common.callsItself}{" "}
        <strong>
          <bdi>{asked.name}</bdi>
        </strong>
        <br />
        {common.goesTo} <strong>{receiverOf({ scheme: asked.scheme, host })}</strong>
        {asked.publisher !== null && (
          <>
            <br />
            {texts.publishedBy} {asked.publisher}
          </>
        )}
        {asked.scheme !== "https" && (
          <>
            <br />
            <small>{texts.anyProgram}</small>
          </>
        )}
      </div>
      <fieldset class="assistant-choice">
        <legend>{texts.whatMay}</legend>
        <Option
          name="access"
          value="read"
          label={texts.read}
          isOn={!write}
          choose={() => {
            setWrite(false);
          }}
        />
        {asked.wants_write ? (
          <Option
            name="access"
            value="write"
            label={texts.write}
            isOn={write}
            choose={() => {
              setWrite(true);
            }}
          />
        ) : (
          <small>{texts.asksOnlyToRead}</small>
        )}
        {write && <small>{texts.shownAs(asked.name)}</small>}
      </fieldset>
      <fieldset class="assistant-choice">
        <legend>{texts.where}</legend>
        <Option
          name="scope"
          value="chosen"
          label={texts.chosen}
          isOn={!isAll}
          choose={() => {
            setIsAll(false);
          }}
        />
        {!isAll && <RoomChoice chosen={chosen} onChange={setChosen} />}
        <Option
          name="scope"
          value="all"
          label={texts.all}
          isOn={isAll}
          choose={() => {
            setIsAll(true);
          }}
        />
      </fieldset>
      <Connected address={asked.address} />
      <small>{texts.warning}</small>
    </Approval>
  );
}

/** Shows the earlier connections of this address, because a new one with fewer rights does not end them. */
function Connected({ address }: { address: string }): VNode {
  const texts = assistantTexts();
  const loaded = useLoaded(() => chat.quorate.access.assistants());
  const earlier = loaded.value?.assistants.filter((one) => one.address === address) ?? [];
  if (earlier.length === 0) {
    return <LoadStatus of={loaded} />;
  }
  return (
    <section class="assistant-earlier" aria-label={texts.connectedAlready}>
      <p>{texts.earlierStay}</p>
      <ul>
        {earlier.map((one) => (
          <li key={one.assistant}>
            <bdi>{one.name}</bdi> · {one.write ? texts.mayWrite : texts.mayRead} ·{" "}
            {one.all_rooms ? texts.inAll : texts.inRooms(one.rooms.length)}
          </li>
        ))}
      </ul>
    </section>
  );
}

function Option(props: { name: string; value: string; label: string; isOn: boolean; choose: () => void }): VNode {
  return (
    <label>
      <input type="radio" name={props.name} value={props.value} checked={props.isOn} onChange={props.choose} />
      {props.label}
    </label>
  );
}

// What a Matrix app opens to sign in by OAuth 2.0. The nodes check the request, and build every URL that leads back.

import { useLoaded } from "@quorate/react/internal";
import type { VNode } from "preact";
import { AssistantConsent } from "../assistants/consent.js";
import { Approval } from "./approval.js";
import { Entrance } from "./entrance.js";
import { type Receiver, Refused, Unanswered, receiverOf } from "./refusals.js";
import { matrix } from "./requests.js";
import { oauthTexts } from "./texts.js";

/** The nodes put this before the query of an assistant. */
const OF_ASSISTANT = "mcp&";

interface Asked extends Receiver {
  name: string | null;
  terms: string | null;
  policy: string | null;
  /** Whether the nodes keep an app to chatting. They do from cluster version 7 on. */
  only_chat?: boolean;
  problem: string | null;
  cancel: string;
}

/** `link` is the query of the authorization request. */
export function ConsentView({ link, notice }: { link: string; notice: string }): VNode {
  return link.startsWith(OF_ASSISTANT) ? (
    <AssistantConsent query={link.slice(OF_ASSISTANT.length)} notice={notice} />
  ) : (
    <AppConsent link={link} notice={notice} />
  );
}

function AppConsent({ link, notice }: { link: string; notice: string }): VNode {
  const texts = oauthTexts();
  const path = `oauth/consent?${link}`;
  const loaded = useLoaded(() => matrix<Asked>("GET", path));
  const asked = loaded.value;
  if (!asked) {
    return <Unanswered loaded={loaded} />;
  }
  if (asked.problem !== null) {
    return <Refused {...asked} problem={asked.problem} />;
  }
  const allow = async () => {
    location.replace((await matrix<{ redirect: string }>("POST", path)).redirect);
  };
  const cancel = () => {
    location.replace(asked.cancel);
  };
  return (
    <Entrance
      isForApp
      notice={notice}
      welcome={oauthTexts().signInFirst}
      wantsAccount={new URLSearchParams(link).get("prompt")?.includes("create") === true}
    >
      <Approval title={texts.consent} label={texts.allow} work={allow} cancel={cancel}>
        <div>
          {texts.goesTo} <strong>{receiverOf(asked)}</strong>
        </div>
        {asked.name && (
          <p>
            {texts.callsItself} <bdi>{asked.name}</bdi>
          </p>
        )}
        <p>{texts.rights}</p>
        <p>{asked.only_chat ? texts.limits : texts.noLimits}</p>
        <p>{texts.warning}</p>
        {asked.terms && (
          <a href={asked.terms} target="_blank" rel="noreferrer">
            {texts.terms}
          </a>
        )}
        {asked.policy && (
          <a href={asked.policy} target="_blank" rel="noreferrer">
            {texts.policy}
          </a>
        )}
      </Approval>
    </Entrance>
  );
}

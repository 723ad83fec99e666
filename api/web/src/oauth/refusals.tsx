// What the consent of an app and that of an assistant show in place of their question.

import { QuorateError } from "@quorate/client";
import { LoadStatus, type Loaded } from "@quorate/react/internal";
import type { VNode } from "preact";
import { Card } from "../setup/card.js";
import { oauthTexts } from "./texts.js";

/** The scheme and the host of the URL that gets the code. */
export interface Receiver {
  scheme: string;
  host: string | null;
}

/** Only https says that the host gets the code. Another scheme opens the program that owns it, whatever host follows. */
export function receiverOf({ scheme, host }: Receiver): string {
  const texts = oauthTexts();
  if (host === null || !["http", "https"].includes(scheme)) {
    return texts.localApp(scheme);
  }
  return scheme === "http" ? texts.localProgram(host) : host;
}

/** The nodes have not described the request yet, or know no place to which the browser may return. */
export function Unanswered({ loaded }: { loaded: Loaded<unknown> }): VNode {
  const { error } = loaded;
  return error instanceof QuorateError && (error.status === 400 || error.status === 404) ? (
    <Card title={oauthTexts().badRequest}>
      <p lang="en">{error.detail}</p>
    </Card>
  ) : (
    <main class="empty">
      <LoadStatus of={loaded} />
    </main>
  );
}

export function Refused(asked: Receiver & { problem: string; cancel: string }): VNode {
  const texts = oauthTexts();
  return (
    <Card title={texts.badRequest}>
      <p lang="en">{asked.problem}</p>
      <a href={asked.cancel} rel="noreferrer">
        {texts.backTo(receiverOf(asked))}
      </a>
    </Card>
  );
}

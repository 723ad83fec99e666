import { QuorateError } from "@quorate/client";
import { Dialog, LoadStatus, useLoaded } from "@quorate/react/internal";
import type { VNode } from "preact";
import { chat, fullTimeOf } from "../chat.js";
import { LinkField } from "../invites/link-field.js";
import { hrefOf } from "../routing/route.js";
import { t } from "./texts.js";

async function makeLink(user: string): Promise<{ url: string; expiresAt: string }> {
  // The admin may have opened the page at an address that others cannot reach.
  const { public_url = location.origin } = await chat.quorate.signInMethods();
  const { token, expires_at } = await chat.quorate.post("/v1/users/{user}/password-reset", { path: { user } });
  const href = hrefOf({ page: "password", link: `${encodeURIComponent(user)}:${token}` });
  return { url: new URL(href, public_url).href, expiresAt: expires_at };
}

interface Properties {
  person: { user: string };
  warning?: string;
  /** The address to which an invitation is on its way. */
  mailedTo?: string | undefined;
}

/** Makes a link that sets this person's password, and shows it. */
export function PasswordLink({ person: { user }, warning, mailedTo }: Properties): VNode {
  const loaded = useLoaded(() => makeLink(user));
  const { value: link, error } = loaded;
  return (
    <Dialog title={t.linkFor(user)}>
      <p class="qr-problem">{warning}</p>
      {mailedTo && <p>{t.mailedTo(mailedTo)}</p>}
      {link ? (
        <>
          <p>{t.linkExplained(user)}</p>
          <LinkField url={link.url} label={t.linkFor(user)} note={t.linkTerms(fullTimeOf(link.expiresAt))} />
        </>
      ) : error instanceof QuorateError && error.code === "forbidden" && error.cause === undefined ? (
        <p role="alert">{t.noPasswordAllowed}</p>
      ) : (
        <LoadStatus of={loaded} />
      )}
    </Dialog>
  );
}

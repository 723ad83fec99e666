import { QuorateError } from "@quorate/client";
import { Dialog, LoadStatus, useLoaded } from "@quorate/react/internal";
import type { VNode } from "preact";
import { useRef, useState } from "preact/hooks";
import { chat, fullTimeOf } from "../chat.js";
import { hrefOf } from "../routing/route.js";
import { t } from "./texts.js";

async function makeLink(user: string): Promise<{ url: string; expiresAt: string }> {
  // The admin may have opened the page at an address that others cannot reach.
  const { public_url = location.origin } = await chat.quorate.signInMethods();
  const { token, expires_at } = await chat.quorate.post("/v1/users/{user}/password-reset", { path: { user } });
  const href = hrefOf({ page: "password", link: `${encodeURIComponent(user)}:${token}` });
  return { url: new URL(href, public_url).href, expiresAt: expires_at };
}

/** Makes a link that sets this person's password, and shows it. */
export function PasswordLink({ person: { user }, warning }: { person: { user: string }; warning?: string }): VNode {
  const loaded = useLoaded(() => makeLink(user));
  const field = useRef<HTMLTextAreaElement>(null);
  const [status, setStatus] = useState("");
  const { value: link, error } = loaded;
  const copy = async (url: string) => {
    try {
      await navigator.clipboard.writeText(url);
      setStatus(t.copied);
    } catch {
      field.current?.focus();
      setStatus(t.copyByHand);
    }
  };
  return (
    <Dialog title={t.linkFor(user)}>
      <p class="qr-problem">{warning}</p>
      {link ? (
        <>
          <p>{t.linkExplained(user)}</p>
          <textarea
            ref={field}
            readOnly
            rows={5}
            value={link.url}
            aria-label={t.linkFor(user)}
            onFocus={({ currentTarget }) => {
              currentTarget.select();
            }}
          />
          <small>{t.linkTerms(fullTimeOf(link.expiresAt))}</small>
          <div class="qr-choices">
            <small class="saved" role="status">
              {status}
            </small>
            <button class="qr-main" type="button" onClick={() => void copy(link.url)}>
              {t.copyLink}
            </button>
          </div>
        </>
      ) : error instanceof QuorateError && error.code === "forbidden" && error.cause === undefined ? (
        <p role="alert">{t.noPasswordAllowed}</p>
      ) : (
        <LoadStatus of={loaded} />
      )}
    </Dialog>
  );
}

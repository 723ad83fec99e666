import type { NewInviteLink, User } from "@quorate/client";
import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { chat } from "../chat.js";
import { codeOf, links, refusalOf } from "./requests.js";
import { inviteTexts } from "./texts.js";

const OUTBOX_CHECK_MS = 3000;

interface Properties {
  terms: Omit<NewInviteLink, "uses_max">;
  /** The imported people who cannot sign in yet. */
  waiting: readonly User[];
  onChange: () => void;
}

/** Reads addresses as people paste them, also as `Name <address>`. An entry without one is kept, so that it is reported. */
function addressesIn(text: string): string[] {
  const entries = text.replace(/"[^"@]*"/g, "").split(/[,;\n，；]/);
  return [...new Set(entries.flatMap((entry) => entry.match(/[^\s<>"]+@[^\s<>"]+/g) ?? entry.trim()))].filter(Boolean);
}

/** Returns whether the outbox has stopped shrinking. Only admins may read it. */
function useIsOutboxStuck(hasQueued: boolean): boolean {
  const [isStuck, setIsStuck] = useState(false);
  useEffect(() => {
    if (!hasQueued || chat.me?.role !== "admin") {
      return undefined;
    }
    let before = Infinity;
    const check = () => {
      chat.quorate.get("/v1/mail/server").then(
        ({ unsent }) => {
          setIsStuck(unsent > 0 && unsent >= before);
          before = unsent;
          if (unsent === 0) {
            clearInterval(timer);
          }
        },
        () => undefined,
      );
    };
    const timer = setInterval(check, OUTBOX_CHECK_MS);
    check();
    return () => {
      clearInterval(timer);
    };
  }, [hasQueued]);
  return hasQueued && isStuck;
}

export function ByMail({ terms, waiting, onChange }: Properties): VNode {
  const texts = inviteTexts();
  const [typed, setTyped] = useState("");
  const [isBusy, setIsBusy] = useState(false);
  const [sent, setSent] = useState(0);
  const [problems, setProblems] = useState<string[]>([]);
  const isStuck = useIsOutboxStuck(sent > 0 && !isBusy);

  /** Returns the addresses that got no invitation. */
  const send = async (addresses: string[], given: typeof terms) => {
    const left = new Set(addresses);
    setIsBusy(true);
    setSent(0);
    setProblems([]);
    for (const email of addresses) {
      try {
        await links.mail({ ...given, email });
        left.delete(email);
        setSent(addresses.length - left.size);
      } catch (error) {
        setProblems((before) => [...before, `${email}: ${refusalOf(error)}`]);
        // Other errors would meet the next address too.
        if (!["already_exists", "bad_request", "conflict"].includes(codeOf(error))) {
          break;
        }
      }
    }
    setIsBusy(false);
    onChange();
    return [...left].join("\n");
  };
  const inviteAll = () => {
    if (!isBusy) {
      // One click must not make everybody an admin.
      void send(
        waiting.flatMap(({ email }) => email ?? []),
        { ...terms, role: "user" },
      );
    }
  };

  return (
    <form
      onSubmit={(event) => {
        event.preventDefault();
        if (!isBusy) {
          void send(addressesIn(typed), terms).then(setTyped);
        }
      }}
    >
      {waiting.length > 0 && (
        <div class="invite-entry is-offer">
          <details>
            <summary>{texts.waiting(waiting.length)}</summary>
            <small>{waiting.map(({ email }) => email).join(", ")}</small>
          </details>
          <button type="button" aria-disabled={isBusy} onClick={inviteAll}>
            {texts.inviteAll(waiting.length)}
          </button>
        </div>
      )}
      <label>
        {texts.addresses}
        <textarea
          required
          rows={3}
          value={typed}
          readOnly={isBusy}
          inputMode="email"
          autocapitalize="none"
          spellcheck={false}
          placeholder="ada@example.org, ben@example.org"
          onInput={({ currentTarget }) => {
            setTyped(currentTarget.value);
          }}
        />
      </label>
      <p class="qr-problem" role="alert">
        {(isStuck ? [...problems, texts.stuck] : problems).join("\n")}
      </p>
      <div class="qr-choices">
        <small class="saved" role="status" aria-busy={isBusy}>
          {sent > 0 && texts.sent(sent)}
        </small>
        <button class="qr-main" type="submit" aria-disabled={isBusy}>
          {texts.send}
        </button>
      </div>
    </form>
  );
}

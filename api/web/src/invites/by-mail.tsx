import type { NewInviteLink, RecipientList, User } from "@quorate/client";
import type { VNode } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { chat } from "../chat.js";
import { Recipients, type Refusals, readFile } from "./recipients.js";
import { codeOf, links, listProblemOf, refusalOf } from "./requests.js";
import { inviteTexts } from "./texts.js";

const OUTBOX_CHECK_MS = 3000;
/** The list is read once typing has paused this long. */
const TYPING_PAUSE_MS = 400;

interface Properties {
  terms: Omit<NewInviteLink, "uses_max">;
  /** The imported people who cannot sign in yet. */
  waiting: readonly User[];
  onChange: () => void;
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
  const [{ typed, column }, setInput] = useState<{ typed: string; column?: string }>({ typed: "" });
  const [shown, setShown] = useState<{ list: RecipientList; refusals: Refusals }>();
  const [isBusy, setIsBusy] = useState(false);
  const [problem, setProblem] = useState("");
  const sent = [...(shown?.refusals.values() ?? [])].filter((refusal) => refusal === "").length;
  const isStuck = useIsOutboxStuck(sent > 0 && !isBusy);
  const stopPreview = useRef<() => void>(() => undefined);

  const fail = (error: unknown) => {
    setShown(undefined);
    setProblem(listProblemOf(error));
  };
  /** Takes a new list, and shows what is understood of it. The text of a file is taken only if it can be read. */
  const preview = (input: { typed: string; column?: string }, isTyped = false) => {
    stopPreview.current();
    let isCurrent = true;
    const show = (list: RecipientList) => {
      if (isCurrent) {
        setInput(input);
        setShown(list.entries.length > 0 ? { list, refusals: new Map() } : undefined);
        setProblem("");
      }
    };
    const read = () => {
      links.recipients({ text: input.typed, column: input.column }).then(show, (error: unknown) => {
        if (isCurrent) {
          fail(error);
        }
      });
    };
    const timer = setTimeout(read, isTyped ? TYPING_PAUSE_MS : 0);
    stopPreview.current = () => {
      isCurrent = false;
      clearTimeout(timer);
    };
    if (isTyped) {
      setInput(input);
    }
  };
  /** Returns the addresses that got no invitation, one on each line. */
  const send = async (reading: Promise<RecipientList>, given: typeof terms) => {
    stopPreview.current();
    setIsBusy(true);
    setProblem("");
    try {
      const [list, refusals] = [await reading, new Map<string, string>()];
      setShown({ list, refusals });
      for (const email of list.entries.flatMap((entry) => entry.email ?? [])) {
        const error: unknown = await links.mail({ ...given, email }).catch((error: unknown) => error);
        refusals.set(email, error === undefined ? "" : refusalOf(error));
        setShown({ list, refusals });
        // Other errors would meet the next address too.
        if (error !== undefined && !["already_exists", "bad_request", "conflict"].includes(codeOf(error))) {
          setProblem(refusalOf(error));
          break;
        }
      }
      // What is no address stays out. Read again without its table, it could give somebody else's.
      const left = list.entries.filter(({ email }) => email !== undefined && refusals.get(email) !== "");
      return left.map(({ text }) => text).join("\n");
    } finally {
      setIsBusy(false);
      onChange();
    }
  };
  const inviteAll = () => {
    if (!isBusy) {
      const entries = waiting.map(({ email = "" }) => ({ line: 0, name: "", text: email, email }));
      // One click must not make everybody an admin.
      void send(Promise.resolve({ entries, columns: [] }), { ...terms, role: "user" });
    }
  };

  return (
    <form
      onSubmit={(event) => {
        event.preventDefault();
        if (!isBusy) {
          send(links.recipients({ text: typed, column }), terms).then((left) => {
            setInput({ typed: left });
          }, fail);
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
            preview({ typed: currentTarget.value }, true);
          }}
        />
      </label>
      <label>
        {texts.file}
        <input
          type="file"
          disabled={isBusy}
          onChange={({ currentTarget }) => {
            const file = currentTarget.files?.[0];
            if (file) {
              readFile(file).then((text) => {
                preview({ typed: text });
              }, fail);
            }
            currentTarget.value = "";
          }}
        />
      </label>
      {shown && (
        <Recipients
          {...shown}
          onColumn={(chosen) => {
            if (!isBusy) {
              preview({ typed, column: chosen });
            }
          }}
        />
      )}
      <p class="qr-problem" role="alert">
        {isStuck ? `${problem}\n${texts.stuck}`.trim() : problem}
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

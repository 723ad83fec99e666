// The user's address and digests. The security dialog shows them, because a change may need a confirmation.

import { LoadStatus, fieldValue, useLoaded } from "@quorate/react/internal";
import type { VNode } from "preact";
import type { Actions } from "../account/security-steps.js";
import { chat } from "../chat.js";
import { outcomeText, useReloadWhileSending } from "./outcome.js";
import { refusalText } from "./request.js";
import { mailTexts } from "./texts.js";

const { mail } = chat.quorate;

export function Address({ actions, problem }: { actions: Actions; problem?: string }): VNode {
  const texts = mailTexts();
  const loaded = useLoaded(async () => (await mail.isEnabled().catch(() => false)) && mail.address());
  const own = loaded.value;
  useReloadWhileSending([own ? own.confirmation : undefined], loaded.reload);
  if (!own) {
    return <LoadStatus of={loaded}>{texts.isOff}</LoadStatus>;
  }
  // Guests may only confirm the address that they have.
  const isGuest = chat.me?.guest === true;
  if (isGuest && !own.email) {
    return <p>{texts.guestHasNone}</p>;
  }
  const showRefusal = (error: unknown) => {
    const text = refusalText(error, { 400: texts.badAddress, 403: texts.mayNotChange, 409: texts.tooMany });
    if (text === undefined) {
      throw error;
    }
    return <Address actions={actions} problem={text} />;
  };
  return (
    <>
      <p role="status">
        {own.confirmed ? texts.confirmed(own.email ?? "") : !own.pending && texts.unconfirmed}{" "}
        {own.pending && own.confirmation?.state !== "refused" && texts.pending(own.pending)}{" "}
        {own.confirmation && outcomeText(own.confirmation)}
      </p>
      {own.undeliverable && <p class="qr-problem">{texts.undeliverable(own.undeliverable)}</p>}
      {own.vouched_by && own.vouched_by !== "owner" && <small>{texts.vouchers[own.vouched_by]}</small>}
      {!(isGuest && own.confirmed && !own.undeliverable) && (
        <form
          class="beside"
          onSubmit={(event) => {
            event.preventDefault();
            const email = fieldValue(event.currentTarget, "email");
            actions.run(() => mail.change(email).then(loaded.reload, showRefusal));
          }}
        >
          <label>
            {texts.address}
            <input
              name="email"
              type="email"
              defaultValue={own.pending ?? own.email}
              readOnly={isGuest}
              required
              maxLength={254}
              autocomplete="email"
            />
          </label>
          <button type="submit">{texts.sendLink}</button>
        </form>
      )}
      <p class="qr-problem" role="alert">
        {problem}
      </p>
      {own.confirmed && (
        <label class="admin-option">
          <input
            type="checkbox"
            checked={own.digests}
            onChange={({ currentTarget: { checked } }) => {
              actions.run(() => mail.wantDigests(checked).finally(loaded.reload));
            }}
          />
          {texts.digests}
        </label>
      )}
    </>
  );
}

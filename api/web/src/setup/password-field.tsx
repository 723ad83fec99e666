import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { t } from "../texts.js";
import { PASSWORD_CHARS_MIN } from "./problems.js";
import { setupTexts } from "./texts.js";

/** `charsMin` is the policy's minimum, if it is known. */
export function NewPasswordField({ charsMin = 0 }: { charsMin?: number }): VNode {
  const texts = setupTexts();
  const [isShown, setIsShown] = useState(false);
  return (
    <>
      <div>
        <label>
          {t.newPassword}
          <input
            name="password"
            {...(isShown ? { type: "text" } : { type: "password" })}
            required
            maxLength={256}
            autocomplete="new-password"
            autocapitalize="none"
            spellcheck={false}
            aria-describedby="password-hint"
          />
        </label>
        <small id="password-hint">{texts.passwordRule(Math.max(charsMin, PASSWORD_CHARS_MIN))}</small>
      </div>
      <label>
        <input
          type="checkbox"
          checked={isShown}
          onChange={() => {
            setIsShown(!isShown);
          }}
        />{" "}
        {texts.showPassword}
      </label>
    </>
  );
}

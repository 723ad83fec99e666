import type { TargetedSubmitEvent, VNode } from "preact";
import { chat, nameOf } from "./chat.js";
import { Dialog, close, open } from "./dialog.js";
import { AvatarChoice } from "./files/avatar-choice.js";
import { attempt } from "./notices.js";
import { NotificationSettings } from "./push/settings.js";
import { go } from "./route.js";
import { inTab } from "./storage.js";
import { typed } from "./text-field.js";
import { language, languages, setLanguage, t } from "./texts.js";

export function LanguageChoice(): VNode {
  return (
    <label class="language">
      {t.languageLabel}
      <select
        value={language.value}
        onChange={({ currentTarget }) => {
          setLanguage(currentTarget.value);
        }}
      >
        {Object.entries(languages).map(([code, texts]) => (
          <option key={code} value={code} lang={code}>
            {texts.language}
          </option>
        ))}
      </select>
    </label>
  );
}

export function Settings(): VNode {
  const { me } = chat;
  const user = me?.user ?? "";
  const save = async (event: TargetedSubmitEvent<HTMLFormElement>) => {
    event.preventDefault();
    const display_name = typed(event.currentTarget, "name").trim();
    if (await attempt(() => chat.quorate.patch("/v1/users/{user}", { path: { user }, body: { display_name } }))) {
      close();
    }
  };
  return (
    <Dialog title={t.settings}>
      <AvatarChoice />
      <form class="beside" onSubmit={(event) => void save(event)}>
        <label>
          {t.displayName}
          <input name="name" defaultValue={nameOf(me?.id, user)} maxLength={60} required autocomplete="nickname" />
        </label>
        <button type="submit">{t.save}</button>
      </form>
      <LanguageChoice />
      <button
        type="button"
        onClick={() => {
          open(<NotificationSettings />);
        }}
      >
        {t.notifications}
      </button>
      <div class="choices">
        <button
          type="button"
          onClick={() => {
            close();
            inTab?.clear();
            // Hide from the next user which room was open.
            go({ page: "home" });
            void attempt(() => chat.signOut());
          }}
        >
          {t.signOut}
        </button>
      </div>
    </Dialog>
  );
}

export function Help(): VNode {
  return (
    <Dialog title={t.help}>
      <dl class="shortcuts">
        {t.shortcuts.map(([keys, action]) => (
          <div key={keys}>
            <dt>
              <kbd>{keys}</kbd>
            </dt>
            <dd>{action}</dd>
          </div>
        ))}
      </dl>
    </Dialog>
  );
}

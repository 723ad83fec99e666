import { BlockedList } from "@quorate/react";
import { Dialog, fieldValue } from "@quorate/react/internal";
import type { TargetedSubmitEvent, VNode } from "preact";
import { assistantTexts } from "../assistants/texts.js";
import { chat, close, nameOf, open, runAction } from "../chat.js";
import { LanguagePicker, LicencesLink, signOut } from "./controls.js";
import { ExportButton } from "./export.js";
import { AvatarPicker } from "./avatar-picker.js";
import { Group } from "../look/group.js";
import { PauseChoices } from "../push/pause.js";
import { type Route, navigate } from "../routing/route.js";
import { StatusButton } from "./profile.js";
import { t } from "../texts.js";

const goTo = (route: Route) => () => {
  close();
  navigate(route);
};

async function openNotifications(): Promise<void> {
  const { NotificationSettings } = await import("../push/settings.js");
  open(<NotificationSettings />);
}

async function openSecurity(): Promise<void> {
  const { Security } = await import("./security.js");
  open(<Security />);
}

async function openMail(): Promise<void> {
  const [{ Security }, { Address }] = await Promise.all([import("./security.js"), import("../mail/address.js")]);
  open(<Security title={t.mail} View={Address} />);
}

async function openAssistants(): Promise<void> {
  const { Assistants } = await import("../assistants/list.js");
  open(<Assistants />);
}

function openBlocked(): void {
  open(
    <Dialog title={t.blockedPeople}>
      <BlockedList />
    </Dialog>,
  );
}

export function Settings(): VNode {
  const { me } = chat;
  const user = me?.user ?? "";
  const save = async (event: TargetedSubmitEvent<HTMLFormElement>) => {
    event.preventDefault();
    const display_name = fieldValue(event.currentTarget, "name").trim();
    if (await runAction(() => chat.quorate.patch("/v1/users/{user}", { path: { user }, body: { display_name } }))) {
      close();
    }
  };
  return (
    <Dialog title={t.settings}>
      <div class="settings">
        <div>
          <Group name="profile">
            {!me?.guest && (
              <>
                <AvatarPicker />
                <form class="beside" onSubmit={(event) => void save(event)}>
                  <label>
                    {t.displayName}
                    <input
                      name="name"
                      defaultValue={nameOf(me?.id, user)}
                      maxLength={60}
                      required
                      autocomplete="nickname"
                    />
                  </label>
                  <button type="submit">{t.save}</button>
                </form>
                <div class="rows">
                  <StatusButton />
                </div>
              </>
            )}
            <LanguagePicker />
          </Group>
          <Group name="notices">
            <PauseChoices />
            <div class="rows">
              <button type="button" onClick={() => void runAction(openNotifications)}>
                {t.notifications}
              </button>
            </div>
          </Group>
        </div>
        <div>
          <Group name="account">
            <div class="rows">
              <button type="button" onClick={() => void runAction(openSecurity)}>
                {t.security}
              </button>
              <button type="button" onClick={() => void runAction(openMail)}>
                {t.mail}
              </button>
              <button type="button" onClick={goTo({ page: "access" })}>
                {t.access}
              </button>
              <button type="button" onClick={() => void runAction(openAssistants)}>
                {assistantTexts().title}
              </button>
            </div>
          </Group>
          <Group name="privacy">
            <div class="rows">
              <button type="button" onClick={openBlocked}>
                {t.blockedPeople}
              </button>
              <ExportButton user={user} />
            </div>
          </Group>
          <Group name="danger">
            <div class="rows">
              <button class="qr-danger" type="button" onClick={goTo({ page: "account", link: "action=erase" })}>
                {t.eraseAccount}
              </button>
            </div>
          </Group>
        </div>
        <div class="settings-end">
          <LicencesLink />
          <button type="button" onClick={signOut}>
            {t.signOut}
          </button>
        </div>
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

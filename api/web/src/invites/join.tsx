// What an invite link shows.

import { type InvitePreview, QuorateError } from "@quorate/client";
import { LoadStatus, fieldValue, useLoaded, useStore } from "@quorate/react/internal";
import type { VNode } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { cameBackTo, device, useMethods } from "../account/methods.js";
import { SignIn } from "../account/sign-in.js";
import { mistakeInName, userNameOf } from "../account/user-name.js";
import { goToIssuer } from "../account/issuers.js";
import { chat, runAction } from "../chat.js";
import { replace } from "../routing/route.js";
import { Card, SignedIn } from "../setup/card.js";
import { NewPasswordField } from "../setup/password-field.js";
import { mistakeInPassword, reasonOf } from "../setup/problems.js";
import { setupTexts } from "../setup/texts.js";
import { clearTyped } from "../storage.js";
import { team } from "../team/name.js";
import { t } from "../texts.js";
import { codeOf, links } from "./requests.js";
import { inviteTexts } from "./texts.js";

/** Also removes the token from the tab's history. */
function openChat(room?: string): void {
  replace(room === undefined ? { page: "home" } : { page: "room", room });
}

interface Properties {
  link: string;
  /** Why a sign-in at a login has failed. */
  notice?: string;
  /** Gets the first room that the link has given, if any. */
  leave?: typeof openChat;
}

export function JoinView({ link, notice = "", leave = openChat }: Properties): VNode {
  // Mail programs may add a full stop or a bracket to a link.
  const token = /^\w*/.exec(link)?.[0] ?? "";
  const loaded = useLoaded(() => links.preview(token));
  const texts = inviteTexts();
  if (loaded.value) {
    return <Join link={token} invite={loaded.value} notice={notice} leave={leave} />;
  }
  return codeOf(loaded.error) === "not_found" ? (
    <Card
      title={setupTexts().refused}
      onSubmit={() => {
        leave();
      }}
    >
      <p>{texts.ended}</p>
      <button class="qr-main" type="submit">
        {chat.me ? t.back : t.signIn}
      </button>
    </Card>
  ) : (
    <main class="empty">
      <LoadStatus of={loaded} />
    </main>
  );
}

function Join({ link: token, invite, notice, leave }: Required<Properties> & { invite: InvitePreview }): VNode {
  useStore(chat);
  useStore(team);
  const texts = inviteTexts();
  const [signsIn, setSignsIn] = useState(invite.has_account);
  const [running, setRunning] = useState<"sign-up" | "accept">();
  const [problem, setProblem] = useState(notice);
  const methods = useMethods();
  // Only a token in the address comes back from a login.
  const issuers = methods && location.hash.includes(token) ? methods.issuers : [];
  /** Whether an earlier request may have made the account. */
  const mayExist = useRef(false);
  const me = running === "sign-up" ? undefined : chat.me;

  const signUp = async (user: string, password: string, display_name: string | undefined) => {
    const signIn = () => chat.signIn({ user, password, device });
    try {
      await links.signUp({ token, user, password, display_name });
    } catch (error) {
      mayExist.current ||= error instanceof QuorateError && error.outcome === "unknown";
      if (!mayExist.current) {
        throw error;
      }
      return signIn().catch(() => {
        throw error;
      });
    }
    mayExist.current = true;
    return signIn();
  };
  const run = (kind: typeof running, work: Promise<void>) => {
    setRunning(kind);
    work.then(
      () => {
        // The feed may not have reported an accepted room yet.
        leave(invite.rooms.find((name) => chat.room(name)) ?? (kind === "accept" ? invite.rooms[0] : undefined));
      },
      (error: unknown) => {
        setProblem(refusalOf(error));
        setRunning(undefined);
      },
    );
  };
  useEffect(() => {
    if (me && cameBackTo(token)) {
      run("accept", links.accept(token));
    }
  }, [me?.id]);
  const submit = (form: HTMLFormElement) => {
    if (me) {
      run("accept", links.accept(token));
      return;
    }
    const [user, password] = [userNameOf(fieldValue(form, "user")), fieldValue(form, "password")];
    const mistake = mistakeInName(user) || mistakeInPassword(password);
    setProblem(mistake);
    if (mistake === "") {
      run("sign-up", signUp(user, password, fieldValue(form, "name").trim() || undefined));
    }
  };
  const cancel = () => {
    leave();
  };
  const signOut = () => {
    clearTyped();
    void runAction(() => chat.signOut());
  };

  if (me && !running && (invite.user !== undefined || (invite.rooms.length === 0 && !invite.email))) {
    return <SignedIn onStay={cancel} />;
  }
  if (!me && signsIn) {
    return <SignIn notice={notice || (invite.has_account ? texts.hasAccount : "")} />;
  }
  const { name: teamName } = team.value;
  const title = invite.by === undefined ? texts.invited : t.invitedBy(invite.by);
  // The lengths keep any text within the nodes' limits in bytes.
  return (
    <Card key={me?.id} title={teamName === undefined ? title : texts.invitedTo(teamName, invite.by)} onSubmit={submit}>
      {!me
        && issuers.map((issuer) => (
          <button
            key={issuer.name}
            class="qr-main"
            type="button"
            onClick={() => void runAction(() => goToIssuer(issuer))}
          >
            {t.signInWith(issuer.label)}
          </button>
        ))}
      {!me && issuers.length > 0 && invite.role === "admin" && <small>{texts.loginDecidesRole}</small>}
      <p>{me ? texts.joinAs(me.user) : invite.user === undefined ? texts.chooseName : texts.waits}</p>
      {me && invite.email && <p>{texts.meantFor(invite.email)}</p>}
      {invite.rooms.length > 0 && <p>{texts.yourRooms(invite.rooms.join(", "))}</p>}
      {!me && (
        <>
          <label>
            {t.userName}
            <input
              name="user"
              defaultValue={invite.user ?? invite.email?.replace(/[+@].*/, "")}
              readOnly={invite.user !== undefined}
              required
              maxLength={42}
              autocomplete="username"
              autocapitalize="none"
              spellcheck={false}
            />
          </label>
          {invite.user === undefined && (
            <label>
              {setupTexts().displayName}
              <input name="name" maxLength={60} autocomplete="name" />
            </label>
          )}
          <NewPasswordField charsMin={invite.password_chars_min} />
        </>
      )}
      <p class="qr-problem" role="alert">
        {problem}
      </p>
      <button class={me || issuers.length === 0 ? "qr-main" : undefined} type="submit" disabled={running !== undefined}>
        {running ? t.connecting : t.join}
      </button>
      {me ? (
        <>
          <button type="button" onClick={signOut}>
            {setupTexts().signOut}
          </button>
          <button type="button" onClick={cancel}>
            {t.cancel}
          </button>
        </>
      ) : (
        invite.user === undefined && (
          <p>
            {t.hasAccount}{" "}
            <button
              class="qr-link"
              type="button"
              onClick={() => {
                setSignsIn(true);
              }}
            >
              {t.signIn}
            </button>
          </p>
        )
      )}
    </Card>
  );
}

function refusalOf(error: unknown): string {
  const code = codeOf(error);
  if (code === "not_found") {
    return inviteTexts().ended;
  }
  const isAboutName = error instanceof QuorateError && !error.detail.startsWith("password");
  return isAboutName && ["bad_request", "invalid"].includes(code) ? inviteTexts().nameRefused : reasonOf(error);
}

// The fields that say how the nodes sign in to the SMTP server, and which certificate they trust.

import type { components } from "@quorate/client";
import { fieldValue } from "@quorate/react/internal";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { t } from "../texts.js";
import { mailTexts } from "./texts.js";

type Schemas = components["schemas"];

const WAYS = ["password", "client_credentials", "refresh_token", "service_account"] as const;

export function readSignIn(
  form: HTMLFormElement,
): Pick<Schemas["NewMailServer"], "user" | "password" | "oauth" | "certificate"> {
  const value = (name: string) => fieldValue(form, name).trim() || undefined;
  const oauth = {
    token_url: value("token_url"),
    client_id: value("client_id"),
    client_secret: value("client_secret"),
    refresh_token: value("refresh_token"),
    service_account: value("service_account"),
    scope: value("scope"),
  };
  return {
    user: value("user"),
    password: fieldValue(form, "password") || undefined,
    oauth: Object.values(oauth).some(Boolean) ? oauth : undefined,
    certificate: value("certificate"),
  };
}

export function SignInFields({ server }: { server: Schemas["MailServer"] | undefined }): VNode {
  const texts = mailTexts();
  const oauth = server?.oauth;
  const [way, setWay] = useState(oauth?.grant ?? "password");
  const again = server?.user && texts.passwordAgain;
  const secret = (name: string, label: string) => (
    <label key={name}>
      {label}
      <input
        name={name}
        type="password"
        placeholder={again}
        required={way !== "password"}
        autocomplete="new-password"
      />
    </label>
  );
  return (
    <>
      <label>
        {texts.way}
        <select
          value={way}
          onChange={({ currentTarget }) => {
            setWay(currentTarget.value);
          }}
        >
          {WAYS.map((it) => (
            <option key={it} value={it}>
              {it === "password" ? t.password : texts.ways[it]}
            </option>
          ))}
        </select>
      </label>
      <label>
        {t.userName}
        <input
          name="user"
          defaultValue={server?.user}
          required={way !== "password"}
          autocomplete="off"
          autocapitalize="none"
        />
      </label>
      {way === "password" && secret("password", t.password)}
      {(way === "client_credentials" || way === "refresh_token") && (
        <>
          <label>
            {texts.tokenUrl}
            <input name="token_url" type="url" defaultValue={oauth?.token_url} required />
          </label>
          <label>
            {texts.clientId}
            <input name="client_id" defaultValue={oauth?.client_id} required autocapitalize="none" />
          </label>
          {secret("client_secret", texts.clientSecret)}
        </>
      )}
      {way === "refresh_token" && secret("refresh_token", texts.refreshToken)}
      {way === "service_account" && (
        <label>
          {texts.serviceAccount}
          <textarea name="service_account" rows={2} placeholder={again} required spellcheck={false} />
        </label>
      )}
      {way !== "password" && (
        <label>
          {texts.scope}
          <input name="scope" defaultValue={oauth?.scope} placeholder={texts.automatic} autocapitalize="none" />
        </label>
      )}
      <label>
        {texts.certificate}
        <textarea
          name="certificate"
          rows={2}
          defaultValue={server?.certificate}
          placeholder="-----BEGIN CERTIFICATE-----"
          spellcheck={false}
        />
      </label>
    </>
  );
}

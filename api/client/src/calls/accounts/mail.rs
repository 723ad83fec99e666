//! E-mail: the SMTP server, confirmed addresses, forgotten passwords and digests.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::client::Client;
use crate::error::Error;
use crate::wire::{present, schema};

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct MailSupport {
    /// Whether the cluster has an SMTP server.
    pub enabled: bool,
}

#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct NewMailServer {
    /// A host name or an IP address, without a port.
    #[schemars(length(max = 512), regex(pattern = r"^[A-Za-z0-9._:-]+$"))]
    #[schemars(extend("format" = "quorate-host"), example = &"smtp.example.org")]
    pub host: String,
    /// Defaults to 587 for `starttls`, 465 for `tls` and 25 for `none`.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "u16")]
    pub port: Option<u16>,
    /// `starttls` (the default), `tls` or `none`.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String", regex(pattern = r"^(starttls|tls|none)$"), example = &"starttls")]
    pub security: Option<String>,
    /// Required with `password` or `oauth`. It cannot be combined with the security `none`.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String", length(max = 512), regex(pattern = schema::LABEL_PATTERN))]
    #[schemars(extend("format" = "quorate-mail-login"))]
    pub user: Option<String>,
    /// Required with `user`, unless there is `oauth`. It is never shown again.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String", length(max = 512), regex(pattern = schema::LABEL_PATTERN))]
    #[schemars(extend("format" = "quorate-mail-login"))]
    pub password: Option<String>,
    /// The sender, such as `Chat <chat@example.org>`.
    #[schemars(length(max = 512), extend("format" = "quorate-mailbox"), example = &"chat@example.org")]
    pub sender: String,
    /// The URL of the chat page. Links in mails lead there.
    /// It must not contain `@`, `?` or `#`.
    #[schemars(length(max = 512), extend("format" = "quorate-base-url"), example = &"https://example.org")]
    pub base_url: String,
    /// How long a message stays unread before it causes a digest: 15 minutes by default, a day at most. 0 turns digests off.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "u64", range(max = 86_400_000))]
    pub digest_after_ms: Option<u64>,
    /// Signs `user` in with OAuth instead of a password. Needs cluster version 7.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "NewMailOauth")]
    pub oauth: Option<NewMailOauth>,
    /// The server's self-signed certificate, or that of its authority, in PEM. Needs cluster version 7.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    pub certificate: Option<String>,
}

/// How to get access tokens. Give `token_url`, `client_id` and `client_secret`, and for Gmail also `refresh_token`. Or
/// give `service_account`. The secrets are never shown again.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct NewMailOauth {
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String", length(max = 512), regex(pattern = schema::LABEL_PATTERN))]
    pub token_url: Option<String>,
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String", length(max = 512), regex(pattern = schema::LABEL_PATTERN))]
    pub client_id: Option<String>,
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String", length(max = 8192), regex(pattern = schema::LABEL_PATTERN))]
    pub client_secret: Option<String>,
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String", length(max = 8192), regex(pattern = schema::LABEL_PATTERN))]
    pub refresh_token: Option<String>,
    /// The JSON file of a Google service account with domain-wide delegation.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    pub service_account: Option<String>,
    /// Defaults to Microsoft 365's scope for client credentials, and to Gmail's for a service account.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String", length(max = 512), regex(pattern = schema::LABEL_PATTERN))]
    pub scope: Option<String>,
}

/// Omits the secrets.
impl std::fmt::Debug for NewMailServer {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("NewMailServer")
            .field("host", &self.host)
            .finish_non_exhaustive()
    }
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct MailStatus {
    /// Absent if the cluster sends no e-mail.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "MailServer")]
    pub server: Option<MailServer>,
    /// The number of mails that wait to be sent.
    pub unsent: u64,
    /// Present while all mails wait.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "MailPause")]
    pub pause: Option<MailPause>,
    /// Whether mails are sent slowly, because the server has complained about their rate.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub paced: bool,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct MailPause {
    /// `account` or `connection`.
    pub subject: String,
    /// The server's answer, or why there was none.
    pub reason: String,
    #[schemars(with = "schema::Time")]
    pub since: String,
    #[schemars(with = "schema::Time")]
    pub retry_at: String,
}

/// What has become of a mail.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct MailOutcome {
    /// `waiting`, `sent` (the SMTP server has taken it), `refused`, `expired`, or `withdrawn` if it was no longer needed.
    pub state: String,
    /// When the mail got this state, or was last refused.
    #[schemars(with = "schema::Time")]
    pub at: String,
    /// What a waiting mail waits for: `recipient`, `account` or `connection`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    pub paused: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Time")]
    pub retry_at: Option<String>,
    /// The server's answer, as plain text. Only admins get it for a pause of the account or the connection.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    pub reason: Option<String>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct RecentMail {
    pub id: u64,
    /// `invitation`, `reset`, `confirmation`, `address_changed` or `digest`.
    pub purpose: String,
    /// The user whom the mail is about, or who invites.
    pub user: String,
    /// The recipient. It is known until the mail's link or invitation ends.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    pub email: Option<String>,
    #[schemars(with = "schema::Time")]
    pub queued_at: String,
    pub outcome: MailOutcome,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct RecentMailList {
    pub mails: Vec<RecentMail>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    pub next_cursor: Option<String>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct MailServer {
    pub host: String,
    pub port: u16,
    pub security: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    pub user: Option<String>,
    pub sender: String,
    pub base_url: String,
    pub digest_after_ms: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "MailOauth")]
    pub oauth: Option<MailOauth>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    pub certificate: Option<String>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct MailOauth {
    /// `client_credentials`, `refresh_token` or `service_account`.
    pub grant: String,
    pub token_url: String,
    pub client_id: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    pub scope: Option<String>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct MailRecipient {
    #[schemars(with = "schema::MailAddress")]
    pub email: String,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct OwnEmail {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Email")]
    pub email: Option<String>,
    pub confirmed: bool,
    /// Who has vouched for `email`: `owner`, `login`, `admin`, `import`, or `nobody` if the user has only typed it.
    /// The first two have confirmed it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    pub vouched_by: Option<String>,
    /// The address that waits to be confirmed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Email")]
    pub pending: Option<String>,
    /// Whether a confirmed address gets digests.
    pub digests: bool,
    /// What has become of the mail with the confirmation link.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "MailOutcome")]
    pub confirmation: Option<MailOutcome>,
    /// The server's answer, if it says that `email` does not exist. Digests stop until an address is confirmed again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    pub undeliverable: Option<String>,
}

#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct MailToken {
    pub token: String,
}

crate::endpoints! {
    pub GET_MAIL_SUPPORT: GET "/v1/mail" -> MailSupport;
    pub GET_MAIL_SERVER: GET "/v1/mail/server" -> MailStatus;
    pub PUT_MAIL_SERVER: PUT "/v1/mail/server" (NewMailServer);
    pub DELETE_MAIL_SERVER: DELETE "/v1/mail/server";
    pub TEST_MAIL: POST "/v1/mail/test" (MailRecipient);
    pub RESUME_MAIL: POST "/v1/mail/resume";
    pub LIST_RECENT_MAILS: GET "/v1/mail/recent" -> RecentMailList;
    pub REQUEST_PASSWORD_RESET: POST "/v1/mail/password-resets" (MailRecipient);
    pub UNSUBSCRIBE: POST "/v1/mail/unsubscribe/{token}";
    pub GET_OWN_EMAIL: GET "/v1/me/email" -> OwnEmail;
    pub GET_USER_EMAIL: GET "/v1/users/{user}/email" -> OwnEmail;
    pub CHANGE_EMAIL: PUT "/v1/me/email" (MailRecipient);
    pub CONFIRM_EMAIL: POST "/v1/me/email/confirm" (MailToken);
    pub START_DIGESTS: PUT "/v1/me/email/digests";
    pub STOP_DIGESTS: DELETE "/v1/me/email/digests";
}

fn to(email: &str) -> MailRecipient {
    MailRecipient {
        email: email.to_owned(),
    }
}

impl Client {
    /// Returns whether the cluster sends e-mail. The caller need not be signed in.
    pub async fn mail_support(&self) -> Result<MailSupport, Error> {
        self.call(GET_MAIL_SUPPORT, [])?.await
    }

    /// Admins only.
    pub async fn mail_status(&self) -> Result<MailStatus, Error> {
        self.call(GET_MAIL_SERVER, [])?.await
    }

    /// Sets the SMTP server for all nodes. Admins only.
    pub async fn put_mail_server(&self, server: &NewMailServer) -> Result<(), Error> {
        self.call(PUT_MAIL_SERVER, [])?.json(server).await
    }

    /// Turns e-mail off. This drops unsent mails, and invalidates the links in mails that were already sent. Admins
    /// only.
    pub async fn delete_mail_server(&self) -> Result<(), Error> {
        self.call(DELETE_MAIL_SERVER, [])?.await
    }

    /// Sends a mail at once. The error names the cause of a failure. Admins only.
    pub async fn test_mail(&self, email: &str) -> Result<(), Error> {
        // The node waits for an OAuth token, and then for a minute each for the connection and the mail.
        let wait = std::time::Duration::from_secs(140);
        self.call(TEST_MAIL, [])?
            .json(&to(email))
            .waiting(wait)
            .idempotent()
            .await
    }

    /// Ends all pauses, so that the waiting mails are tried at once. Admins only.
    pub async fn resume_mail(&self) -> Result<(), Error> {
        self.call(RESUME_MAIL, [])?.await
    }

    /// Lists the mails of the last 30 days, the newest first. Admins only.
    pub async fn recent_mails(
        &self,
        state: Option<&str>,
        limit: u32,
        cursor: Option<&str>,
    ) -> Result<RecentMailList, Error> {
        self.call(LIST_RECENT_MAILS, [])?
            .query("outcome", state)
            .page(limit, cursor)
            .await
    }

    /// Mails a token for `set_password`, if an account has confirmed the address. The caller need not be signed in.
    pub async fn request_password_reset(&self, email: &str) -> Result<(), Error> {
        self.call(REQUEST_PASSWORD_RESET, [])?.json(&to(email)).await
    }

    /// Stops a user's digests with the token of one. The caller need not be signed in.
    pub async fn unsubscribe(&self, token: &str) -> Result<(), Error> {
        self.call(UNSUBSCRIBE, [&token])?.await
    }

    pub async fn own_email(&self) -> Result<OwnEmail, Error> {
        self.call(GET_OWN_EMAIL, [])?.await
    }

    /// For that user and admins.
    pub async fn user_email(&self, user: &str) -> Result<OwnEmail, Error> {
        self.call(GET_USER_EMAIL, [&user])?.await
    }

    /// Mails a token for [`Self::confirm_email`] to the caller's present address, or to a new one.
    pub async fn change_email(&self, email: &str) -> Result<(), Error> {
        self.call(CHANGE_EMAIL, [])?.json(&to(email)).await
    }

    pub async fn confirm_email(&self, token: &str) -> Result<(), Error> {
        self.call(CONFIRM_EMAIL, [])?
            .json(&MailToken {
                token: token.to_owned(),
            })
            .await
    }

    pub async fn want_digests(&self, wanted: bool) -> Result<(), Error> {
        self.call(if wanted { START_DIGESTS } else { STOP_DIGESTS }, [])?.await
    }
}

//! Invite links, with which people make an account and join rooms, and the policy for new people.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::users::User;
use crate::client::Client;
use crate::error::Error;
use crate::wire::{present, schema, secret_debug, string_enum};

/// The role of the account that an invited person creates.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase", try_from = "String")]
#[schemars(!try_from)]
#[non_exhaustive]
pub enum InviteRole {
    User,
    Guest,
    Admin,
}

string_enum!(InviteRole { "user" => User, "guest" => Guest, "admin" => Admin });

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct NewInviteLink {
    /// `user` if absent.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "InviteRole")]
    pub role: Option<InviteRole>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(with = "Vec<schema::Name>", length(max = 50))]
    pub rooms: Vec<String>,
    /// The link's lifetime. Seven days if absent.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::SessionTtl")]
    pub ttl_ms: Option<u64>,
    /// How many people can use the link. Any number if absent.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "u32", range(min = 1, max = u32::MAX))]
    pub uses_max: Option<u32>,
}

/// An invitation by e-mail. Its link works once.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct InviteMail {
    #[schemars(with = "schema::MailAddress")]
    pub email: String,
    /// `user` if absent.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "InviteRole")]
    pub role: Option<InviteRole>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(with = "Vec<schema::Name>", length(max = 50))]
    pub rooms: Vec<String>,
    /// The link's lifetime. Seven days if absent.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::SessionTtl")]
    pub ttl_ms: Option<u64>,
}

/// A new link. Its token is not shown again. The link to share is the chat page's URL followed by `/#invite=TOKEN`.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct CreatedInviteLink {
    pub id: u64,
    pub token: String,
}

/// An invite link that is not expired, used up or revoked. Its token is not included.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct InviteLink {
    pub id: u64,
    /// The user who made it, or `root`.
    pub by: String,
    /// The e-mail address to which the link was sent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub email: Option<String>,
    pub role: InviteRole,
    pub rooms: Vec<String>,
    #[schemars(with = "schema::Time")]
    pub created_at: String,
    pub expires_in_ms: u64,
    pub uses: u32,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub uses_max: Option<u32>,
    /// What has become of the latest mail with this link.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "super::MailOutcome")]
    pub mail: Option<super::MailOutcome>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct InviteLinkList {
    /// The roles that the caller may give. It is empty if the caller may not invite.
    pub roles: Vec<InviteRole>,
    pub links: Vec<InviteLink>,
}

#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct InviteToken {
    pub token: String,
}

/// The role and rooms that an invite link currently offers.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct InvitePreview {
    /// The display name of the link's creator. Absent for root.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub by: Option<String>,
    pub role: InviteRole,
    pub rooms: Vec<String>,
    /// The e-mail address to which the link was sent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub email: Option<String>,
    /// The imported account that the invited person takes over. The sign-up must name this user.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// Whether the invited e-mail address already belongs to an account, so that the link cannot be used to sign up. A
    /// signed-in user can still accept the link.
    pub has_account: bool,
    pub password_chars_min: u32,
}

#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct InviteSignUp {
    pub token: String,
    #[schemars(with = "schema::Name")]
    pub user: String,
    #[schemars(with = "schema::Password")]
    pub password: String,
    /// Ignored for an imported account, which keeps its display name.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::DisplayName")]
    pub display_name: Option<String>,
}

secret_debug!(CreatedInviteLink, InviteToken, InviteSignUp);

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct WaitingPeople {
    pub users: Vec<User>,
}

/// Who besides admins may invite people, and which rooms new users join.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct InvitePolicy {
    /// Whether everybody but guests may invite.
    pub all_users: bool,
    /// The users who may invite even without `all_users`.
    pub inviters: Vec<String>,
    /// The rooms that new users join automatically. Bots, services, guests and users who were imported with an e-mail
    /// address do not join them.
    pub default_rooms: Vec<String>,
}

crate::endpoints! {
    pub CREATE_INVITE_LINK: POST "/v1/invite-links" (NewInviteLink) -> CreatedInviteLink;
    pub MAIL_INVITE_LINK: POST "/v1/invite-links/mail" (InviteMail);
    pub LIST_INVITE_LINKS: GET "/v1/invite-links" -> InviteLinkList;
    pub REVOKE_INVITE_LINK: DELETE "/v1/invite-links/{id}";
    pub LIST_WAITING_PEOPLE: GET "/v1/invite-links/waiting" -> WaitingPeople;
    pub PREVIEW_INVITE_LINK: POST "/v1/invite-links/preview" (InviteToken) -> InvitePreview;
    pub SIGN_UP_WITH_LINK: POST "/v1/invite-links/sign-up" (InviteSignUp);
    pub ACCEPT_INVITE_LINK: POST "/v1/invite-links/accept" (InviteToken);
    pub GET_INVITE_POLICY: GET "/v1/policy/invites" -> InvitePolicy;
    pub SET_INVITE_POLICY: PUT "/v1/policy/invites" (InvitePolicy);
}

impl Client {
    /// Makes a link. The call is not repeated if its outcome is unknown, because that could leave a link that nobody has.
    pub async fn create_invite_link(&self, link: &NewInviteLink) -> Result<CreatedInviteLink, Error> {
        self.call(CREATE_INVITE_LINK, [])?.json(link).unrepeatable().await
    }

    pub async fn mail_invite_link(&self, mail: &InviteMail) -> Result<(), Error> {
        self.call(MAIL_INVITE_LINK, [])?.json(mail).await
    }

    /// Lists the caller's open links. Admins get everybody's.
    pub async fn invite_links(&self) -> Result<InviteLinkList, Error> {
        self.call(LIST_INVITE_LINKS, [])?.await
    }

    pub async fn revoke_invite_link(&self, id: u64) -> Result<(), Error> {
        self.call(REVOKE_INVITE_LINK, [&id])?.await
    }

    /// Lists up to 4000 imported people who cannot sign in yet and have no open invitation. Admins only.
    pub async fn waiting_people(&self) -> Result<WaitingPeople, Error> {
        self.call(LIST_WAITING_PEOPLE, [])?.await
    }

    /// Shows what a link gives, without using it. The caller need not be signed in.
    pub async fn preview_invite_link(&self, token: &str) -> Result<InvitePreview, Error> {
        let body = InviteToken {
            token: token.to_owned(),
        };
        self.call(PREVIEW_INVITE_LINK, [])?.json(&body).idempotent().await
    }

    /// Makes an account with a link. If the outcome is unknown, try to sign in before you call it again.
    pub async fn sign_up_with_link(&self, account: &InviteSignUp) -> Result<(), Error> {
        self.call(SIGN_UP_WITH_LINK, [])?.json(account).unrepeatable().await
    }

    /// Adds the caller to the rooms of a link.
    pub async fn accept_invite_link(&self, token: &str) -> Result<(), Error> {
        let body = InviteToken {
            token: token.to_owned(),
        };
        self.call(ACCEPT_INVITE_LINK, [])?.json(&body).await
    }

    /// Admins only.
    pub async fn invite_policy(&self) -> Result<InvitePolicy, Error> {
        self.call(GET_INVITE_POLICY, [])?.await
    }

    /// Admins only.
    pub async fn set_invite_policy(&self, policy: &InvitePolicy) -> Result<(), Error> {
        self.call(SET_INVITE_POLICY, [])?.json(policy).await
    }
}

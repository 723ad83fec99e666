//! The settings of an issuer that [`super::Issuer`] has no field for.

use std::fmt;

/// The defaults are those of an issuer that has none of these settings.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct IssuerOptions {
    /// Other values of `iss` that mean the same issuer.
    pub aliases: Vec<String>,
    /// The claim that names the audience. `None` means `aud`.
    pub audience_claim: Option<String>,
    /// The claim that identifies the person. `None` means `sub`.
    pub subject_claim: Option<String>,
    /// Only people for whom this holds may sign in.
    pub require: Option<Condition>,
    pub admin: Option<Condition>,
    pub guests: Guests,
    /// Whether each sign-in updates the user's display name and picture.
    pub sync_profile: bool,
    /// Whether the issuer's users may add other ways to sign in.
    pub passwords: bool,
    /// How long a session's devices are still notified after it has expired.
    pub push_ttl_ms: u64,
    /// If set, the issuer's key source must be its [`super::discovery_url`].
    pub client: Option<OpenIdClient>,
    /// The domains whose verified addresses link to imported accounts.
    #[doc(hidden)]
    pub link_imported: Vec<String>,
    /// Whether an address that the issuer has verified counts as confirmed. `None` means that it does with a `client`.
    #[doc(hidden)]
    pub trust_email: Option<bool>,
    /// Whether a new user's name ends before its `@`.
    #[doc(hidden)]
    pub drop_domain: bool,
    /// Rooms, each with the condition for being a member.
    #[doc(hidden)]
    pub rooms: Vec<(String, Condition)>,
    /// Whether the sessions of Matrix apps are renewed at the issuer. `None` means that they are without a `session_ttl`.
    #[doc(hidden)]
    pub renew: Option<bool>,
    /// Whether each sign-in makes the person's earlier refresh token invalid.
    #[doc(hidden)]
    pub one_refresh_token: bool,
}

impl IssuerOptions {
    pub(crate) fn trusts_email(&self) -> bool {
        self.trust_email.unwrap_or(self.client.is_some())
    }
}

impl Default for IssuerOptions {
    fn default() -> Self {
        Self {
            aliases: Vec::new(),
            audience_claim: None,
            subject_claim: None,
            require: None,
            admin: None,
            guests: Guests::None,
            sync_profile: false,
            passwords: true,
            push_ttl_ms: 0,
            client: None,
            link_imported: Vec::new(),
            trust_email: None,
            drop_domain: false,
            rooms: Vec::new(),
            renew: None,
            one_refresh_token: false,
        }
    }
}

/// Holds if a claim is one of `values`, or is a list with one of them. Without values, it holds if the claim is true.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Condition {
    pub claim: String,
    pub values: Vec<String>,
}

impl Condition {
    pub fn new(claim: String, values: Vec<String>) -> Self {
        Self { claim, values }
    }
}

/// Which of an issuer's users are guests.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Guests {
    None,
    AllNew,
    If(Condition),
}

impl Guests {
    pub(super) fn condition(&self) -> Option<&Condition> {
        match self {
            Guests::If(condition) => Some(condition),
            Guests::None | Guests::AllNew => None,
        }
    }
}

/// The cluster's registration at an OpenID Connect provider.
#[derive(Clone, PartialEq, Eq, Default)]
#[non_exhaustive]
pub struct OpenIdClient {
    /// The issuer's name in URLs.
    pub name: String,
    /// The issuer's name on a button.
    pub label: String,
    pub id: String,
    pub secret: String,
    /// The scopes to ask for besides `openid`.
    pub scopes: Vec<String>,
}

/// Omits the secret.
impl fmt::Debug for OpenIdClient {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut fields = f.debug_struct("OpenIdClient");
        fields.field("name", &self.name).field("id", &self.id);
        fields.finish_non_exhaustive()
    }
}

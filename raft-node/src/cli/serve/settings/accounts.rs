//! Settings that decide who may use a node and how users sign in.

use std::path::PathBuf;

use serde::Deserialize;

use crate::cli::serve::issuers::IssuerSettings;

#[derive(Debug, Default, clap::Args, Deserialize)]
#[command(next_help_heading = "Accounts")]
pub(crate) struct AccountSettings {
    /// With `on`, clients must sign in or use a token. With `open`, any client may act as any user or as root, the
    /// administrator, so `--client-addr` must be a loopback address such as 127.0.0.1 [default: open]
    #[arg(long, env = "QUORATE_AUTH", value_enum)]
    pub(crate) auth: Option<Auth>,
    /// Allow `--auth open` with a `--client-addr` that is not a loopback address. Anyone who can connect is then the
    /// administrator [default: false]
    #[arg(long, env = "QUORATE_INSECURE_LISTEN", value_name = "BOOL", num_args = 0..=1, require_equals = true,
          default_missing_value = "true")]
    pub(crate) insecure_listen: Option<bool>,
    /// File with root's token, which must be the same on all nodes. `--auth on` requires this file, or the token itself
    /// in `QUORATE_ROOT_TOKEN`. If both are set, the node uses only the file. A token has 32 to 1024 visible ASCII
    /// characters. The file may hold up to eight tokens, one on each line [example: /etc/quorate/root-token]
    #[arg(long, env = "QUORATE_ROOT_TOKEN_FILE", value_name = "FILE")]
    pub(crate) root_token_file: Option<PathBuf>,
    /// With `open`, anyone may create an account with a password, without having a token. `open` requires `--auth on`
    /// [default: closed]
    #[arg(long, env = "QUORATE_SIGN_UP", value_enum)]
    pub(crate) sign_up: Option<SignUp>,
    /// How long a user stays signed in, such as 90s, 15m or 12h; from 1 second to 366 days. A Matrix client extends its
    /// session by using it. For sessions from an external identity provider, set `session_ttl` in that provider's
    /// `issuer` table in the configuration file instead [default: 30d]
    #[arg(long, env = "QUORATE_SESSION_TTL", value_name = "TIME")]
    pub(crate) session_ttl: Option<String>,
    /// Attempts to sign in or sign up that one address may make per second at each node. A burst of 20 times this
    /// number is allowed. Sign-ins with a passkey or with an identity provider's token do not count [default: 5]
    #[arg(long, env = "QUORATE_SIGN_IN_RATE", value_name = "N")]
    pub(crate) sign_in_rate: Option<u32>,
    /// Address at which people open the chat in a browser. If the nodes are behind a reverse proxy, give the proxy's
    /// address. OpenID Connect providers redirect users to this address after sign-in. Passkeys are tied to its domain,
    /// and stop working if the domain changes. Requires `--auth on` [example: `https://chat.example.org`]
    #[arg(long, env = "QUORATE_PUBLIC_URL", value_name = "ORIGIN")]
    pub(crate) public_url: Option<String>,
    /// Web page on which users find help and the operator's contact details. The Matrix API publishes this URL, also to
    /// people who are not signed in [example: `https://example.org/help`]
    #[arg(long, env = "QUORATE_SUPPORT_PAGE", value_name = "URL")]
    pub(crate) support_page: Option<String>,
    /// External systems whose tokens sign users in. Only the file can have this setting.
    #[arg(skip)]
    pub(crate) issuer: Option<Vec<IssuerSettings>>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Auth {
    Open,
    On,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum SignUp {
    Open,
    Closed,
}

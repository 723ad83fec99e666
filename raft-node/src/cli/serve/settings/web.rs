//! Settings for reverse proxies, web pages of other origins, and the requests that a node sends.

use serde::Deserialize;

#[derive(Debug, Default, clap::Args, Deserialize)]
#[command(next_help_heading = "Proxies, browsers and notifications")]
pub(crate) struct WebSettings {
    /// Address or network of a reverse proxy, such as HAProxy, nginx or Caddy. The node takes the client's address from
    /// that proxy's `X-Forwarded-For` or `Forwarded` header. Without this setting, all clients behind a proxy have the
    /// proxy's address, and share one limit on sign-in attempts. May be repeated [example: 10.0.0.9]
    #[arg(long, env = "QUORATE_TRUSTED_PROXY", value_name = "CIDR", value_delimiter = ',')]
    pub(crate) trusted_proxy: Option<Vec<String>>,
    /// Origin whose web pages may call `/v1` from a browser (CORS). By default, only pages from the nodes themselves or
    /// from `--public-url` may call it. The listed origins can also receive the results of sign-ins, so list only those
    /// that you trust. Requires `--auth on`. May be repeated [example: `https://app.example.org`]
    #[arg(long, env = "QUORATE_CORS_ORIGIN", value_name = "ORIGIN", value_delimiter = ',')]
    pub(crate) cors_origin: Option<Vec<String>>,
    /// Private network that the node may reach for notifications, mail, hooks, message checks, Matrix bridges and the
    /// issuers that the cluster stores. Any user can then make the node send requests to that network. By default, the
    /// node sends only to public addresses. May be repeated [example: 10.1.0.0/16]
    #[arg(long, env = "QUORATE_OUTGOING_ALLOW", value_name = "CIDR", value_delimiter = ',')]
    pub(crate) outgoing_allow: Option<Vec<String>>,
    /// Private network from which the node may fetch previews of links. Any user can then read the titles, descriptions
    /// and pictures of web pages in that network. May be repeated [example: 10.2.0.0/16]
    #[arg(long, env = "QUORATE_PREVIEW_ALLOW", value_name = "CIDR", value_delimiter = ',')]
    pub(crate) preview_allow: Option<Vec<String>>,
    /// HTTP proxy for notifications, hooks, message checks, Matrix bridges and link previews. If the proxy needs a
    /// login, put `USER:PASSWORD@` before the host. The node resolves each host name itself, checks that the IP address
    /// is allowed, and asks the proxy to connect to it. By default, the node connects directly
    /// [example: `http://proxy.example.org:3128`]
    #[allow(
        rustdoc::broken_intra_doc_links,
        reason = "the brackets hold the example, not a link"
    )]
    #[arg(long, env = "QUORATE_OUTGOING_PROXY", value_name = "URL", hide_env_values = true)]
    pub(crate) outgoing_proxy: Option<String>,
    /// Give the proxy host names instead of addresses. Use this if the proxy allows hosts by name, or if the node cannot
    /// resolve public names. The proxy must then refuse private addresses itself [default: false]
    #[arg(long, env = "QUORATE_OUTGOING_PROXY_RESOLVES", value_name = "BOOL", num_args = 0..=1, require_equals = true,
          default_missing_value = "true")]
    pub(crate) outgoing_proxy_resolves: Option<bool>,
    /// Domain, address or network that the node reaches without the proxy. It is compared with the host in the URL. A
    /// domain includes its subdomains. May be repeated [example: corp.example.org]
    #[arg(long, env = "QUORATE_OUTGOING_NO_PROXY", value_name = "HOST", value_delimiter = ',')]
    pub(crate) outgoing_no_proxy: Option<Vec<String>>,
    /// A `mailto:` or `https:` URL at which the push services of browsers can contact you. Apple's service requires a
    /// public domain name in this URL. By default, the node sends `mailto:nobody@example.com`
    /// [example: `mailto:ops@example.org`]
    #[allow(
        rustdoc::broken_intra_doc_links,
        reason = "the brackets hold the example, not a link"
    )]
    #[arg(long, env = "QUORATE_PUSH_CONTACT", value_name = "URL")]
    pub(crate) push_contact: Option<String>,
    /// Leave the text of messages and the names of their files out of all mails. A digest then says only who has written
    /// in which room [default: false]
    #[arg(long, env = "QUORATE_MAIL_HIDE_TEXT", value_name = "BOOL", num_args = 0..=1, require_equals = true,
          default_missing_value = "true")]
    pub(crate) mail_hide_text: Option<bool>,
    /// Let people connect assistants, and bots use their keys, at `/mcp`. Requires `--public-url` and cluster version 7
    /// [default: false]
    #[arg(long, env = "QUORATE_MCP", value_name = "BOOL", num_args = 0..=1, require_equals = true,
          default_missing_value = "true")]
    pub(crate) mcp: Option<bool>,
}

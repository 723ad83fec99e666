//! The name at which people open the chat: from the flags of `init`, or from the cluster that is restored.

use quorate_cli::terminal::exit::Failure;
use quorate_client::Client;
use raft_node::backup::restore::inherited::{Inherited, SITE_KEY, Site};
use reqwest::Url;
use serde_json::json;
use toml::Table;

use super::local::LocalNode;

const LETS_ENCRYPT: &str = "https://acme-v02.api.letsencrypt.org/directory";
const HTTPS_PORT: u16 = 443;

#[derive(Debug, clap::Args)]
pub(super) struct DomainArgs {
    /// Domain name at which people open the chat. It must point to this machine. The cluster gets its certificate from
    /// an ACME server (by default Let's Encrypt), and accepts that server's terms of service. With --behind-proxy, the
    /// name points to the proxy instead, and no ACME server is used. Without --domain, browsers show a certificate
    /// warning [default: after a restore, the former cluster's]
    #[arg(long, value_name = "NAME", value_parser = parse_domain)]
    domain: Option<String>,
    /// The ACME server, or `off` if you bring your own certificate [default: the former cluster's after a restore, else
    /// `https://acme-v02.api.letsencrypt.org/directory`]
    #[arg(long, value_name = "URL", requires = "named")]
    acme_directory: Option<String>,
    /// IP addresses of a reverse proxy that serves the domain and holds the domain's certificate. The node then listens
    /// on port 7101 by default
    #[arg(
        long,
        value_name = "IP,…",
        value_delimiter = ',',
        requires = "named",
        conflicts_with = "acme_directory"
    )]
    behind_proxy: Vec<String>,
    /// Do not check that the domain points to this machine. Behind some routers, the check fails although the domain is
    /// right
    #[arg(long, requires = "named")]
    pub(super) skip_dns_check: bool,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Domain {
    pub(super) name: String,
    /// Whether the name is the former cluster's. Its DNS records may still lead to the lost machines.
    pub(super) is_inherited: bool,
    /// The port of the former cluster's URL.
    port: u16,
    acme_directory: Option<String>,
    acme_email: Option<String>,
    proxies: Vec<String>,
}

impl DomainArgs {
    /// Returns the domain. What the flags leave open is as in the `former` cluster, if this restores one.
    pub(super) fn choose(&self, former: Option<&Inherited>) -> Result<Option<Domain>, Failure> {
        let site = former.and_then(|it| it.site.as_ref());
        let stored = former.and_then(|it| it.settings.get("public-url"));
        let url = stored
            .or(site.map(|site| &site.url))
            .and_then(|url| Url::parse(url).ok());
        let inherited = url.as_ref().and_then(Url::domain);
        let Some(name) = self.domain.as_deref().or(inherited) else {
            return Ok(None);
        };
        let is_same = Some(name) == inherited;
        let site = site.filter(|_| is_same);
        let (acme_directory, proxies) = match (&self.acme_directory, site) {
            _ if !self.behind_proxy.is_empty() => (None, self.behind_proxy.clone()),
            (Some(given), _) => (Some(given.clone()).filter(|it| it != "off"), Vec::new()),
            (None, Some(site)) => (site.acme_directory.clone(), site.proxies.clone()),
            // Only an operator may accept the terms of an ACME server.
            (None, None) if self.domain.is_none() => {
                return Err(Failure::Usage(format!(
                    "the backup does not say how {name} was served: add --domain {name} for a certificate from Let's \
                     Encrypt, or else --acme-directory or --behind-proxy"
                )));
            }
            (None, None) => (Some(LETS_ENCRYPT.to_owned()), Vec::new()),
        };
        Ok(Some(Domain {
            name: name.to_owned(),
            is_inherited: self.domain.is_none(),
            port: url
                .as_ref()
                .filter(|_| is_same)
                .and_then(Url::port)
                .unwrap_or(HTTPS_PORT),
            acme_email: site.and_then(|site| site.acme_email.clone()),
            acme_directory,
            proxies,
        }))
    }
}

impl Domain {
    /// Returns the port at which the nodes serve the name by default, or `None` if a proxy serves it.
    pub(super) fn served_port(&self) -> Option<u16> {
        self.proxies.is_empty().then_some(self.port)
    }

    pub(super) fn settings(&self, client_port: u16) -> Table {
        let (name, mut settings) = (&self.name, Table::new());
        let mut set = |key: &str, value: toml::Value| settings.insert(key.to_owned(), value);
        let url = match self.served_port().map_or(self.port, |_| client_port) {
            HTTPS_PORT => format!("https://{name}"),
            port => format!("https://{name}:{port}"),
        };
        set("public_url", url.into());
        set("push_contact", format!("https://{name}").into());
        if !self.proxies.is_empty() {
            set("trusted_proxy", self.proxies.clone().into());
        }
        if let Some(directory) = &self.acme_directory {
            set("acme_directory", directory.clone().into());
            if let Some(email) = &self.acme_email {
                set("acme_email", email.clone().into());
            }
        }
        settings
    }
}

/// Records in the cluster, and so in its backups, how this machine serves the domain.
pub(super) async fn record(node: &LocalNode, client: &Client) -> Result<(), Failure> {
    if node.keys.domain.is_some() {
        let (acme, proxies) = (node.keys.acme.as_ref(), &node.config.accounts.trusted_proxies);
        let site = Site {
            url: node.url.clone(),
            acme_directory: acme.map(|acme| acme.directory.clone()),
            acme_email: acme.and_then(|acme| acme.email.clone()),
            proxies: proxies.iter().map(ToString::to_string).collect(),
        };
        client.put_data(SITE_KEY, json!(site)).await?;
    }
    Ok(())
}

/// Also takes a pasted URL, capitals, a final dot and international letters.
fn parse_domain(text: &str) -> Result<String, String> {
    let bare = text.split_once("://").map_or(text, |(_, rest)| rest).trim();
    let url = Url::parse(&format!("https://{bare}")).ok();
    let url = url.filter(|url| url.port().is_none() && url.path() == "/" && url.username().is_empty());
    let domain = url.as_ref().and_then(Url::domain);
    let domain = domain.and_then(|it| crate::cli::cert::host(it.trim_end_matches('.')).ok());
    domain.ok_or_else(|| "expected one name without a port or a path, such as chat.example.com".to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_restore_serves_the_domain_as_before_unless_flags_say_otherwise() {
        let mut former = Inherited {
            site: Some(Site {
                url: "https://old.example".to_owned(),
                acme_directory: None,
                acme_email: None,
                proxies: vec!["10.0.0.9/32".to_owned()],
            }),
            ..Inherited::default()
        };
        let url = "https://chat.example:8443";
        former.settings.insert("public-url".to_owned(), url.to_owned());
        let settings = |domain: Option<&str>, acme_directory: Option<&str>| {
            let flags = DomainArgs {
                domain: domain.map(str::to_owned),
                acme_directory: acme_directory.map(str::to_owned),
                behind_proxy: Vec::new(),
                skip_dns_check: false,
            };
            let domain = flags.choose(Some(&former)).ok().flatten().expect("there is a domain");
            let all = domain.settings(domain.served_port().unwrap_or(7101));
            let text = |key: &str| all.get(key).and_then(toml::Value::as_str).map(str::to_owned);
            (
                text("public_url"),
                text("acme_directory"),
                all.contains_key("trusted_proxy"),
            )
        };
        let some = |text: &str| Some(text.to_owned());
        assert_eq!(settings(None, None), (some(url), None, true));
        assert_eq!(settings(None, Some("off")), (some(url), None, false));
        let moved = (some("https://new.example"), some(LETS_ENCRYPT), false);
        assert_eq!(settings(Some("new.example"), None), moved);
    }

    #[test]
    fn a_domain_is_read_as_people_type_it() {
        for text in ["Chat.Example.com", "https://chat.example.com/", " chat.example.com. "] {
            assert_eq!(parse_domain(text).as_deref(), Ok("chat.example.com"), "{text}");
        }
        assert_eq!(parse_domain("bücher.example").as_deref(), Ok("xn--bcher-kva.example"));
        for text in [
            "",
            "10.0.0.1",
            "*.example.com",
            "a.example:8443",
            "a.example/chat",
            "a.example,b.example",
            "me@a.example",
        ] {
            assert!(parse_domain(text).is_err(), "{text}");
        }
    }
}

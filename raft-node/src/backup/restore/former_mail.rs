//! A new epoch removes the SMTP server. A restore keeps the command that sets it again, without the secrets.

use std::time::Duration;

use quorate_cli::cluster::doctor::restore::FORMER_MAIL_KEY;
use quorate_cli::terminal::exit::Failure;
use quorate_cli::terminal::output::quote_for_shell;
use quorate_names::duration;
use quorate_state_machine::PutData;
use quorate_state_machine::accounts::mail::server::{GetMailServer, Oauth, OauthGrant, Security, Setting};
use quorate_storage::state::{RocksState, StateStore};
use serde_json::json;

use super::apply_as_root;
use crate::consensus::internal_command::query_as_root;

/// Returns the command, if the state has a server. Call it before the new epoch begins.
pub(super) fn read(state: &RocksState) -> Result<Option<String>, Failure> {
    let row = state.read_once(|view| query_as_root(view, GetMailServer));
    Ok(row.map_err(Failure::local)?.flatten().map(|it| command(&it.setting)))
}

pub(super) fn keep(state: &RocksState, command: &str) -> Result<(), Failure> {
    let (key, value) = (FORMER_MAIL_KEY.to_owned(), Some(json!(command).to_string()));
    // If root's data is full, only the reminder is lost.
    apply_as_root(state, PutData { key, value }.into()).map(drop)
}

/// Returns the server's host from a kept command.
pub(super) fn host_in(command: &str) -> Option<&str> {
    Some(
        command
            .strip_prefix("quorate mail set ")?
            .split(' ')
            .next()?
            .trim_matches('\''),
    )
}

fn command(Setting { server, access }: &Setting) -> String {
    let security = match server.security {
        Security::Tls => "tls",
        Security::StartTls => "starttls",
        Security::Plain => "none",
    };
    let login = server.login.as_ref().map(|login| quote_for_shell(&login.user));
    format!(
        "quorate mail set {} --port {} --security {security} --sender {} --base-url {} --digest-after {}{}{}{}",
        quote_for_shell(&server.host),
        server.port,
        quote_for_shell(&server.from),
        quote_for_shell(&server.base_url),
        duration::format(Duration::from_millis(server.digest_after_ms)),
        login.map_or(String::new(), |user| format!(" --login {user} --password-file FILE")),
        access.oauth.as_ref().map_or(String::new(), oauth_flags),
        access.certificate.as_ref().map_or("", |_| " --certificate FILE")
    )
}

fn oauth_flags(oauth: &Oauth) -> String {
    let client = format!(
        "--oauth-client-id {} --oauth-secret-file FILE",
        quote_for_shell(&oauth.client_id)
    );
    let grant = match oauth.grant {
        OauthGrant::ClientCredentials { .. } => client,
        OauthGrant::RefreshToken { .. } => client + " --oauth-refresh-token-file FILE",
        OauthGrant::ServiceAccount { .. } => "--oauth-service-account FILE".to_owned(),
    };
    let scope = oauth.scope.as_deref().map(quote_for_shell);
    format!(
        " --login {} --oauth-token-url {} {grant}{}",
        quote_for_shell(&oauth.user),
        quote_for_shell(&oauth.token_url),
        scope.map_or(String::new(), |scope| format!(" --oauth-scope {scope}"))
    )
}

#[cfg(test)]
mod tests {
    use quorate_state_machine::accounts::mail::server::Secret;

    use super::*;

    #[test]
    fn each_grant_gets_its_flags_and_no_secret() {
        let secret = || Secret("sesame".to_owned());
        let client = "--oauth-client-id id --oauth-secret-file FILE";
        for (grant, flags) in [
            (OauthGrant::ClientCredentials { secret: secret() }, client),
            (
                OauthGrant::RefreshToken {
                    secret: secret(),
                    token: secret(),
                },
                &format!("{client} --oauth-refresh-token-file FILE"),
            ),
            (
                OauthGrant::ServiceAccount {
                    key_id: "1".to_owned(),
                    key: secret(),
                },
                "--oauth-service-account FILE",
            ),
        ] {
            let oauth = Oauth {
                user: "chat".to_owned(),
                token_url: "https://a.test/?a&b".to_owned(),
                client_id: "id".to_owned(),
                scope: Some("one two".to_owned()),
                grant,
            };
            assert_eq!(
                oauth_flags(&oauth),
                format!(" --login chat --oauth-token-url 'https://a.test/?a&b' {flags} --oauth-scope 'one two'")
            );
        }
    }
}

//! One connection to the SMTP server. Like all outgoing ones, it reaches only the addresses that the operator allows.

use std::error::Error;
use std::net::SocketAddr;
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use lettre::Message;
use lettre::transport::smtp::Error as SmtpError;
use lettre::transport::smtp::authentication::{Credentials, Mechanism};
use lettre::transport::smtp::client::{AsyncSmtpConnection, TlsParameters};
use lettre::transport::smtp::commands::{Data, Mail, Rcpt, Rset};
use lettre::transport::smtp::extension::{ClientId, Extension, MailBodyParameter, MailParameter};
use quorate_state_machine::accounts::mail::server::{Login, Security, Setting};
use tokio::time::timeout;

use super::oauth::TokenCache;
use super::refusals::{self, Stage, Verdict};
use super::trust;
use crate::outgoing::Outgoing;

/// The time for opening a connection, and for each mail. Servers delay their greeting on purpose, and scan mails.
const TIMEOUT: Duration = Duration::from_secs(60);
/// The time for reaching one of the server's addresses.
const ADDRESS_TIMEOUT: Duration = Duration::from_secs(15);
const QUIT_TIMEOUT: Duration = Duration::from_secs(1);

pub(super) struct Connection(Box<AsyncSmtpConnection>);

#[derive(Debug, Clone)]
pub(super) struct Failure {
    pub(super) verdict: Verdict,
    /// It may quote the recipient or the mail, so it is not for the log.
    pub(super) reason: String,
    /// The code of the server's answer, if it gave one.
    pub(super) code: Option<u16>,
    /// Whether the server had been given the recipient. Then the mail may be the cause, whatever the verdict is.
    pub(super) is_during_mail: bool,
}

impl Failure {
    pub(super) fn new(verdict: Verdict, reason: &str) -> Self {
        Self {
            verdict,
            reason: refusals::bounded(reason),
            code: None,
            is_during_mail: false,
        }
    }

    fn of(stage: Stage, error: &SmtpError, secrets: &[&str]) -> Self {
        let what = match stage {
            Stage::Opening => "failed to connect: ",
            Stage::SignIn => "the server refuses the sign-in: ",
            Stage::Sender | Stage::Recipient | Stage::Content => "",
        };
        let Some(code) = error.status() else {
            let what = if what.is_empty() {
                "the connection has failed: "
            } else {
                what
            };
            return Self::new(
                Verdict::Connection,
                &format!("{what}{}", refusals::without_secrets(&cause(error), secrets)),
            );
        };
        let reply = format!("{code} {}", cause(error));
        let reason = format!("{what}{}", refusals::without_secrets(&reply, secrets));
        Self {
            code: Some(code.into()),
            ..Self::new(refusals::classify(stage, &reply), &reason)
        }
    }
}

impl Connection {
    pub(super) async fn open(
        outgoing: &Outgoing,
        setting: &Setting,
        tokens: &mut TokenCache,
        now_ms: u64,
    ) -> Result<Self, Failure> {
        let (host, port) = (&setting.server.host, setting.server.port);
        let addresses = outgoing.addresses_of(host, port).await;
        let addresses =
            addresses.map_err(|why| Failure::new(Verdict::Unreachable, &format!("cannot reach {host}: {why}")))?;
        let mut bearer = None;
        if let Some(oauth) = &setting.access.oauth {
            bearer = Some((&oauth.user, tokens.get(outgoing, oauth, now_ms / 1000).await?));
        }
        let opening = async {
            let mut connection = connect(setting, &addresses).await?;
            if let Some(login) = &setting.server.login {
                connection.sign_in(login).await?;
            }
            if let Some((user, (token, is_cached))) = bearer
                && let Err(mut failure) = connection.sign_in_with_token(user, &token).await
            {
                *tokens = TokenCache::default();
                // The token may have been revoked, so a new one is tried soon.
                if is_cached && failure.code == Some(535) {
                    failure.verdict = Verdict::Connection;
                }
                return Err(failure);
            }
            Ok(connection)
        };
        let late = "the server did not answer in time: check the port, and whether it expects tls or starttls";
        let opened = timeout(TIMEOUT, Box::pin(opening)).await;
        opened.unwrap_or_else(|_| Err(Failure::new(Verdict::Connection, late)))
    }

    async fn sign_in(&mut self, Login { user, password }: &Login) -> Result<(), Failure> {
        let mechanisms = [Mechanism::Plain, Mechanism::Login];
        if self.0.server_info().get_auth_mechanism(&mechanisms).is_none() {
            let why = "the server takes no password: it offers neither AUTH PLAIN nor AUTH LOGIN";
            return Err(Failure::new(Verdict::Account, why));
        }
        let credentials = Credentials::new(user.clone(), password.clone());
        let [plain, alone] = [&format!("\0{user}\0{password}"), password].map(|secret| STANDARD.encode(secret));
        let answer = self.0.auth(&mechanisms, &credentials).await.map(drop);
        answer.map_err(|error| Failure::of(Stage::SignIn, &error, &[&plain, &alone, password]))
    }

    async fn sign_in_with_token(&mut self, user: &str, token: &str) -> Result<(), Failure> {
        if !self.0.server_info().supports_auth_mechanism(Mechanism::Xoauth2) {
            return Err(Failure::new(Verdict::Account, "the server does not offer AUTH XOAUTH2"));
        }
        let encoded = STANDARD.encode(format!("user={user}\x01auth=Bearer {token}\x01\x01"));
        let mut answer = self.0.command(format!("AUTH XOAUTH2 {encoded}\r\n")).await;
        // Gmail sends a challenge if it refuses the token, and gives its reason after an empty line.
        if answer.as_ref().is_ok_and(|reply| reply.has_code(334)) {
            answer = self.0.command("\r\n").await;
        }
        match answer.map_err(|error| Failure::of(Stage::SignIn, &error, &[&encoded, token]))? {
            reply if reply.has_code(235) => Ok(()),
            reply => Err(unexpected(reply.code())),
        }
    }

    /// After a failure, the connection can be used only if [`Self::reset`] succeeds.
    pub(super) async fn send(&mut self, message: &Message) -> Result<(), Failure> {
        let mut stage = Stage::Sender;
        let sent = timeout(TIMEOUT, Box::pin(self.transfer(message, &mut stage))).await;
        let late = "the server did not take the mail in time";
        let sent = sent.unwrap_or_else(|_| Err(Failure::new(Verdict::Connection, late)));
        sent.map_err(|failure| Failure {
            is_during_mail: refusals::OF_ONE_MAIL.contains(&stage),
            ..failure
        })
    }

    /// The library's own function neither tells which step has failed, nor keeps the connection.
    async fn transfer(&mut self, message: &Message, reached: &mut Stage) -> Result<(), Failure> {
        let (envelope, bytes) = (message.envelope(), message.formatted());
        let at = |stage| move |error| Failure::of(stage, &error, &[]);
        let is_8_bit = !bytes.is_ascii() && self.0.server_info().supports_feature(Extension::EightBitMime);
        let options = Vec::from_iter(is_8_bit.then_some(MailParameter::Body(MailBodyParameter::EightBitMime)));
        let from = Mail::new(envelope.from().cloned(), options);
        self.0.command(from).await.map_err(at(Stage::Sender))?;
        *reached = Stage::Recipient;
        for to in envelope.to() {
            let to = Rcpt::new(to.clone(), Vec::new());
            self.0.command(to).await.map_err(at(Stage::Recipient))?;
        }
        *reached = Stage::Content;
        let ready = self.0.command(Data).await.map_err(at(Stage::Content))?;
        // Otherwise the server would read the mail as commands.
        if !ready.has_code(354) {
            return Err(unexpected(ready.code()));
        }
        match self.0.message(&bytes).await.map_err(at(Stage::Content))?.code() {
            code if u16::from(code) < 300 => Ok(()),
            code => Err(unexpected(code)),
        }
    }

    /// Ends a refused mail. Returns whether the server takes another.
    pub(super) async fn reset(&mut self) -> bool {
        matches!(timeout(TIMEOUT, self.0.command(Rset)).await, Ok(Ok(reply)) if reply.has_code(250))
    }

    pub(super) async fn close(mut self) {
        let _ = timeout(QUIT_TIMEOUT, self.0.abort()).await;
    }
}

fn unexpected(code: impl std::fmt::Display) -> Failure {
    Failure::new(
        Verdict::Connection,
        &format!("the server has answered with the unexpected code {code}"),
    )
}

/// Returns a connection that is encrypted and trusted, unless the setting asks for a plain one.
async fn connect(Setting { server, access }: &Setting, addresses: &[SocketAddr]) -> Result<Connection, Failure> {
    let failed = |error: SmtpError| Failure::of(Stage::Opening, &error, &[]);
    // The library takes no verifier. It still checks that the server owns its certificate, and nothing but `EHLO` is
    // sent before `trust` has checked the rest.
    let tls = TlsParameters::builder(server.host.clone())
        .dangerous_accept_invalid_certs(true)
        .dangerous_accept_invalid_hostnames(true)
        .build_rustls()
        .map_err(failed)?;
    let site = super::site(server);
    let hello = site.parse().map_or(ClientId::Domain(site), ClientId::Ipv4);
    let at_once = (server.security == Security::Tls).then(|| tls.clone());
    let connecting = AsyncSmtpConnection::connect_tokio1(addresses, Some(ADDRESS_TIMEOUT), &hello, at_once, None);
    let mut connection = Box::new(
        Box::pin(connecting)
            .await
            .map_err(|error| match is_unreachable(&error) {
                true => {
                    let why = format!(
                        "failed to connect to {}:{}: {}",
                        server.host,
                        server.port,
                        cause(&error)
                    );
                    Failure::new(Verdict::Unreachable, &why)
                }
                false => failed(error),
            })?,
    );
    if server.security == Security::StartTls {
        Box::pin(connection.starttls(tls, &hello)).await.map_err(failed)?;
    }
    if server.security != Security::Plain {
        let chain = connection.certificate_chain().map_err(failed)?;
        let (host, given) = (server.host.clone(), access.certificate.clone());
        let checked = tokio::task::spawn_blocking(move || trust::check(chain, &host, given.as_deref())).await;
        let checked = checked.unwrap_or_else(|error| Err(error.to_string()));
        checked.map_err(|why| Failure::new(Verdict::Connection, &why))?;
    }
    Ok(Connection(connection))
}

fn is_unreachable(error: &SmtpError) -> bool {
    use std::io::ErrorKind::{ConnectionRefused, HostUnreachable, NetworkUnreachable, TimedOut};
    let kind = error
        .source()
        .and_then(|it| it.downcast_ref())
        .map(std::io::Error::kind);
    matches!(
        kind,
        Some(ConnectionRefused | HostUnreachable | NetworkUnreachable | TimedOut)
    )
}

fn cause(mut error: &(dyn Error + 'static)) -> String {
    while let Some(source) = error.source() {
        error = source;
    }
    match error.to_string() {
        text if text.contains("InvalidContentType") => "this port has no TLS from the start: try starttls".to_owned(),
        text => text,
    }
}

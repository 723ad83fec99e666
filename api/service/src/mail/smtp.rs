//! One connection to the SMTP server. Like all outgoing ones, it reaches only the addresses that the operator allows.

use std::error::Error;
use std::time::Duration;

use lettre::Message;
use lettre::transport::smtp::authentication::{Credentials, Mechanism};
use lettre::transport::smtp::client::{AsyncSmtpConnection, TlsParameters};
use lettre::transport::smtp::extension::ClientId;
use quorate_state_machine::accounts::mail::server::{Security, Server};
use tokio::time::timeout;

use crate::outgoing::Outgoing;

/// The status codes of RFC 3463 which say that the recipient does not exist.
const NO_RECIPIENT: [&str; 4] = ["5.1.1 ", "5.1.2 ", "5.1.3 ", "5.1.10 "];
const QUIT_TIMEOUT: Duration = Duration::from_secs(1);

pub(super) struct Connection {
    inner: Box<AsyncSmtpConnection>,
    /// The time for opening the connection, and for each mail.
    limit: Duration,
}

pub(super) struct Failure {
    /// It may quote the recipient or the mail, so it is not for the log.
    pub(super) cause: String,
    /// The code of the server's answer, if it gave one.
    pub(super) code: Option<String>,
    pub(super) is_permanent: bool,
}

impl Failure {
    pub(super) fn has_no_recipient(&self) -> bool {
        self.is_permanent && NO_RECIPIENT.iter().any(|code| self.cause.contains(code))
    }

    /// Servers refuse all mails with a permanent code if the login is missing, or the account's daily limit is reached.
    pub(super) fn concerns_all_mails(&self) -> bool {
        self.code.as_deref() == Some("530") || self.cause.contains("5.4.5 ")
    }
}

impl Connection {
    pub(super) async fn open(outgoing: &Outgoing, server: &Server, limit: Duration) -> Result<Self, String> {
        let late = "the server did not answer in time: check the port, and whether it expects tls or starttls";
        let inner = timeout(limit, Box::pin(connect(outgoing, server, limit / 2)))
            .await
            .map_err(|_| late)??;
        Ok(Self { inner, limit })
    }

    /// The connection cannot be used after a failure.
    pub(super) async fn send(&mut self, message: &Message) -> Result<(), Failure> {
        let bytes = message.formatted();
        match timeout(self.limit, Box::pin(self.inner.send(message.envelope(), &bytes))).await {
            Ok(Ok(_)) => Ok(()),
            Ok(Err(error)) => Err(Failure {
                cause: format!("the server did not take the mail: {error}"),
                code: error.status().map(|code| code.to_string()),
                is_permanent: error.is_permanent(),
            }),
            Err(_) => Err(Failure {
                cause: "the server did not take the mail in time".to_owned(),
                code: None,
                is_permanent: false,
            }),
        }
    }

    pub(super) async fn close(mut self) {
        let _ = timeout(QUIT_TIMEOUT, self.inner.abort()).await;
    }
}

async fn connect(
    outgoing: &Outgoing,
    server: &Server,
    per_address: Duration,
) -> Result<Box<AsyncSmtpConnection>, String> {
    let Server { host, port, .. } = server;
    let addresses = outgoing.addresses_of(host, *port).await;
    let addresses = addresses.map_err(|why| format!("cannot reach {host}: {why}"))?;
    let (at_once, later) = match server.security {
        Security::Tls => (Some(tls(host.clone()).await?), None),
        Security::StartTls => (None, Some(tls(host.clone()).await?)),
        Security::Plain => (None, None),
    };
    let site = super::site(server);
    let hello = site.parse().map_or(ClientId::Domain(site), ClientId::Ipv4);
    let connecting =
        AsyncSmtpConnection::connect_tokio1(addresses.as_slice(), Some(per_address), &hello, at_once, None);
    let connected = Box::pin(connecting).await.map(Box::new);
    let mut connection = connected.map_err(|error| format!("failed to connect to {host}:{port}: {}", cause(&error)))?;
    if let Some(tls) = later {
        let started = Box::pin(connection.starttls(tls, &hello)).await;
        started.map_err(|error| format!("failed to start TLS: {}", cause(&error)))?;
    }
    if let Some(login) = &server.login {
        let credentials = Credentials::new(login.user.clone(), login.password.clone());
        let answer = connection
            .auth(&[Mechanism::Plain, Mechanism::Login], &credentials)
            .await;
        // The server's own words could repeat the password.
        answer.map_err(|error| match error.status() {
            Some(code) => format!("the server refuses the user or the password ({code})"),
            None => "failed to sign in: the server must offer AUTH PLAIN or LOGIN".to_owned(),
        })?;
    }
    Ok(connection)
}

fn cause(mut error: &(dyn Error + 'static)) -> String {
    while let Some(source) = error.source() {
        error = source;
    }
    match error.to_string() {
        text if text.contains("InvalidContentType") => "this port has no TLS from the start: try starttls".to_owned(),
        text if text.contains("UnknownIssuer") => {
            "the certificate's authority is unknown: add it to the system's authorities on all nodes".to_owned()
        }
        text => text,
    }
}

/// Reads the system's certificate authorities.
async fn tls(host: String) -> Result<TlsParameters, String> {
    let built = tokio::task::spawn_blocking(move || TlsParameters::new(host)).await;
    built
        .map_err(|error| error.to_string())?
        .map_err(|error| error.to_string())
}

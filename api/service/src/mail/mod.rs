//! Sends e-mail. Start at `sender`, which runs on the leader. `letters` has the texts, and `smtp` the connection.
//! `refusals` says what a refusal is about, and `schedule` how long that has to wait.

mod letters;
pub mod oauth;
mod refusals;
mod schedule;
pub mod sender;
mod smtp;
mod trust;

use std::net::IpAddr;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use lettre::message::Mailbox;
use quorate_client::tls::pem;
use quorate_names::email;
use quorate_state_machine::accounts::mail::server::{Server, Setting};
use reqwest::Url;

use crate::Service;

/// Runs the checks of a setting that need no network, and brings its sender and its URL into canonical form.
pub fn check(server: &mut Server) -> Result<(), &'static str> {
    let is_name = server
        .host
        .chars()
        .all(|sign| sign.is_ascii_alphanumeric() || "-._".contains(sign));
    if server.host.is_empty() || !(is_name || server.host.parse::<IpAddr>().is_ok()) {
        return Err("host must be a name or an IP address, without a port");
    }
    server.from = sender(&server.from).ok_or("sender must be like chat@example.org or Chat <chat@example.org>")?;
    let url = Url::parse(&server.base_url).ok();
    let url = url.filter(|url| matches!(url.scheme(), "http" | "https") && !url.as_str().contains(['@', '?', '#']));
    let url = url.ok_or("base_url must be like https://chat.example.org")?;
    server.base_url = url.as_str().trim_end_matches('/').to_owned();
    Ok(())
}

/// Writes an international domain in ASCII, which every server takes.
fn sender(typed: &str) -> Option<String> {
    let typed = Some(typed.trim()).filter(|typed| !typed.contains(char::is_control))?;
    let tidy = match typed.strip_suffix('>').and_then(|rest| rest.rsplit_once('<')) {
        Some((name, address)) => format!("{name}<{}>", email::tidy(address)),
        None => email::tidy(typed),
    };
    let is_ascii = tidy.parse::<Mailbox>().ok()?.email.to_string().is_ascii();
    is_ascii.then_some(tidy)
}

/// Returns only the certificates of a PEM file, which may also hold a private key.
pub fn certificates(file: &str) -> Result<String, String> {
    let found = pem::certificates(file.as_bytes()).map_err(|why| format!("certificate: {why}"))?;
    let mut text = String::new();
    for der in found {
        x509_parser::parse_x509_certificate(&der).map_err(|_| "certificate: the file is damaged")?;
        text += "-----BEGIN CERTIFICATE-----\n";
        for line in der.chunks(48) {
            text += &(STANDARD.encode(line) + "\n");
        }
        text += "-----END CERTIFICATE-----\n";
    }
    Ok(text)
}

/// Sends a test mail from this node at once, even during a pause. The error is for the admin.
pub async fn test(service: &Service, setting: &Setting, to: &str, language: Option<&str>) -> Result<(), String> {
    let message = letters::test(&setting.server, to, language).ok_or("the address is not valid")?;
    let (mut tokens, now_ms) = (oauth::TokenCache::default(), service.replica.now_ms());
    let opened = smtp::Connection::open(&service.outgoing, setting, &mut tokens, now_ms).await;
    let mut connection = opened.map_err(|failure| failure.reason)?;
    let sent = connection.send(&message).await;
    tokio::spawn(connection.close());
    sent.map_err(|failure| format!("the server did not take the mail: {}", failure.reason))
}

/// Returns the host of the page, by which mails name the cluster.
fn site(server: &Server) -> String {
    let url = Url::parse(&server.base_url).ok();
    url.as_ref().and_then(Url::host_str).unwrap_or("localhost").to_owned()
}

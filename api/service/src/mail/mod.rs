//! Sends e-mail. Start at `sender`, which runs on the leader. `letters` has the texts, and `smtp` the connection.

mod letters;
pub(crate) mod sender;
mod smtp;

use std::net::IpAddr;
use std::time::Duration;

use lettre::message::Mailbox;
use quorate_state_machine::accounts::mail::server::Server;
use reqwest::Url;

use crate::Service;

/// A test ends before clients give up on their request.
const TEST_TIMEOUT: Duration = Duration::from_secs(8);

/// Runs the checks of a setting that need no network, and brings its URL into canonical form.
pub fn check(server: &mut Server) -> Result<(), &'static str> {
    let is_name = server
        .host
        .chars()
        .all(|sign| sign.is_ascii_alphanumeric() || "-._".contains(sign));
    if server.host.is_empty() || !(is_name || server.host.parse::<IpAddr>().is_ok()) {
        return Err("host must be a name or an IP address, without a port");
    }
    if server.from.contains(char::is_control) || server.from.parse::<Mailbox>().is_err() {
        return Err("sender must be like chat@example.org or Chat <chat@example.org>");
    }
    let url = Url::parse(&server.base_url).ok();
    let url = url.filter(|url| matches!(url.scheme(), "http" | "https") && !url.as_str().contains(['@', '?', '#']));
    let url = url.ok_or("base_url must be like https://chat.example.org")?;
    server.base_url = url.as_str().trim_end_matches('/').to_owned();
    Ok(())
}

/// Sends a test mail from this node at once. The error is for the admin.
pub async fn test(service: &Service, server: &Server, to: &str) -> Result<(), String> {
    let message = letters::test(server, to).ok_or("the address is not valid")?;
    let mut connection = smtp::Connection::open(&service.outgoing, server, TEST_TIMEOUT / 2).await?;
    connection.send(&message).await.map_err(|failure| failure.cause)?;
    tokio::spawn(connection.close());
    Ok(())
}

/// Returns the host of the page, by which mails name the cluster.
fn site(server: &Server) -> String {
    let url = Url::parse(&server.base_url).ok();
    url.as_ref().and_then(Url::host_str).unwrap_or("localhost").to_owned()
}

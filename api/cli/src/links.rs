//! The address of links that commands print for other people.

use quorate_client::Client;

use crate::terminal::exit::Failure;

/// Returns the cluster's public URL, if it has one. Prefer it to an endpoint: others may be unable to reach a single
/// node, or may not trust its certificate.
pub(crate) async fn public_url(client: &Client) -> Result<Option<String>, Failure> {
    match client.sign_in_methods().await {
        // The first releases have neither this route nor a public URL.
        Err(error) if error.code() == Some("not_found") => Ok(None),
        methods => Ok(methods?.public_url),
    }
}

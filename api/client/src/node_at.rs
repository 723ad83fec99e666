//! Finds out which node responds at a URL.

use std::time::Duration;

use crate::client::Client;
use crate::tls::{HTTP1, Trust};

/// Returns the id of the node at a client URL, or `None` if no Quorate node responds within the time limit.
pub async fn node_at(url: &str, within: Duration) -> Option<u64> {
    ask(url, within, reqwest::Client::builder().tls_certs_only([])).await
}

/// Like `node_at`, but also supports `https://` URLs, whose certificates it verifies against `trust`.
pub async fn node_at_trusting(url: &str, within: Duration, trust: &Trust) -> Option<u64> {
    let builder = reqwest::Client::builder().tls_backend_preconfigured(trust.config(HTTP1));
    ask(url, within, builder).await
}

impl Client {
    /// Like [`node_at_trusting`], with this client's trust and time limit. It sends no token.
    #[doc(hidden)]
    pub async fn node_at(&self, url: &str) -> Option<u64> {
        let within = self.options().attempt.min(self.options().deadline);
        ask_with(&self.shared.http, url, within).await
    }
}

async fn ask(url: &str, within: Duration, builder: reqwest::ClientBuilder) -> Option<u64> {
    let http = builder.no_proxy().redirect(reqwest::redirect::Policy::none());
    ask_with(&http.build().ok()?, url, within).await
}

async fn ask_with(http: &reqwest::Client, url: &str, within: Duration) -> Option<u64> {
    let answer = http.get(format!("{url}/livez")).timeout(within).send().await.ok()?;
    answer.headers().get("x-quorate-node")?.to_str().ok()?.parse().ok()
}

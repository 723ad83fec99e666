//! Whom a node trusts when it asks others at their client URLs: to join a cluster, and to see who answers there.

use quorate_client::{Trust, secret};

use crate::config::Tls;

/// The authorities of this machine, that of `--ca-file`, and the nodes' own. Read each time: it is seldom needed, and the
/// files may have changed.
///
/// # Errors
/// When a file cannot be read, or there is no authority at all.
pub fn trust(tls: &Tls) -> anyhow::Result<Trust> {
    let mut authorities = Vec::new();
    for file in tls.ca_file.iter().chain(tls.peer.iter().map(|peer| &peer.ca)) {
        let read = secret::read(file).map_err(anyhow::Error::msg)?;
        authorities.extend_from_slice(&secret::decoded(&read));
        authorities.push(b'\n');
    }
    Ok(Trust::system_and(&authorities)?)
}

//! The certificate authorities that a node trusts when it calls other nodes at their client URLs, to join a cluster or
//! to check which node answers there.

use quorate_client::{Trust, secret};

use crate::config::Tls;

/// Returns the system's authorities, plus those in `--ca-file` and `--peer-tls-ca`. The files are read on every call,
/// because calls are rare and the files may have changed.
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

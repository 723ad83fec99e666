//! Publishes a short digest of each key that all nodes must share, so that `quorate doctor` can compare them. The
//! metrics are global, because the root token's file is read outside the node.

use std::path::{Path, PathBuf};
use std::sync::LazyLock;
use std::time::Duration;

use prometheus::{IntGauge, IntGaugeVec, Opts, Registry};
use quorate_storage::block_in_place;
use sha2::{Digest, Sha256};

use super::backup_key;
use crate::tasks::FailureLog;

pub(crate) const ROOT_TOKEN: &str = "root token";
pub(crate) const BACKUP_KEY: &str = "backup key";
pub(super) const AUTHORITY_KEY: &str = "authority's key";
pub(super) const PUBLIC_CERTIFICATE: &str = "public certificate";

const METRIC: &str = "quorate_key_digest";
const POLL_INTERVAL: Duration = Duration::from_secs(1);

static DIGESTS: LazyLock<IntGaugeVec> = LazyLock::new(|| {
    let help = "A digest of a key that must be the same on all nodes. It is too short to reveal the key.";
    IntGaugeVec::new(Opts::new(METRIC, help), &["key"]).expect("the names are valid")
});
static REJECTED: LazyLock<IntGauge> = LazyLock::new(|| {
    let help = "1 while the file of the backup key is missing or invalid.";
    IntGauge::new("quorate_backup_key_file_rejected", help).expect("the name is valid")
});

pub(crate) fn register(registry: &Registry) -> prometheus::Result<()> {
    registry.register(Box::new(DIGESTS.clone()))?;
    registry.register(Box::new(REJECTED.clone()))
}

pub(super) async fn keep_reading_backup_key(file: PathBuf) {
    let mut failures = FailureLog::default();
    // A pipe can be read only once.
    while block_in_place(|| file.is_file() || !file.exists()) {
        let loaded = block_in_place(|| of_backup_key(&file)).map(|digest| set(BACKUP_KEY, digest));
        REJECTED.set(loaded.is_err().into());
        failures.report(loaded, "the file of the backup key is unusable");
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

pub(super) fn set(key: &str, digest: u16) {
    DIGESTS.with_label_values(&[key]).set(digest.into());
}

/// Anybody can read the metrics, so a digest has only 16 bits.
pub(super) fn of(content: impl AsRef<[u8]>) -> u16 {
    let digest = Sha256::new().chain_update(METRIC).chain_update(content).finalize();
    u16::from_be_bytes([digest[0], digest[1]])
}

pub(crate) fn of_backup_key(file: &Path) -> anyhow::Result<u16> {
    backup_key::read("backup-key-file", file)
        .map(of)
        .map_err(anyhow::Error::msg)
}

/// Finds the digest of a key in the text of another node's metrics.
pub(crate) fn in_metrics(metrics: &str, key: &str) -> Option<u16> {
    let series = format!("{METRIC}{{key=\"{key}\"}} ");
    metrics
        .lines()
        .find_map(|line| line.strip_prefix(&series)?.parse().ok())
}

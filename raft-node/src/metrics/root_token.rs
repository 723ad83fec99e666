//! Metrics about the root token's file. They are global, because the file is read on a separate thread, outside the
//! node.

use std::sync::LazyLock;

use prometheus::{IntGauge, Registry};

static TOKENS: LazyLock<IntGauge> = LazyLock::new(|| {
    let help = "Valid tokens in the root token file. More than 1 during a rotation; 0 if no file is configured.";
    IntGauge::new("quorate_root_tokens", help).expect("the name is valid")
});
static REJECTED: LazyLock<IntGauge> = LazyLock::new(|| {
    let help = "1 while the root token file is missing or damaged. The tokens read earlier stay valid.";
    IntGauge::new("quorate_root_token_file_rejected", help).expect("the name is valid")
});

/// Records the number of tokens in the file. Pass `None` if the file cannot be used.
pub fn set(tokens: Option<usize>) {
    REJECTED.set(i64::from(tokens.is_none()));
    if let Some(tokens) = tokens {
        TOKENS.set(i64::try_from(tokens).unwrap_or(i64::MAX));
    }
}

pub(crate) fn register(registry: &Registry) -> prometheus::Result<()> {
    registry.register(Box::new(TOKENS.clone()))?;
    registry.register(Box::new(REJECTED.clone()))
}

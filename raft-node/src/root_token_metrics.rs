//! What `/metrics` shows of the root token's file. The program reads that file on a thread of its own, outside the node.

use std::sync::LazyLock;

use prometheus::{IntGauge, Registry};

static TOKENS: LazyLock<IntGauge> = LazyLock::new(|| {
    let help = "Root tokens of the token's file that count. More than 1 during a change; 0 without such a file.";
    IntGauge::new("quorate_root_tokens", help).expect("the name is valid")
});
static REJECTED: LazyLock<IntGauge> = LazyLock::new(|| {
    let help = "1 while the root token's file is missing or damaged. The earlier tokens still count.";
    IntGauge::new("quorate_root_token_file_rejected", help).expect("the name is valid")
});

/// The number of tokens in the file. None: it cannot be used.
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

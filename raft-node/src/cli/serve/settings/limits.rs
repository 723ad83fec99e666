//! Settings that limit how much one user may request and upload.

use serde::Deserialize;

#[derive(Debug, Default, clap::Args, Deserialize)]
#[command(next_help_heading = "Limits for users")]
pub(crate) struct LimitSettings {
    /// Maximum requests per second to this node for each user except root; at most 1000000, and 0 means no limit
    /// [default: 0]
    #[arg(long, env = "QUORATE_USER_RATE_LIMIT", value_name = "N")]
    pub(crate) user_rate_limit: Option<u32>,
    /// Number of requests that a user may make at once before the rate limit applies. Requires `--user-rate-limit`
    /// [default: the value of `--user-rate-limit`] [example: 100]
    #[arg(long, env = "QUORATE_USER_RATE_BURST", value_name = "N")]
    pub(crate) user_rate_burst: Option<u32>,
    /// Maximum size of a file that is uploaded to this node [default: 104857600, which is 100 MiB]
    #[arg(long, env = "QUORATE_FILE_BYTES_MAX", value_name = "BYTES")]
    pub(crate) file_bytes_max: Option<u64>,
    /// Maximum total size of the files of each user except root; 0 means no limit. Use the same value on all nodes
    /// [default: 10737418240, which is 10 GiB]
    #[arg(long, env = "QUORATE_FILE_QUOTA", value_name = "BYTES")]
    pub(crate) file_quota: Option<u64>,
}

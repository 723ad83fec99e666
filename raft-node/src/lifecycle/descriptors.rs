//! Budgets the process's file descriptors. Every connection needs one, and a node exits if it cannot open a log file.
//! So clients, notifications and hooks get only what remains of the limit after a reserve.

use nix::sys::resource::{Resource, getrlimit, setrlimit};
use quorate_api::Limits;
use quorate_storage::state::use_spare_files;

/// Descriptors reserved for the node itself: some 800 connections from and to peers, 784 RocksDB files, a snapshot transfer, DNS
/// look-ups, a few hundred files of the search index, and sockets that are being refused.
const RESERVE: u64 = 2048;
/// The lowest value to which the limits on concurrent uploads and downloads are scaled down. One user may use a quarter
/// of each limit, and that quarter must be at least one transfer.
const TRANSFERS_MIN: usize = 4;

/// Raises the soft limit to the hard one. If the clients that `limits` admits would not fit, it lowers those limits and
/// warns.
pub(crate) fn fit_limits(limits: &mut Limits) {
    let Some(limit) = raise_or_warn() else { return };
    let wanted = required_limit(limits);
    use_spare_files(limit.saturating_sub(wanted));
    if limit < wanted {
        shrink(limits, limit);
        tracing::warn!(
            limit,
            wanted,
            connections_max = limits.connections_max,
            outgoing_max = limits.outgoing_max(),
            "the limit of open files is low, so this node admits fewer connections; raise it (ulimit -n, LimitNOFILE=)"
        );
    }
}

/// Returns the open-file limit that `limits` needs. An upload or a download needs a file in addition to its connection.
/// An outgoing connection briefly has a second socket while it tries IPv4 and IPv6, or replaces an idle connection.
pub(crate) fn required_limit(limits: &Limits) -> u64 {
    (limits.connections_max + limits.uploads_max + limits.downloads_max + 2 * limits.outgoing_max()) as u64 + RESERVE
}

/// Scales the client limits down by the same factor, so that they fit into the open-file limit `limit`. At most three
/// quarters of `limit` are set aside for the node's own files (`RESERVE`). The limit on streams stays, because a stream
/// over HTTP/2 needs no descriptor.
fn shrink(limits: &mut Limits, limit: u64) {
    let available = limit - RESERVE.min(limit / 4 * 3);
    let with_connections = |connections_max: usize| {
        let scaled = |bound: usize| bound * connections_max / limits.connections_max;
        Limits {
            connections_max,
            sockets_max: scaled(limits.sockets_max),
            waits_max: scaled(limits.waits_max),
            uploads_max: scaled(limits.uploads_max).max(TRANSFERS_MIN),
            downloads_max: scaled(limits.downloads_max).max(TRANSFERS_MIN),
            ..limits.clone()
        }
    };
    let mut candidates = (1..=limits.connections_max).rev().map(with_connections);
    let fitting = candidates.find(|candidate| required_limit(candidate) - RESERVE <= available);
    *limits = fitting.unwrap_or_else(|| with_connections(1));
}

/// Raises the soft limit on open files to the hard limit. Warns if that is less than `connections_max` plus the
/// descriptors that the node needs for itself.
pub fn raise_for_connections(connections_max: usize) {
    let wanted = connections_max as u64 + RESERVE;
    if let Some(limit) = raise_or_warn().filter(|limit| *limit < wanted) {
        tracing::warn!(
            limit,
            wanted,
            "the limit of open files is too low for all connections; raise it (ulimit -n, LimitNOFILE=)"
        );
    }
}

/// Raises the soft limit on open files to the hard limit, and returns the new limit.
///
/// # Errors
///
/// Fails if the system refuses. The limit is then unchanged.
pub fn raise() -> nix::Result<u64> {
    let (soft, hard) = getrlimit(Resource::RLIMIT_NOFILE)?;
    if soft < hard {
        setrlimit(Resource::RLIMIT_NOFILE, hard, hard)?;
    }
    Ok(hard)
}

/// Returns the soft limit on open files.
pub(crate) fn limit() -> Option<u64> {
    getrlimit(Resource::RLIMIT_NOFILE).ok().map(|(soft, _)| soft)
}

fn raise_or_warn() -> Option<u64> {
    if let Err(error) = raise() {
        tracing::warn!(%error, "failed to raise the limit of open files");
    }
    limit()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_soft_limit_becomes_the_hard_one() {
        let (_, hard) = getrlimit(Resource::RLIMIT_NOFILE).expect("the limits can be read");
        setrlimit(Resource::RLIMIT_NOFILE, hard.min(512), hard).expect("a soft limit can be lowered");
        assert_eq!(raise(), Ok(hard));
        assert_eq!(getrlimit(Resource::RLIMIT_NOFILE), Ok((hard, hard)));
    }

    #[test]
    fn shrunk_limits_keep_the_reserve() {
        for (asked, limit, reserve) in [
            (16_000, 1024, 760),
            (16_000, 4096, RESERVE),
            (16_000, 16_384, RESERVE),
            (200_000, 20_000, RESERVE),
        ] {
            let mut limits = Limits::for_connections(asked);
            shrink(&mut limits, limit);
            let of_clients = limits.connections_max + limits.uploads_max + limits.downloads_max;
            let taken = (of_clients + 2 * limits.outgoing_max()) as u64;
            assert!(
                (limit - reserve - 16..=limit - reserve).contains(&taken),
                "{taken} of {limit}"
            );
            assert!(limits.streams_max == asked * 7 / 8 && limits.uploads_max >= TRANSFERS_MIN);
        }
    }
}

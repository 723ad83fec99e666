//! The arguments that name a backup, or a moment of the scheduled backups.

use jiff::Timestamp;
use quorate_state_machine::Position;
use raft_node::backup::repository::timeline::Until;
use raft_node::backup::restore::choice::Choice;

#[derive(Debug, clap::Args)]
pub(super) struct ChoiceArgs {
    /// The name of a backup that `backup create` has made, as shown by `backup list` [default: the newest data in
    /// PLACE, which may come from scheduled backups]
    #[arg(conflicts_with_all = ["until", "cluster"])]
    backup: Option<String>,
    /// For scheduled backups, the point to restore or verify: a time such as 2026-01-31T14:04:00+01:00, a revision (the
    /// number of a change to the store), or `latest`
    #[arg(long, value_name = "TIME", value_parser = parse_until)]
    until: Option<Until>,
    /// The id of the cluster, if PLACE holds scheduled backups of several clusters
    #[arg(long, value_name = "ID")]
    cluster: Option<String>,
}

impl From<ChoiceArgs> for Choice {
    fn from(ChoiceArgs { backup, until, cluster }: ChoiceArgs) -> Self {
        Self { backup, until, cluster }
    }
}

pub(in crate::cli) fn parse_until(text: &str) -> Result<Until, String> {
    let text = text.trim();
    let position = text.parse::<Position>().ok();
    let revision = text.parse().ok().or(position.map(|position| position.revision.0));
    let time = text.replace(" UTC", "Z").parse::<Timestamp>().ok();
    let ms = time.and_then(|time| u64::try_from(time.as_millisecond()).ok());
    match (revision, ms) {
        _ if text.eq_ignore_ascii_case("latest") => Ok(Until::Latest),
        (Some(revision), _) => Ok(Until::Revision(revision)),
        (_, Some(ms)) => Ok(Until::Time(ms)),
        _ => Err(
            "expected `latest`, a revision, or a date and time with its zone, such as 2026-01-31T13:04:00Z or \
                  2026-01-31T14:04+01:00"
                .to_owned(),
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_moment_is_read_as_people_type_it_but_never_in_a_guessed_zone() {
        for text in [
            "1970-01-01T00:01:00Z",
            "1970-01-01 01:01+01:00",
            " 1970-01-01 00:01:00 UTC",
        ] {
            assert_eq!(parse_until(text), Ok(Until::Time(60_000)), "{text}");
        }
        assert_eq!(parse_until("7"), Ok(Until::Revision(7)));
        assert_eq!(parse_until("1.1.7"), Ok(Until::Revision(7)));
        assert_eq!(parse_until("Latest"), Ok(Until::Latest));
        for text in ["14:04", "2026-01-31T14:04", "2026-01-31", "-1", ""] {
            assert!(
                parse_until(text).is_err_and(|why| why.contains("with its zone")),
                "{text}"
            );
        }
    }
}

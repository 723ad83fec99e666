//! `quorate changes`: prints every change to the store, in order.

use std::time::Duration;

use clap::builder::PossibleValuesParser;
use quorate_client::Client;
use quorate_client::wire::{BusChange, CHANGE_KINDS, ChangeQuery};

use crate::follow::{Outage, until_ctrl_c};
use crate::terminal::exit::Failure;
use crate::terminal::output::{Output, escape_json, escape_name, escape_text};

const EXAMPLES: &str = "\
Examples:
  quorate changes                                   # print new changes until ctrl-c
  quorate changes --room tea --events message,edit
  quorate changes --no-follow --output json         # print all retained changes as JSON lines
  quorate changes --from 1.1.907                    # resume after the change at this position

Only admins and users with the role `service` can read changes. The command keeps running when nodes
fail. To have the cluster remember your position, or to share the changes among workers, use
`quorate consumer`.";

/// The largest page size that the API allows.
const PAGE: u32 = 1000;
const WAIT: Duration = Duration::from_secs(20);

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct Changes {
    /// Where to start: `now`, `start` (the oldest change that the cluster still keeps), or the position of a change
    /// that this command printed earlier [default: now; with --no-follow, start]
    #[arg(long, visible_alias = "position", value_name = "POSITION")]
    from: Option<String>,
    #[command(flatten)]
    filter: Filter,
    /// Exit after printing the existing changes, instead of waiting for new ones
    #[arg(long)]
    no_follow: bool,
    /// Exit after N changes
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    limit: Option<u64>,
}

/// The flags that select changes by room and event type.
#[derive(Debug, clap::Args)]
pub struct Filter {
    /// Include only changes in this room
    #[arg(long)]
    pub(crate) room: Option<String>,
    /// Include only these event types, separated by commas
    #[arg(long, value_delimiter = ',', value_parser = PossibleValuesParser::new(CHANGE_KINDS.iter().copied()))]
    pub(crate) events: Option<Vec<String>>,
}

impl Changes {
    pub async fn run(self, client: Client, output: &Output) -> Result<(), Failure> {
        until_ctrl_c(self.follow(client, output)).await
    }

    async fn follow(self, client: Client, output: &Output) -> Result<(), Failure> {
        // The first request returns at once, to resolve `now` to a fixed position. If it waited for changes and were
        // retried at another node, `now` would mean a later position, and changes would be missed.
        let mut query = ChangeQuery {
            position: self.from.or(self.no_follow.then(|| "start".to_owned())),
            room: self.filter.room,
            events: self.filter.events.unwrap_or_default(),
            ..ChangeQuery::default()
        };
        let (mut left, mut outage) = (self.limit.unwrap_or(u64::MAX), Outage::new(output));
        loop {
            query.limit = Some(u32::try_from(left).map_or(PAGE, |left| left.min(PAGE)));
            let page = match client.changes(&query).await {
                page if self.no_follow => Some(page?),
                page => outage.tolerate(page)?,
            };
            let Some(page) = page else { continue };
            for change in &page.changes {
                output.value(change, || line(change))?;
            }
            left = left.saturating_sub(page.changes.len() as u64);
            if left == 0 || self.no_follow && !page.more {
                return Ok(());
            }
            query.position = Some(page.position);
            query.wait = if self.no_follow { Duration::ZERO } else { WAIT };
        }
    }
}

/// Formats a change as one line.
pub(crate) fn line(change: &BusChange) -> String {
    let data = &change.data;
    let what = match (change.event.as_str(), data["sender"].as_str(), data["text"].as_str()) {
        _ if change.gone => "(gone)".to_owned(),
        ("message", Some(sender), Some(text)) => {
            format!("{} <{}> {}", data["seq"], escape_name(sender), escape_text(text))
        }
        _ => escape_json(data),
    };
    let room = escape_name(change.room.as_deref().unwrap_or("-"));
    format!(
        "{}  {}  {room}  {what}",
        escape_text(&change.position),
        escape_text(&change.event)
    )
}

/// Returns the room and events cells for the tables of consumer groups and hooks.
pub(crate) fn filter_cells(room: Option<&str>, events: Option<&[String]>) -> [String; 2] {
    [
        room.unwrap_or("(all)").to_owned(),
        events.map_or("(all)".to_owned(), |events| events.join(",")),
    ]
}

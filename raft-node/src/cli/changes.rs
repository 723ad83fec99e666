//! `quorate changes`: every change of the store, in order.

use std::time::Duration;

use clap::builder::PossibleValuesParser;
use quorate_client::Client;
use quorate_client::wire::{BusChange, CHANGE_EVENTS, ChangeQuery};

use super::exit::Failure;
use super::following::{Outage, until_ctrl_c};
use super::output::{Output, visible, visible_json, visible_name};

const EXAMPLES: &str = "\
Examples:
  quorate changes                                   what happens from now on, until ctrl-c
  quorate changes --room tea --events message,edit
  quorate changes --no-follow --output json         all that is kept, as JSON lines
  quorate changes --from 1.1.907                    go on after the change with this position

For admins and services. Goes on when nodes fail. To have the store remember how far you have come, or to share the
changes among workers, use `quorate consumer`.";

/// The contract's largest page.
const PAGE: u32 = 1000;
const WAIT: Duration = Duration::from_secs(20);

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Changes {
    /// now, start (the oldest change that is kept), or a position [default: now; start with --no-follow]
    #[arg(long, visible_alias = "position", value_name = "POSITION")]
    from: Option<String>,
    #[command(flatten)]
    filter: Filter,
    /// End when all changes until now are printed
    #[arg(long)]
    no_follow: bool,
    /// End after so many
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    limit: Option<u64>,
}

/// Which changes somebody wants.
#[derive(Debug, clap::Args)]
pub(crate) struct Filter {
    /// Only the changes of this room
    #[arg(long)]
    pub(crate) room: Option<String>,
    /// Only these events, separated by commas
    #[arg(long, value_delimiter = ',', value_parser = PossibleValuesParser::new(CHANGE_EVENTS))]
    pub(crate) events: Option<Vec<String>>,
}

impl Changes {
    pub(crate) async fn run(self, client: Client, output: &Output) -> Result<(), Failure> {
        until_ctrl_c(self.follow(client, output)).await
    }

    async fn follow(self, client: Client, output: &Output) -> Result<(), Failure> {
        // The first request does not wait: if it were repeated at another node, "now" would be later.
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
                page => outage.outlast(page)?,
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

/// A change on one line.
pub(crate) fn line(change: &BusChange) -> String {
    let data = &change.data;
    let what = match (change.event.as_str(), data["sender"].as_str(), data["text"].as_str()) {
        _ if change.gone => "(gone)".to_owned(),
        ("message", Some(sender), Some(text)) => {
            format!("{} <{}> {}", data["seq"], visible_name(sender), visible(text))
        }
        _ => visible_json(data),
    };
    let room = visible_name(change.room.as_deref().unwrap_or("-"));
    format!(
        "{}  {}  {room}  {what}",
        visible(&change.position),
        visible(&change.event)
    )
}

/// For the tables of groups and hooks: the room and the events.
pub(crate) fn filter_cells(room: Option<&str>, events: Option<&[String]>) -> [String; 2] {
    [
        room.unwrap_or("(all)").to_owned(),
        events.map_or("(all)".to_owned(), |events| events.join(",")),
    ]
}

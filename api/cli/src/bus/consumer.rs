//! `quorate consumer …`: manages and reads consumer groups, whose members share a feed of changes.

use std::cell::RefCell;
use std::time::Duration;

use clap::Subcommand;
use quorate_client::wire::{DeadLetter, DeadList, Delivery, Group, GroupList, Progress, PutGroup, Requeue};
use quorate_client::{Client, ConsumerNotice};
use serde_json::json;
use tokio::sync::Notify;

use super::changes::{Filter, filter_cells, line};
use super::lock::run::RELEASE_TIMEOUT;
use super::lock::{ms, parse_ttl};
use crate::pagination;
use crate::terminal::exit::Failure;
use crate::terminal::output::{Output, escape_name, escape_text};
use crate::terminal::printer::Printer;
use crate::terminal::signals::{Signals, signal_exit_code};

const EXAMPLES: &str = "\
Examples:
  quorate consumer put mailer --events message
  quorate consumer read mailer                 # print and acknowledge changes until ctrl-c
  quorate consumer show mailer                 # show how far behind the group is
  quorate consumer dead mailer                 # list changes that failed too often
  quorate consumer requeue mailer

Admins and users with the role `service` can use consumer groups. A bot can use one group, whose name
must be the bot's user name. The cluster remembers each group's position. Each change is delivered at
least once, to one of the group's workers. The changes of a room are delivered in order.";

const PUT_EXAMPLES: &str = "\
Examples:
  quorate consumer put mailer --events message --visibility 2m
  quorate consumer put archive --from start    # include past changes

Omitted settings are reset to their defaults. Without --from, an existing group keeps its position.";

const READ_EXAMPLES: &str = "\
Examples:
  quorate consumer read mailer
  quorate consumer read archive --output json >> archive.jsonl
  quorate consumer read mailer --count 10

A change is acknowledged once it is written to standard output, even if the next program in a pipe
never reads it. So use --count instead of piping to head. The command keeps running when nodes fail,
and may then print a change twice.";

#[derive(Debug, Subcommand)]
#[command(after_help = EXAMPLES)]
pub enum Consumer {
    /// Create a consumer group (a named reader of the store's changes, which several processes can share), or replace
    /// its settings
    #[command(after_help = PUT_EXAMPLES)]
    Put {
        /// The name of the consumer group
        group: String,
        /// Where the group starts to read: `now`, `start` (the oldest change that the cluster still keeps), or a
        /// position printed by `quorate changes`. If the group exists, it moves to that position and drops the changes
        /// that it has not yet acknowledged
        #[arg(long, visible_alias = "position", value_name = "POSITION")]
        from: Option<String>,
        #[command(flatten)]
        filter: Filter,
        /// Deliver a change again if it is not acknowledged within this time, from 100ms to 60m [default: 30s]
        #[arg(long, value_name = "TIME", value_parser = parse_ttl)]
        visibility: Option<Duration>,
        /// Give up on a change after N failed deliveries (1 to 1000), and list it under `consumer dead` [default: 10]
        #[arg(long, value_name = "N")]
        attempts_max: Option<u32>,
    },
    /// Print the changes that are delivered to a consumer group, and acknowledge them as processed, until ctrl-c
    #[command(after_help = READ_EXAMPLES)]
    Read {
        /// The name of the consumer group
        group: String,
        /// Exit after N changes
        #[arg(long, visible_alias = "limit", value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
        count: Option<u64>,
    },
    /// Show a group's settings and progress
    Show {
        /// The name of the consumer group
        group: String,
    },
    /// List consumer groups, sorted by name
    List {
        /// The maximum number of groups to list [default: all]
        #[arg(long)]
        limit: Option<u32>,
    },
    /// Delete a group, including its dead letters (changes that failed too often)
    Delete {
        /// The name of the consumer group
        group: String,
    },
    /// List a group's dead letters: the changes that it gave up on after too many failed deliveries
    Dead {
        /// The name of the consumer group
        group: String,
        /// The maximum number of dead letters to list [default: all]
        #[arg(long)]
        limit: Option<u32>,
    },
    /// Queue dead letters (changes that failed too often) for delivery again
    Requeue {
        /// The name of the consumer group
        group: String,
        /// The positions of the dead letters, as shown by `consumer dead` [default: the oldest 1000, or as many as fit
        /// in the group's queue]
        positions: Vec<String>,
    },
}

impl Consumer {
    pub async fn run(self, client: Client, output: &Output) -> Result<(), Failure> {
        match self {
            Consumer::Put {
                group,
                from,
                filter,
                visibility,
                attempts_max,
            } => {
                let settings = PutGroup {
                    position: from,
                    room: filter.room,
                    events: filter.events,
                    visibility_ms: visibility.map(ms),
                    attempts_max,
                };
                let group = client.put_group(&group, &settings).await?;
                output.table(&group, &[], || rows(&group))
            }
            Consumer::Read { group, count } => Box::pin(read(&client, &group, count, output)).await,
            Consumer::Show { group } => {
                let group = client.group(&group).await?;
                output.table(&group, &[], || rows(&group))
            }
            Consumer::List { limit } => {
                let page = async |limit, cursor: Option<String>| {
                    let page = client.groups(limit, cursor.as_deref()).await?;
                    Ok((page.consumers, page.next_cursor))
                };
                let list = GroupList {
                    consumers: pagination::all(limit, page).await?,
                    next_cursor: None,
                };
                let header = ["group", "room", "events", "behind", "pending", "dead"];
                output.table(&list, &header, || list.consumers.iter().map(row).collect())
            }
            Consumer::Delete { group } => {
                client.delete_group(&group).await?;
                output.value(&json!({ "deleted": group }), || {
                    format!("group {} deleted", escape_name(&group))
                })
            }
            Consumer::Dead { group, limit } => {
                let page = async |limit, cursor: Option<String>| {
                    let page = client.dead_letters(&group, limit, cursor.as_deref()).await?;
                    Ok((page.dead, page.next_cursor))
                };
                let list = DeadList {
                    dead: pagination::all(limit, page).await?,
                    next_cursor: None,
                };
                output.value(&list, || {
                    list.dead.iter().map(dead_lines).collect::<Vec<_>>().join("\n")
                })
            }
            Consumer::Requeue { group, positions } => {
                let positions = (!positions.is_empty()).then_some(positions);
                let done = client.requeue(&group, &Requeue { positions }).await?;
                output.value(&done, || format!("{} requeued, {} left", done.requeued, done.left))
            }
        }
    }
}

async fn read(client: &Client, group: &str, count: Option<u64>, output: &Output) -> Result<(), Failure> {
    let mut signals = Signals::listen().map_err(Failure::local)?;
    let (stop, unprinted) = (Notify::new(), RefCell::new(None));
    let printer = Printer::start(output);
    let print = async |delivery: Delivery| {
        if unprinted.borrow().is_none() {
            let printed = printer.print(move |output| output.value(&delivery, || line(&delivery.change)));
            let Err(failure) = printed.await else { return Ok(()) };
            unprinted.replace(Some(failure));
            stop.notify_one();
        }
        Err("failed to write to standard output")
    };
    let warn = |notice: ConsumerNotice| {
        let code = match notice {
            ConsumerNotice::Lost(_) => "lost",
            ConsumerNotice::Overdue(_) => "overdue",
            _ => "unavailable",
        };
        printer.warn(code, notice.to_string());
    };
    // Handle one room at a time, so that changes are printed in the store's order. Use no retry delay, because a
    // failure to print is not caused by the change itself.
    let member = quorate_client::Consumer::new(client, group)
        .rooms_at_once(1)
        .retry_delay(Duration::ZERO, Duration::ZERO)
        .count(count.unwrap_or(u64::MAX));
    // After the first signal, the consumer still prints and acknowledges the changes that it has already fetched. A
    // second signal exits at once.
    let interrupted = async {
        let first = signals.next().await;
        stop.notify_one();
        signal_exit_code(
            tokio::time::timeout(RELEASE_TIMEOUT, signals.next())
                .await
                .unwrap_or(first),
        )
    };
    let ended = tokio::select! {
        ended = member.run(&print, warn, stop.notified()) => ended,
        failure = interrupted => return Err(failure),
    };
    printer.flush().await;
    ended?;
    match unprinted.into_inner() {
        Some(Failure::OutputFailed(error)) => Err(Failure::local(
            anyhow::Error::new(error).context("failed to write to standard output; the change will be redelivered"),
        )),
        unprinted => unprinted.map_or(Ok(()), Err),
    }
}

fn rows(group: &Group) -> Vec<Vec<String>> {
    let [room, events] = filter_cells(group.room.as_deref(), group.events.as_deref());
    let settings = vec![
        ("group", group.group.clone()),
        ("room", room),
        ("events", events),
        ("visibility", format!("{} ms", group.visibility_ms)),
        ("attempts max", group.attempts_max.to_string()),
    ];
    with_progress(
        settings,
        &group.progress,
        ["delivered", "redelivered", "acknowledged", "dead"],
    )
}

/// Appends the progress rows to the table of a group or hook. `counters` holds the labels, which differ between groups
/// and hooks.
pub(crate) fn with_progress<'a>(
    mut rows: Vec<(&'a str, String)>,
    progress: &Progress,
    counters: [&'a str; 4],
) -> Vec<Vec<String>> {
    let [delivered, redelivered, acked, dead] = counters;
    rows.extend([
        ("position", progress.position.clone()),
        ("behind", format!("{} revisions", progress.behind)),
        ("pending", progress.pending.to_string()),
        (delivered, progress.delivered.to_string()),
        (redelivered, progress.redelivered.to_string()),
        (acked, progress.acked.to_string()),
        (dead, progress.dead.to_string()),
    ]);
    rows.extend((progress.dropped > 0).then(|| ("dropped", progress.dropped.to_string())));
    let lost = progress.lost.as_ref();
    rows.extend(lost.map(|lost| ("last lost", format!("from {} to {}", lost.from, lost.to))));
    rows.into_iter()
        .map(|(name, value)| vec![name.to_owned(), value])
        .collect()
}

fn row(group: &Group) -> Vec<String> {
    let [room, events] = filter_cells(group.room.as_deref(), group.events.as_deref());
    let Progress {
        behind, pending, dead, ..
    } = group.progress;
    vec![
        group.group.clone(),
        room,
        events,
        behind.to_string(),
        pending.to_string(),
        dead.to_string(),
    ]
}

fn dead_lines(dead: &DeadLetter) -> String {
    let reason = escape_text(dead.reason.as_deref().unwrap_or("no reason was given"));
    format!("{}\n  attempts: {}; {reason}", line(&dead.change), dead.attempts)
}

//! `quorate search [WORDS]`: finds messages by words, sender, time, files and attributes.

use std::sync::atomic::{AtomicBool, Ordering};

use quorate_client::Client;
use quorate_client::wire::{SearchOrder, SearchPage, SearchQuery, SearchResult};

use super::file;
use super::history::time;
use crate::pagination;
use crate::terminal::exit::Failure;
use crate::terminal::output::{Output, escape_name, escape_text};

const EXAMPLES: &str = "Examples:
  quorate search green tea --as ada          # both words, in the rooms that ada is a member of
  quorate search '\"green tea\"' --room lobby  # the exact phrase
  quorate search 'invoic*'                   # words that begin with invoic
  quorate search 龙井 --sender bob --after 2026-01-01T00:00:00Z --order newest
  quorate search --sender bob --has-file     # no words: bob's files, newest first
  quorate search --forms deploy              # also deployed and deploying
  quorate search --operators tea from:bob has:link after:yesterday
  quorate history lobby --around 17          # show the messages around a result";

const USAGE: &str = "quorate search [OPTIONS] <WORDS>...
       quorate search [OPTIONS] <--sender <USER>|--before <TIME>|--after <TIME>|--has-file|--attribute <KEY:VALUE>>";

#[derive(Debug, clap::Args)]
#[command(override_usage = USAGE, after_help = EXAMPLES)]
pub struct Search {
    /// Words that must all occur in a message or in the names of its files; case and accents are ignored
    #[arg(required_unless_present_any = ["sender", "before", "after", "has_file", "attribute"])]
    words: Vec<String>,
    /// Search only this room [default: your rooms; for root, all rooms]
    #[arg(long)]
    room: Option<String>,
    /// Also search the public rooms that you have not joined
    #[arg(long, conflicts_with = "room")]
    public: bool,
    /// Only messages sent by this user
    #[arg(long, value_name = "USER")]
    sender: Option<String>,
    /// Only messages sent before this time (RFC 3339)
    #[arg(long, value_name = "TIME", value_parser = crate::global::to_rfc_3339)]
    before: Option<String>,
    /// Only messages sent at or after this time (RFC 3339)
    #[arg(long, value_name = "TIME", value_parser = crate::global::to_rfc_3339)]
    after: Option<String>,
    /// Only messages with a file
    #[arg(long)]
    has_file: bool,
    /// Only messages with this top-level attribute
    #[arg(long, value_name = "KEY:VALUE")]
    attribute: Option<String>,
    /// Also find the inflected forms of each word, after the exact words
    #[arg(long)]
    forms: bool,
    /// The languages for --forms, such as en,de [default: all that have a stemmer]
    #[arg(long, value_name = "CODES", requires = "forms")]
    language: Option<String>,
    /// Read from:, in:, has:, before:, after: and on: among the words as filters
    #[arg(long)]
    operators: bool,
    /// The time zone of the days in operators, such as Europe/Berlin [default: that of this computer]
    #[arg(long, value_name = "ZONE", requires = "operators")]
    time_zone: Option<String>,
    /// Sort order: best match first, or newest first; without words always newest first
    #[arg(long, value_enum, default_value_t = Order::Best)]
    order: Order,
    /// Maximum number of results
    #[arg(long, default_value_t = 50, value_parser = clap::value_parser!(u32).range(1..))]
    limit: u32,
}

#[derive(Debug, Clone, Copy, clap::ValueEnum)]
enum Order {
    Best,
    Newest,
}

impl Search {
    pub async fn run(self, client: Client, output: &Output) -> Result<(), Failure> {
        let mut query = SearchQuery::new(self.words.join(" "));
        (query.room, query.public, query.sender) = (self.room, self.public, self.sender);
        (query.before, query.after) = (self.before, self.after);
        (query.has_file, query.attribute) = (self.has_file, self.attribute);
        (query.forms, query.language, query.operators) = (self.forms, self.language, self.operators);
        query.time_zone = self.time_zone.or_else(|| local_time_zone().filter(|_| self.operators));
        query.order = match self.order {
            Order::Best => SearchOrder::Best,
            Order::Newest => SearchOrder::Newest,
        };
        let complete = AtomicBool::new(true);
        let page = async |limit, cursor: Option<String>| {
            let page = client.search(&query, limit, cursor.as_deref()).await?;
            complete.fetch_and(page.complete, Ordering::Relaxed);
            Ok((page.results, page.next_cursor))
        };
        let found = SearchPage {
            results: pagination::all(Some(self.limit), page).await?,
            complete: complete.into_inner(),
            next_cursor: None,
        };
        output.value(&found, || found.results.iter().map(line).collect::<Vec<_>>().join("\n"))?;
        if !found.complete {
            eprintln!("quorate: results may be missing: the node's search index is not up to date; try again later");
        }
        Ok(())
    }
}

fn local_time_zone() -> Option<String> {
    let linked = || Some(std::fs::read_link("/etc/localtime").ok()?.to_str()?.to_owned());
    let path = std::env::var("TZ").ok().or_else(linked)?;
    let name = path.rsplit("zoneinfo/").next()?.trim_start_matches(':');
    jiff::tz::TimeZone::get(name).is_ok().then(|| name.to_owned())
}

fn line(SearchResult { room, message, excerpt }: &SearchResult) -> String {
    let text: String = excerpt.iter().map(|part| escape_text(&part.text)).collect();
    let files: String = message.files.iter().map(file::label).collect();
    let room = escape_name(room);
    let sender = super::history::author(&message.sender, message.assistant.as_deref());
    format!(
        "{room} {:>6}  {}  <{sender}> {text}{files}",
        message.seq,
        time(&message.sent_at)
    )
}

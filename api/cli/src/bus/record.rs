//! `quorate record …`: reads and writes records, which are JSON values stored under keys.

use std::path::Path;
use std::time::Duration;

use clap::Subcommand;
use quorate_client::Client;
use quorate_client::wire::{self, PutRecord, RecordList, WriteIf};
use quorate_names::duration;
use quorate_state_machine::bus::records::{TTL_MS_MAX, TTL_MS_MIN};
use serde_json::{Value, json};

use super::lock::ms;
use crate::pagination;
use crate::terminal::exit::Failure;
use crate::terminal::input;
use crate::terminal::output::{Output, escape_json, escape_name};

const EXAMPLES: &str = "\
Examples:
  quorate record put stock longjing 12
  quorate record put orders 17 '{\"tea\": \"longjing\"}' --if-absent
  quorate record put settings motto '\"Drink tea\"' --ttl 7d    # a string needs JSON quotes
  quorate record put settings shop - < shop.json
  quorate record get stock longjing                          # prints 12; --output json adds the revision
  quorate record put stock longjing 11 --if-rev 41           # exits with 1 unless the revision is still 41
  quorate record list stock --prefix long

Only admins and users with the role `service` may use records. A value is JSON of up to 64 KiB. To
change several records at once, use `quorate txn`.";

/// The maximum number of characters of a value that a table shows.
const VALUE_CHARS_MAX: usize = 80;

#[derive(Debug, Subcommand)]
#[command(after_help = EXAMPLES)]
pub enum Record {
    /// Print a record's value
    Get { collection: String, key: String },
    /// Create or overwrite a record
    #[command(after_help = EXAMPLES)]
    Put {
        collection: String,
        key: String,
        /// The value as JSON, or - to read it from standard input
        #[arg(allow_negative_numbers = true)]
        value: String,
        /// Delete the record automatically after this time, such as 90s, 12h or 7d
        #[arg(long, value_name = "TIME", value_parser = parse_record_ttl)]
        ttl: Option<Duration>,
        /// Write only if the record's current revision (its version number) is REV
        #[arg(long, value_name = "REV", conflicts_with = "if_absent")]
        if_rev: Option<u64>,
        /// Write only if the record does not exist yet
        #[arg(long)]
        if_absent: bool,
        #[command(flatten)]
        fence: Fence,
    },
    /// Delete a record
    Delete {
        collection: String,
        key: String,
        /// Delete only if the record's current revision (its version number) is REV
        #[arg(long, value_name = "REV")]
        if_rev: Option<u64>,
        #[command(flatten)]
        fence: Fence,
    },
    /// List a collection's records, sorted by key
    List {
        collection: String,
        /// List only keys that start with this prefix
        #[arg(long)]
        prefix: Option<String>,
        /// Maximum number of records to list [default: all]
        #[arg(long)]
        limit: Option<u32>,
    },
}

/// A lock that guards a write.
#[derive(Debug, clap::Args)]
pub struct Fence {
    /// Write only if the lock NAME is still held with TOKEN. NAME can also be an election, and TOKEN its leader's
    /// token. In a command started by `lock run` or `elect`, pass "$QUORATE_LOCK:$QUORATE_LOCK_TOKEN"
    #[arg(long, value_name = "NAME:TOKEN", value_parser = parse_fence)]
    if_lock: Option<(String, u64)>,
}

impl Fence {
    pub(crate) fn apply_to(&self, client: Client) -> Client {
        match &self.if_lock {
            Some((lock, token)) => client.under_lock(lock, *token),
            None => client,
        }
    }
}

impl Record {
    pub async fn run(self, client: Client, output: &Output) -> Result<(), Failure> {
        match self {
            Record::Get { collection, key } => {
                let record = client.record(&collection, &key).await?;
                output.value(&record, || escape_json(&record.value))
            }
            Record::Put {
                collection,
                key,
                value,
                ttl,
                if_rev,
                if_absent,
                fence,
            } => {
                let new = PutRecord {
                    value: read_value(&value)?,
                    ttl_ms: ttl.map(ms),
                };
                let when = match if_rev {
                    Some(rev) => WriteIf::Rev(rev),
                    None if if_absent => WriteIf::Absent,
                    None => WriteIf::Always,
                };
                let record = fence.apply_to(client).put_record(&collection, &key, &new, when).await?;
                output.value(&record, || {
                    format!("record {} has rev {}", escape_name(&key), record.rev)
                })
            }
            Record::Delete {
                collection,
                key,
                if_rev,
                fence,
            } => {
                fence.apply_to(client).delete_record(&collection, &key, if_rev).await?;
                output.value(&json!({ "collection": collection, "deleted": key }), || {
                    format!("record {} deleted", escape_name(&key))
                })
            }
            Record::List {
                collection,
                prefix,
                limit,
            } => {
                let page = async |limit, cursor: Option<String>| {
                    let page = client
                        .records(&collection, prefix.as_deref(), limit, cursor.as_deref())
                        .await?;
                    Ok((page.records, page.next_cursor))
                };
                let list = RecordList {
                    records: pagination::all(limit, page).await?,
                    next_cursor: None,
                };
                let header = ["key", "rev", "expires in ms", "value"];
                output.table(&list, &header, || list.records.iter().map(row).collect())
            }
        }
    }
}

fn read_value(given: &str) -> Result<Value, Failure> {
    if given == "-" {
        return input::json(Path::new(given));
    }
    serde_json::from_str(given).map_err(|error| {
        Failure::Usage(format!(
            "the value is not JSON: {error}; a string needs quotes, as in '\"tea\"'"
        ))
    })
}

fn row(record: &wire::Record) -> Vec<String> {
    let expires = record.expires_in_ms.map(|ms| ms.to_string()).unwrap_or_default();
    vec![
        record.key.clone(),
        record.rev.to_string(),
        expires,
        abridged(&record.value),
    ]
}

/// Formats `value` as JSON, shortened to fit a table cell.
pub(crate) fn abridged(value: &Value) -> String {
    let text = value.to_string();
    match text.char_indices().nth(VALUE_CHARS_MAX) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text,
    }
}

/// Parses a ttl, and checks that it is within the limits of the API.
fn parse_record_ttl(text: &str) -> Result<Duration, String> {
    duration::parse(
        text,
        Duration::from_millis(TTL_MS_MIN)..=Duration::from_millis(TTL_MS_MAX),
    )
}

fn parse_fence(text: &str) -> Result<(String, u64), String> {
    let (lock, token) = text.rsplit_once(':').unwrap_or_default();
    match token.parse() {
        Ok(token) if !lock.is_empty() => Ok((lock.to_owned(), token)),
        _ => Err(
            "expected a name and a token of a lock or election as NAME:TOKEN, such as deploy:17592186044424".to_owned(),
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ttls_may_be_days_and_lock_names_may_have_colons() {
        assert_eq!(parse_record_ttl("7d"), Ok(Duration::from_hours(7 * 24)));
        assert!(parse_record_ttl("0").is_err());
        assert_eq!(parse_fence("a:b:7"), Ok(("a:b".to_owned(), 7)));
        assert!(
            [":", "a", "a:", ":7", "a:-7"]
                .iter()
                .all(|text| parse_fence(text).is_err())
        );
    }
}

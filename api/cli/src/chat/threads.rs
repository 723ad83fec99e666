//! `quorate threads`, `thread`, `follow` and `unfollow`: lists a room's threads, shows the replies in one, and follows it.

use std::sync::OnceLock;

use quorate_client::Client;
use quorate_client::wire::{ThreadList, ThreadPage};
use serde_json::json;

use super::history::line;
use crate::pagination;
use crate::terminal::exit::Failure;
use crate::terminal::output::{Output, escape_text};

const EXAMPLES: &str = "Examples:
  quorate send lobby 'It is.' --thread 17 --as bob   # reply in the thread of message 17
  quorate threads lobby                              # list all threads, most recent reply first
  quorate thread lobby 17                            # show message 17 and its replies
  quorate follow lobby 17 --as alice                 # notify alice of its replies, and count them in the inbox
  quorate read lobby --thread 17 --as alice          # mark its replies as read

As a member of the room, you follow a thread automatically if you wrote its first message, reply in it,
or are mentioned in it.";

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct Threads {
    room: String,
    /// Maximum number of threads to list [default: all]
    #[arg(long)]
    limit: Option<u32>,
    /// List only followed threads with unread replies, and threads with an unread mention of you
    #[arg(long)]
    unread: bool,
}

impl Threads {
    pub async fn run(self, client: Client, output: &Output) -> Result<(), Failure> {
        let page = async |limit, cursor: Option<String>| {
            let page = match self.unread {
                true => client.unread_threads(&self.room, limit, cursor.as_deref()).await?,
                false => client.threads(&self.room, limit, cursor.as_deref()).await?,
            };
            Ok((page.threads, page.next_cursor))
        };
        let list = ThreadList {
            threads: pagination::all(self.limit, page).await?,
            next_cursor: None,
        };
        output.table(
            &list,
            &["seq", "replies", "unread", "mentions", "following", "by", "text"],
            || {
                let rows = list.threads.iter().map(|thread| {
                    let text = thread.message.text.as_deref();
                    vec![
                        thread.message.seq.to_string(),
                        thread.replies.to_string(),
                        thread.unread.to_string(),
                        thread.mentions.to_string(),
                        if thread.following { "yes" } else { "" }.to_owned(),
                        thread.message.sender.clone(),
                        text.map_or_else(|| "(redacted)".to_owned(), escape_text),
                    ]
                });
                rows.collect()
            },
        )
    }
}

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct Thread {
    room: String,
    /// Sequence number of the message that starts the thread
    seq: u64,
}

impl Thread {
    pub async fn run(self, client: Client, output: &Output) -> Result<(), Failure> {
        let thread = OnceLock::new();
        let page = async |limit, cursor: Option<String>| {
            let page = client.thread(&self.room, self.seq, limit, cursor.as_deref()).await?;
            thread.get_or_init(|| page.thread);
            Ok((page.messages, page.next_cursor))
        };
        let messages = pagination::all(None, page).await?;
        let thread = thread.into_inner().expect("there was at least one page");
        let page = ThreadPage {
            thread,
            messages,
            next_cursor: None,
        };
        output.value(&page, || {
            let lines = std::iter::once(&page.thread.message).chain(&page.messages).map(line);
            lines.collect::<Vec<_>>().join("\n")
        })
    }
}

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct Follow {
    room: String,
    /// Sequence number of the message that starts the thread
    seq: u64,
}

impl Follow {
    pub async fn run(self, client: Client, following: bool, output: &Output) -> Result<(), Failure> {
        let Self { room, seq } = self;
        match following {
            true => client.follow_thread(&room, seq).await?,
            false => client.unfollow_thread(&room, seq).await?,
        }
        output.value(&json!({ "room": room, "seq": seq, "following": following }), || {
            let verb = if following { "follow" } else { "do not follow" };
            format!("you {verb} the thread of message {seq} in {room}")
        })
    }
}

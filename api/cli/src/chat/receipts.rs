//! `quorate read` and `receipts`: sets and shows read receipts.

use quorate_client::Client;
use quorate_client::wire::{Receipt, ReceiptList};
use serde_json::json;

use crate::pagination;
use crate::terminal::exit::Failure;
use crate::terminal::output::Output;

const EXAMPLES: &str = "Examples:
  quorate inbox --as alice                    # show alice's unread counts
  quorate read lobby --as alice               # mark all messages as read
  quorate read lobby 17 --as alice            # mark messages up to 17 as read
  quorate read lobby --thread 17 --as alice   # mark the replies in the thread of message 17 as read
  quorate unread lobby 17 --as alice          # mark the room as unread from message 17 on
  quorate receipts lobby                      # show how far each member has read

Sending a message also marks the room as read up to that message. Replies in threads, scheduled messages
and `system` messages do not.";

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct Read {
    room: String,
    /// Sequence number of the last message to mark as read [default: the newest message]
    #[arg(value_parser = clap::value_parser!(u64).range(1..))]
    seq: Option<u64>,
    /// Mark the replies in the thread of this message as read, instead of the room
    #[arg(long, value_name = "SEQ")]
    thread: Option<u64>,
}

impl Read {
    pub async fn run(self, client: Client, output: &Output) -> Result<(), Failure> {
        let Self { room, seq, thread } = self;
        if let Some(thread) = thread {
            let read = match seq {
                Some(seq) => seq,
                None => client.thread(&room, thread, 1, None).await?.thread.last_seq,
            };
            client.read_thread(&room, thread, read).await?;
            return output.value(&json!({ "room": room, "thread": thread, "read": read }), || {
                format!("the thread of message {thread} in {room} is read up to message {read}")
            });
        }
        let read = match seq {
            Some(seq) => seq,
            None => client.room(&room).await?.last_seq,
        };
        if read > 0 {
            let receipt = Receipt {
                read: Some(read),
                delivered: None,
            };
            client.put_receipt(&room, receipt).await?;
        }
        output.value(&json!({ "room": room, "read": read }), || {
            format!("{room} is read up to message {read}")
        })
    }
}

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct Receipts {
    room: String,
}

impl Receipts {
    pub async fn run(self, client: Client, output: &Output) -> Result<(), Failure> {
        let page = async |limit, cursor: Option<String>| {
            let page = client.receipts(&self.room, limit, cursor.as_deref()).await?;
            Ok((page.receipts, page.next_cursor))
        };
        let list = ReceiptList {
            receipts: pagination::all(None, page).await?,
            next_cursor: None,
        };
        output.table(&list, &["user", "delivered", "read"], || {
            let rows = list.receipts.iter();
            rows.map(|one| vec![one.user.clone(), one.delivered.to_string(), one.read.to_string()])
                .collect()
        })
    }
}

#[doc(hidden)]
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct Unread {
    room: String,
    /// Sequence number of the first message that you want to read again. The mark is only a reminder: unread counts and
    /// read receipts do not change
    #[arg(required_unless_present = "off", conflicts_with = "off")]
    seq: Option<u64>,
    /// Remove the mark
    #[arg(long)]
    off: bool,
}

impl Unread {
    pub async fn run(self, client: Client, output: &Output) -> Result<(), Failure> {
        let Self { room, seq, off } = self;
        client.mark_unread(&room, seq).await?;
        output.value(&json!({ "room": room, "marked_unread": seq }), || {
            format!("{room} is {}marked as unread", if off { "not " } else { "" })
        })
    }
}

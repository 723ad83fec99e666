//! Sending messages, by whichever door they come: what is wrong with them in themselves, the command that they
//! become, and what is answered when it was applied. `routes::messages` is the door of HTTP, `socket` the other.

use quorate_client::wire;
use quorate_state_machine::apply::{Sent, SentBatch};
use quorate_state_machine::codec::Since;
use quorate_state_machine::{FileId, Mentions, NewMessage, SendMessages, Seq, fields, files};

use crate::checks;
use crate::json::bodies::{BatchPost, PostBatch};
use crate::problem::Problem;
use crate::time::{format_ms, parse_ms};

/// One message, or a batch that applies whole or not at all; none of it too large.
#[derive(Debug)]
pub(crate) struct Outgoing {
    messages: Vec<BatchPost>,
    batch: bool,
}

impl Outgoing {
    /// The 413s go before the 400s of all.
    pub(crate) fn one(post: impl Into<BatchPost>) -> Result<Self, Problem> {
        let message: BatchPost = post.into();
        if message.sender.is_some() || message.sent_at.is_some() {
            return Err(Problem::bad_request("only a message in a batch has sender or sent_at"));
        }
        size(&message)?;
        Ok(Self {
            messages: vec![message],
            batch: false,
        })
    }

    /// The same of many, and of how many there are.
    pub(crate) fn batch(batch: PostBatch) -> Result<Self, Problem> {
        let messages: Vec<BatchPost> = batch.messages.0.into_iter().map(|message| message.0).collect();
        checks::batch_size(messages.len())?;
        messages.iter().try_for_each(size)?;
        Ok(Self { messages, batch: true })
    }

    /// The 400s of the messages.
    pub(crate) fn into_command(self, room: String) -> Result<SendMessages, Problem> {
        Ok(SendMessages {
            room,
            messages: self.messages.into_iter().map(new_message).collect::<Result<_, _>>()?,
            batch: self.batch,
        })
    }
}

/// The answer to one message.
pub(crate) fn sent(sent: &Sent) -> wire::Sent {
    wire::Sent {
        room: sent.room.clone(),
        seq: sent.seq.0,
        rev: sent.rev.0,
        sent_at: format_ms(sent.sent_at_ms),
        sender: sent.sender.clone(),
        status: "committed".to_owned(),
    }
}

/// The answer to a batch, which has at least one message.
pub(crate) fn sent_batch(SentBatch { room, seqs, rev }: &SentBatch) -> wire::SentBatch {
    // With messages that were there before, the seqs need not ascend.
    let (first, last) = (seqs.iter().min(), seqs.iter().max());
    wire::SentBatch {
        room: room.clone(),
        first_seq: first.map_or(0, |seq| seq.0),
        last_seq: last.map_or(0, |seq| seq.0),
        seqs: seqs.iter().map(|seq| seq.0).collect(),
        rev: rev.0,
    }
}

/// The 413s of one message.
fn size(message: &BatchPost) -> Result<(), Problem> {
    checks::text(&message.text)?;
    message.attributes.as_ref().map_or(Ok(()), checks::attributes_size)
}

/// The 400s of one message.
fn new_message(message: BatchPost) -> Result<NewMessage, Problem> {
    let BatchPost {
        text,
        client_id,
        kind,
        reply_to,
        attributes,
        sender,
        sent_at,
        thread,
        mentions,
        files,
    } = message;
    checks::optional(client_id.as_deref(), fields::client_id)?;
    checks::optional(kind.as_deref(), fields::kind)?;
    if let Some(sender) = &sender {
        checks::name("sender", sender)?;
    }
    reply_to.map_or(Ok(()), checks::reply_to)?;
    let mentions = mentions.map_or(Mentions::Nobody, self::mentions);
    mentions.check(thread.is_some()).map_err(Problem::refused)?;
    let files: Vec<FileId> = files
        .0
        .iter()
        .map(|id| id.parse())
        .collect::<Result<_, _>>()
        .map_err(Problem::refused)?;
    files::check_list(&files).map_err(Problem::refused)?;
    Ok(NewMessage {
        text,
        client_id,
        kind,
        reply_to: reply_to.map(Seq),
        attributes: attributes.map(checks::attributes).transpose()?,
        sender,
        sent_at_ms: sent_at.as_deref().map(sent_at_ms).transpose()?,
        thread: Since(thread.map(Seq)),
        mentions: Since(mentions),
        files: Since(files),
    })
}

/// Whom a message is to mention. An empty list is nobody.
pub(crate) fn mentions(mentions: wire::Mentions) -> Mentions {
    match mentions {
        wire::Mentions::Room => Mentions::Room,
        wire::Mentions::Users(users) if users.is_empty() => Mentions::Nobody,
        wire::Mentions::Users(users) => Mentions::Users(users),
    }
}

fn sent_at_ms(text: &str) -> Result<u64, Problem> {
    let ms = parse_ms(text)
        .and_then(|ms| u64::try_from(ms).ok())
        .ok_or_else(|| Problem::bad_request("sent_at must be a time since 1970 as RFC 3339 writes it"))?;
    fields::sent_at_ms(ms).map_err(Problem::refused)?;
    Ok(ms)
}

//! Validates messages to be sent, turns them into a command, and builds the response. Both HTTP
//! (`routes::chat::messages`) and WebSockets (`socket`) use this module.

use quorate_client::wire;
use quorate_service::auth::assistants::shown_name;
use quorate_state_machine::chat::files;
use quorate_state_machine::chat::messages::buttons::{self, Button, Choice, SendButtons, Style};
use quorate_state_machine::chat::messages::import::{Extras, ImportMessages};
use quorate_state_machine::chat::streaming::StartStreaming;
use quorate_state_machine::engine::apply::{Sent, SentBatch};
use quorate_state_machine::engine::codec::Since;
use quorate_state_machine::{Command, FileId, Mentions, NewMessage, SendMessages, Seq, fields};

use crate::http::checks;
use crate::http::json::OnlyObject;
use crate::http::json::bodies::{BatchPost, Buttons, Files, PostBatch};
use crate::http::problem::Problem;
use crate::render::time::{format_ms, parse_ms};

/// One message or an atomic batch of messages, already checked against the size limits.
#[derive(Debug)]
pub(crate) struct MessagesToSend {
    messages: Vec<BatchPost>,
    batch: bool,
}

impl MessagesToSend {
    /// Checks the size of a single message. The size checks (413) run before `into_command` checks the fields (400).
    pub(crate) fn one(post: impl Into<BatchPost>) -> Result<Self, Problem> {
        let message: BatchPost = post.into();
        if message.sender.is_some() || message.sent_at.is_some() {
            return Err(Problem::bad_request(
                "the fields `sender` and `sent_at` are allowed only in a batch",
            ));
        }
        if message.html.is_some() || message.assistant.is_some() || message.interrupted {
            return Err(Problem::bad_request(
                "the fields `html`, `assistant` and `interrupted` are allowed only in a batch",
            ));
        }
        check_size(&message)?;
        Ok(Self {
            messages: vec![message],
            batch: false,
        })
    }

    /// Checks the number of messages in a batch and the size of each.
    pub(crate) fn batch(batch: PostBatch) -> Result<Self, Problem> {
        let messages: Vec<BatchPost> = batch.messages.0.into_iter().map(|message| message.0).collect();
        checks::batch_size(messages.len())?;
        messages.iter().try_for_each(check_size)?;
        if messages.iter().any(|message| message.streaming) {
            return Err(Problem::bad_request(
                "streaming: a message in a batch cannot be streaming",
            ));
        }
        Ok(Self { messages, batch: true })
    }

    /// Returns whether this is a batch with fields that only an import can set.
    pub(crate) fn has_extras(&self) -> bool {
        let has_any =
            |it: &BatchPost| it.html.is_some() || it.assistant.is_some() || !it.buttons.is_empty() || it.interrupted;
        self.batch && self.messages.iter().any(has_any)
    }

    /// Validates the fields of each message (400) and builds the command, whose answer is that of `SendMessages`.
    pub(crate) fn into_command(mut self, room: String) -> Result<Command, Problem> {
        let is_streaming = self.messages.iter().any(|message| message.streaming);
        let extras: Option<Result<_, _>> =
            (self.has_extras()).then(|| self.messages.iter_mut().map(take_extras).collect());
        let first = self.messages.first_mut();
        let buttons = self::buttons(first.map(|it| std::mem::take(&mut it.buttons)).unwrap_or_default())?;
        let send = SendMessages {
            room,
            messages: self.messages.into_iter().map(new_message).collect::<Result<_, _>>()?,
            batch: self.batch,
        };
        if let Some(extras) = extras.transpose()? {
            return Ok(ImportMessages { send, extras }.into());
        }
        match (is_streaming, buttons.is_empty()) {
            (false, true) => Ok(send.into()),
            (false, false) => Ok(SendButtons { send, buttons }.into()),
            (true, true) => Ok(StartStreaming::new(send).into()),
            (true, false) => Err(Problem::bad_request(
                "buttons: add them with the edit that finishes the streaming message",
            )),
        }
    }
}

/// Builds the response for a single message.
pub(crate) fn render_sent(sent: &Sent) -> wire::Sent {
    wire::Sent {
        room: sent.room.clone(),
        seq: sent.seq.0,
        rev: sent.rev.0,
        sent_at: format_ms(sent.sent_at_ms),
        sender: sent.sender.clone(),
        status: "committed".to_owned(),
    }
}

/// Builds the response for a batch, which has at least one message.
pub(crate) fn render_sent_batch(SentBatch { room, seqs, rev }: &SentBatch) -> wire::SentBatch {
    // The sequence numbers may be out of order, because a message that an earlier request already stored keeps its
    // original number.
    let (first, last) = (seqs.iter().min(), seqs.iter().max());
    wire::SentBatch {
        room: room.clone(),
        first_seq: first.map_or(0, |seq| seq.0),
        last_seq: last.map_or(0, |seq| seq.0),
        seqs: seqs.iter().map(|seq| seq.0).collect(),
        rev: rev.0,
    }
}

/// Checks the size limits of one message (413).
fn check_size(message: &BatchPost) -> Result<(), Problem> {
    checks::text(&message.text)?;
    message.attributes.as_ref().map_or(Ok(()), checks::attributes_size)
}

/// Takes the fields that only an import can set, and validates them (400).
fn take_extras(message: &mut BatchPost) -> Result<Extras, Problem> {
    let no_name = || Problem::bad_request("assistant: the name needs a letter or a digit");
    let assistant = message
        .assistant
        .take()
        .map(|name| shown_name(&name).ok_or_else(no_name));
    Ok(Extras {
        html: message.html.take(),
        assistant: assistant.transpose()?,
        buttons: buttons(std::mem::take(&mut message.buttons))?,
        is_interrupted: message.interrupted,
    })
}

/// Validates the fields of one message (400) and converts it for the state machine.
fn new_message(message: BatchPost) -> Result<NewMessage, Problem> {
    let BatchPost {
        text,
        client_id,
        kind,
        reply_to,
        attributes,
        sender,
        sent_at,
        html: _,
        assistant: _,
        interrupted: _,
        thread,
        mentions,
        files,
        streaming: _,
        buttons: _,
    } = message;
    checks::optional(client_id.as_deref(), fields::client_id)?;
    checks::optional(kind.as_deref(), fields::kind)?;
    if let Some(sender) = &sender {
        checks::name("sender", sender)?;
    }
    reply_to.map_or(Ok(()), checks::reply_to)?;
    let mentions = mentions.map_or(Mentions::Nobody, self::mentions);
    mentions.check(thread.is_some()).map_err(Problem::refused)?;
    let files = file_ids(&files)?;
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

pub(crate) fn file_ids(files: &Files) -> Result<Vec<FileId>, Problem> {
    let ids: Result<Vec<FileId>, _> = files.0.iter().map(|id| id.parse()).collect();
    let ids = ids.map_err(Problem::refused)?;
    files::check_list(&ids).map_err(Problem::refused)?;
    Ok(ids)
}

/// Validates the buttons of a message (400) and converts them.
pub(crate) fn buttons(given: Buttons) -> Result<Vec<Button>, Problem> {
    let mut all = Vec::new();
    for OnlyObject(button) in given.0 {
        if button.options.as_ref().is_some_and(|list| list.is_empty()) {
            return Err(Problem::bad_request("options: a list needs at least one"));
        }
        let options = button.options.unwrap_or_default().0.into_iter();
        all.push(Button {
            id: button.id,
            label: button.label,
            style: match button.style {
                Some(wire::ButtonStyle::Primary) => Style::Primary,
                Some(wire::ButtonStyle::Danger) => Style::Danger,
                _ => Style::Plain,
            },
            options: options
                .map(|OnlyObject(it)| Choice {
                    id: it.id,
                    label: it.label,
                })
                .collect(),
        });
    }
    buttons::check(&all).map_err(Problem::refused)?;
    Ok(all)
}

/// Converts the mentions of a message. An empty list means that nobody is mentioned.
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
        .ok_or_else(|| Problem::bad_request("sent_at must be an RFC 3339 time, not before 1970"))?;
    fields::sent_at_ms(ms).map_err(Problem::refused)?;
    Ok(ms)
}

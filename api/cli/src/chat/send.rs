//! `quorate send ROOM TEXT`: sends one message, or one message for each line of standard input.

use std::path::PathBuf;

use quorate_client::Client;
use quorate_client::wire::{Button, Mentions, Post, Sent};
use quorate_state_machine::chat::contents::Digest;
use quorate_state_machine::chat::files::MESSAGE_FILES_MAX;
use sha2::{Digest as _, Sha256};
use tokio::io::{AsyncBufReadExt, BufReader};

use super::buttons::ButtonFlags;
use super::unencrypted::Unencrypted;
use super::{file, mentions};
use crate::terminal::exit::Failure;
use crate::terminal::output::Output;

const EXAMPLES: &str = "Examples:
  quorate send lobby 'hello, everyone' --as alice
  quorate send lobby 'I agree' --reply-to 17 --as bob
  quorate send lobby 'It is.' --thread 17 --as bob       # reply in the thread of message 17
  quorate send lobby 'tea, @carol?' --mention carol --as bob
  quorate send lobby 'our cat' --file cat.jpg --as bob
  quorate send lobby --as alice -- '-text that begins with a hyphen'
  make test | quorate send builds - --stream --as bob    # one message that grows as the input comes
  seq 1 100 | quorate send lobby - --client-id job-7 --as alice

With --client-id, repeating the command does not create a duplicate message. It prints the sequence
number of the original message instead.";

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct Send {
    room: String,
    /// Text of the message, or - to send each line of standard input as a message
    #[arg(required_unless_present_any = ["file", "file_id"])]
    text: Option<String>,
    /// Send all of standard input as one message that readers see growing; give - as the text. The message ends when
    /// the input ends, at 64 KiB, at ctrl-c, or when a reader stops it
    #[arg(long, conflicts_with_all = ["file", "file_id", "button"])]
    stream: bool,
    /// Upload this file and attach it; may be repeated, for up to 10 files
    #[arg(long, value_name = "PATH")]
    file: Vec<PathBuf>,
    /// Attach a file that is already uploaded, by its id; may be repeated
    #[arg(long, value_name = "ID")]
    file_id: Vec<String>,
    /// Your own id for the message (1 to 128 bytes); sending again with the same id does not create a duplicate. If
    /// each line of standard input is a message, the lines get the ids ID:1, ID:2 and so on
    #[arg(long, value_name = "ID")]
    client_id: Option<String>,
    /// Reply to the message with this sequence number
    #[arg(long, value_name = "SEQ")]
    reply_to: Option<u64>,
    /// Post in the thread of the message with this sequence number
    #[arg(long, value_name = "SEQ")]
    thread: Option<u64>,
    /// Mention this member of the room; may be repeated
    #[arg(long, value_name = "USER")]
    mention: Vec<String>,
    /// Mention everybody in the room. Normally only the room's owners and moderators, and admins, may do this
    #[arg(long, conflicts_with = "mention")]
    mention_room: bool,
    /// Mention a member (case is ignored), a group of users, or `here` for the members who are online; may be repeated.
    /// Prints a warning if the mention does not reach someone
    #[arg(long, value_name = "NAME", conflicts_with_all = ["mention", "mention_room"])]
    notify: Vec<String>,
    #[arg(skip)]
    attributes: Option<quorate_client::wire::Attributes>,
    /// Kind of message, such as text, action or notice [default: text]
    #[arg(long)]
    kind: Option<String>,
    #[command(flatten)]
    button_flags: ButtonFlags,
    #[arg(skip)]
    buttons: Vec<Button>,
    #[command(flatten)]
    unencrypted: Unencrypted,
}

impl Send {
    pub async fn run(self, client: Client, key: Option<String>, output: &Output) -> Result<(), Failure> {
        let unencrypted = self.unencrypted;
        unencrypted
            .run(client, async |client| self.send(client, key, output).await)
            .await
    }

    async fn send(mut self, client: Client, key: Option<String>, output: &Output) -> Result<(), Failure> {
        let text = self.text.clone().unwrap_or_default();
        self.buttons = self.button_flags.parse()?;
        if self.mention.is_empty() && !self.mention_room {
            (self.mention, self.attributes) =
                mentions::resolve(&client, &self.room, &text, &self.notify, output).await?;
        }
        if !self.file.is_empty() || !self.file_id.is_empty() {
            return show(&self.with_files(&client, text, key).await?, output);
        }
        if self.stream {
            return self.stream_input(&client, &text, output).await;
        }
        if text != "-" {
            let message = self.message(text, self.client_id.clone());
            return show(&client.post(&self.room, &message).await?, output);
        }
        if key.is_some() {
            return Err(Failure::Usage(
                "--idempotency-key works only for a single message; with standard input (-), use --client-id".into(),
            ));
        }
        let mut lines = BufReader::new(tokio::io::stdin());
        let mut line = Vec::new();
        // A failure of standard output must not keep the remaining lines from being sent.
        let mut shown = Ok(());
        let mut may_warn = self.mention.is_empty() && !self.mention_room && self.notify.is_empty();
        for number in 1_u64.. {
            line.clear();
            let read = lines.read_until(b'\n', &mut line).await;
            if read
                .map_err(|error| Failure::Local(anyhow::Error::new(error).context("failed to read standard input")))?
                == 0
            {
                break;
            }
            let hint = || format!("at line {number} of standard input");
            let text = std::str::from_utf8(without_line_end(&line))
                .map_err(|_| Failure::Usage("the line is not UTF-8".into()).with_hint(hint()))?;
            // Editors on Windows begin a file with a byte order mark.
            let text = text.strip_prefix('\u{feff}').filter(|_| number == 1).unwrap_or(text);
            may_warn = may_warn && !mentions::warn_of_name(text, output);
            let client_id = self.client_id.as_ref().map(|id| format!("{id}:{number}"));
            let sent = client.post(&self.room, &self.message(text.to_owned(), client_id)).await;
            let sent = sent.map_err(|error| Failure::from(error).with_hint(hint()))?;
            shown = shown.and_then(|()| show(&sent, output));
        }
        shown
    }

    async fn stream_input(&self, client: &Client, text: &str, output: &Output) -> Result<(), Failure> {
        if text != "-" {
            return Err(Failure::Usage(
                "--stream reads standard input: give - as the text".into(),
            ));
        }
        // Read on a thread of its own, because the runtime would wait for a blocked read before the program exits.
        let (sender, mut pieces) = tokio::sync::mpsc::channel(1);
        std::thread::spawn(move || read_pieces(std::io::stdin().lock(), |piece| sender.blocking_send(piece).is_ok()));
        let pieces = futures::stream::poll_fn(move |context| pieces.poll_recv(context));
        let pieces = futures::StreamExt::take_until(pieces, tokio::signal::ctrl_c());
        let start = self.message(String::new(), self.client_id.clone());
        let message = client.post_streaming(&self.room, &start, pieces).await?;
        output.value(&message, || format!("{} {}", message.room, message.seq))
    }

    async fn with_files(&self, client: &Client, text: String, key: Option<String>) -> Result<Sent, Failure> {
        if text == "-" {
            return Err(Failure::Usage(
                "files cannot be attached when the text is - (read from standard input)".into(),
            ));
        }
        if self.file.len() + self.file_id.len() > MESSAGE_FILES_MAX {
            return Err(Failure::Usage(format!(
                "a message can have at most {MESSAGE_FILES_MAX} files"
            )));
        }
        let mut sources = Vec::new();
        for path in &self.file {
            sources.push(file::source(path).await?);
        }
        let key = key.unwrap_or_else(|| uuid::Uuid::new_v4().to_string());
        let mut message = self.message(text, self.client_id.clone());
        for (number, source) in sources.iter().enumerate() {
            // Derive each upload's idempotency key from the message's idempotency key, so that a retry produces the
            // same file ids and the same message.
            let own_key = Digest(Sha256::digest(format!("{key} {number}")).into()).to_string();
            let uploaded = file::upload(&client.with_key(&own_key)?, source).await;
            message.files.push(uploaded?.id);
        }
        message.files.extend_from_slice(&self.file_id);
        Ok(client.with_key(&key)?.post(&self.room, &message).await?)
    }

    fn message(&self, text: String, client_id: Option<String>) -> Post {
        let mut post = Post::new(text);
        post.client_id = client_id;
        post.kind.clone_from(&self.kind);
        post.attributes.clone_from(&self.attributes);
        post.reply_to = self.reply_to;
        post.thread = self.thread;
        post.buttons.clone_from(&self.buttons);
        post.mentions = match (self.mention_room, self.mention.is_empty()) {
            (true, _) => Some(Mentions::Room),
            (false, true) => None,
            (false, false) => Some(Mentions::Users(self.mention.clone())),
        };
        post
    }
}

fn show(sent: &Sent, output: &Output) -> Result<(), Failure> {
    output.value(sent, || format!("{} {}", sent.room, sent.seq))
}

/// Passes the input on as it comes, until it ends or `send` returns false. Bytes that are not UTF-8 become U+FFFD.
fn read_pieces(mut input: impl std::io::Read, send: impl Fn(String) -> bool) {
    let (mut decoder, mut bytes) = (encoding_rs::UTF_8.new_decoder(), [0; 4096]);
    loop {
        let count = input.read(&mut bytes).unwrap_or(0);
        let mut piece = String::with_capacity(decoder.max_utf8_buffer_length(count).unwrap_or_default());
        let _ = decoder.decode_to_string(&bytes[..count], &mut piece, count == 0);
        if !send(piece) || count == 0 {
            return;
        }
    }
}

/// Returns `line` without its trailing LF or CRLF.
pub(crate) fn without_line_end(line: &[u8]) -> &[u8] {
    let line = line.strip_suffix(b"\n").unwrap_or(line);
    line.strip_suffix(b"\r").unwrap_or(line)
}

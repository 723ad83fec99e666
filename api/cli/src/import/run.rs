//! Runs an import of any format: reads the files line by line, creates missing users, and sends the lines in batches.
//! Batches are sent sequentially, so that the messages have the order of the lines.

use std::collections::{BTreeSet, HashMap};
use std::path::PathBuf;
use std::time::{Duration, Instant, SystemTime};

use quorate_client::wire::{BatchPost, NewRoom, Room, RoomKind};
use quorate_client::{Client, Error, Level, PageFrom};
use quorate_state_machine::chat::messages::import::EXTRAS;
use serde::Serialize;

use super::format::Source;
use super::lines::{Lines, failed_to_read};
use super::marks::Marks;
use super::requests::{concurrently, found};
use super::senders::{self, Senders};
use super::threads::Threads;
use crate::terminal::exit::Failure;
use crate::terminal::progress::{Progress, rate};

/// The maximum size of a batch's JSON. It stays safely below the API's limit of 4 MiB.
pub(super) const BATCH_BYTES_MAX: usize = 3 << 20;
/// A file that was modified within this time may still have an incomplete last line. Programs write logs in blocks that
/// can end mid-line, and flush the rest within two minutes. An older file was simply saved without a final line ending.
const PARTIAL_LINE_AGE_MAX: Duration = Duration::from_mins(5);
/// The maximum number of left-out senders in the summary's text. Its JSON has all.
const NAMES_SHOWN_MAX: usize = 20;

/// For a line's number, the users who join (`true`) or leave the room before that line is sent.
pub type MemberChanges = HashMap<u64, Vec<(String, bool)>>;

#[derive(Default)]
pub(crate) struct Options {
    pub(crate) threads: Option<PathBuf>,
    /// Whether a room and senders that were deleted since an earlier import are created again.
    pub(crate) recreate: bool,
    /// The senders whose lines arrive even if a user of their name was erased.
    pub(crate) namesakes: Vec<String>,
    pub(crate) members: MemberChanges,
}

/// The summary of an import.
#[derive(Debug, Default, Serialize)]
pub(crate) struct Summary {
    room: String,
    /// The total number of lines in all files.
    lines: u64,
    /// The number of recognised lines, or `None` if the format does not count them.
    #[serde(skip_serializing_if = "Option::is_none")]
    understood: Option<u64>,
    /// The number of lines that this run sent. An earlier run imported the others.
    sent: u64,
    /// The number of new lines whose sender was erased or deleted.
    left_out: u64,
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    left_out_senders: BTreeSet<String>,
    /// The number of blank lines, which become no messages.
    blank: u64,
    /// The names of the logs whose last line has no line ending yet. That line is left for the next run.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    half_written: Vec<String>,
    /// The number of bytes that were invalid in the file's encoding and were replaced.
    replaced_bytes: u64,
    /// Whether `--encoding` was given.
    #[serde(skip)]
    encoding_given: bool,
    /// The room's last seq after the last batch, or `None` if nothing was sent.
    #[serde(skip_serializing_if = "Option::is_none")]
    last_seq: Option<u64>,
    elapsed_ms: u64,
}

impl Summary {
    pub(crate) fn text(&self) -> String {
        let seconds = self.elapsed_ms as f64 / 1000.0;
        let rate = rate(self.sent, Duration::from_millis(self.elapsed_ms));
        let mut text = format!(
            "{}: {} lines, {} sent in {seconds:.1} s ({rate} lines/s)",
            self.room, self.lines, self.sent
        );
        let earlier = self.lines - self.sent - self.blank - self.left_out;
        if earlier > 0 {
            text.push_str(&format!(", {earlier} already imported"));
        }
        if self.left_out > 0 {
            text.push_str(&format!(", {} of erased or deleted users left out", self.left_out));
        }
        if self.blank > 0 {
            text.push_str(&format!(", {} blank", self.blank));
        }
        if let Some(understood) = self.understood {
            text.push_str(&format!(", {understood} understood"));
        }
        if self.replaced_bytes > 0 {
            let what = match self.encoding_given {
                true => "replaced that are invalid in the file's encoding",
                false => "replaced that are not UTF-8 (to keep them, import into a new room with --encoding)",
            };
            text.push_str(&format!(", {} bytes {what}", self.replaced_bytes));
        }
        if !self.left_out_senders.is_empty() {
            let names = Vec::from_iter(self.left_out_senders.iter().take(NAMES_SHOWN_MAX).map(String::as_str));
            let more = if names.len() < self.left_out_senders.len() {
                " and others"
            } else {
                ""
            };
            text.push_str(&format!(
                "\nleft out: {}{more}. To get their lines, import into a new room, with --namesake NAME for each who \
                 only shares the name of an erased user",
                names.join(", ")
            ));
        }
        for name in &self.half_written {
            text.push_str(&format!(
                "\nthe last line of {name} has no line end: it may be half written, and waits for the next run"
            ));
        }
        text
    }
}

/// Imports the files in order. Safe to run again after any failure.
pub(crate) async fn import(
    client: &Client,
    room: &str,
    sources: &mut [Source],
    batch_lines: usize,
    options: Options,
) -> Result<Summary, Failure> {
    let began = Instant::now();
    let now = SystemTime::now();
    let mut summary = Summary {
        room: room.to_owned(),
        encoding_given: sources.iter().any(|source| source.encoding.is_some()),
        ..Summary::default()
    };
    let (mut totals, mut checksums) = (Vec::new(), Vec::new());
    for source in &mut *sources {
        let checked = check_lines(source, now).await?;
        totals.push(checked.lines);
        checksums.push(checked.checksums);
        if checked.half_written {
            summary.half_written.push(source.name.clone());
        }
        if let Some(understood) = checked.understood {
            *summary.understood.get_or_insert_default() += understood;
        }
    }
    let threads = match &options.threads {
        Some(path) => Threads::read(path, totals.iter().sum())?,
        None => Threads::default(),
    };
    for source in &*sources {
        check_required_senders(client, source).await?;
    }
    let existing = found(client.room(room).await)?;
    let mut all_marks = Vec::new();
    for (source, checksums) in sources.iter_mut().zip(checksums) {
        let marks = Marks::read(client, room, &source.format.label(), checksums).await?;
        let id = existing.as_ref().map(|room| room.id);
        let (here, deleted): (Vec<_>, Vec<_>) = marks.of_file().partition(|mark| Some(mark.room) == id);
        if here.is_empty() && !deleted.is_empty() && !options.recreate {
            return Err(Failure::conflict(format!(
                "{} was imported into a room {room} that has been deleted since. Nothing was imported. To bring its \
                 messages back, add --recreate",
                source.name
            )));
        }
        here.into_iter().for_each(|mark| source.format.resume(mark));
        all_marks.push(marks);
    }
    let (found, made) = match existing {
        Some(room) => (room, Made::Before),
        None => create_room(client, room).await?,
    };
    if matches!(made, Made::Before) {
        find_lines(client, &found, sources).await?;
        for (source, total) in sources.iter_mut().zip(&totals) {
            compare_lines(source, *total).await?;
        }
    }
    let mut work = Importer {
        client,
        room,
        room_id: found.id,
        batch_lines,
        first_seq: found.first_seq,
        senders: Senders::new(&options.namesakes),
        options,
        summary,
        threads,
        seqs: HashMap::new(),
    };
    for ((source, total), marks) in sources.iter_mut().zip(totals).zip(all_marks) {
        source.format.begin(found.last_seq);
        work.import_file(source, total).await?;
        let last_seq = work.summary.last_seq.unwrap_or(found.last_seq);
        let noted = marks.add(client, found.id, total, last_seq).await;
        noted.map_err(|error| work.with_resume_hint(error.into()))?;
    }
    let mut summary = work.summary;
    summary.elapsed_ms = began.elapsed().as_millis() as u64;
    Ok(summary)
}

/// Fails if a sender does not exist and has a name that is not allowed for new users. Runs before anything is sent.
async fn check_required_senders(client: &Client, source: &Source) -> Result<(), Failure> {
    for (name, (line, why)) in source.format.senders_that_must_exist() {
        match client.user(name).await {
            // If the client cannot even look the name up, creating the user reports the error later.
            Ok(_) | Err(Error::Invalid(_)) => {}
            Err(error) if error.code() == Some("not_found") => {
                return Err(Failure::Usage(format!("line {line} of {}: sender: {why}", source.name)));
            }
            Err(error) => return Err(error.into()),
        }
    }
    Ok(())
}

enum Made {
    Now,
    Before,
}

async fn create_room(client: &Client, room: &str) -> Result<(Room, Made), Failure> {
    let new = NewRoom {
        room: room.to_owned(),
        kind: RoomKind::Public,
        title: None,
        members: Vec::new(),
        attributes: None,
    };
    match client.create_room(&new).await {
        Ok(room) => Ok((room, Made::Now)),
        // Another import has created the room in the meantime.
        Err(error) if error.code() == Some("already_exists") => Ok((client.room(room).await?, Made::Before)),
        Err(error) => Err(error.into()),
    }
}

/// Passes the room's history to each file's format, from the newest page backwards, until each knows which of its lines
/// are already imported.
async fn find_lines(client: &Client, room: &Room, sources: &mut [Source]) -> Result<(), Failure> {
    let mut progress = Progress::new(&format!("looking through {}", room.room), room.last_seq, 0);
    let mut from = PageFrom::Newest;
    loop {
        let page = client.history(&room.room, &from, 500, Level::Linearizable).await?;
        let mut enough = true;
        for source in &mut *sources {
            enough &= source.format.scan_history(&page.messages).is_break();
        }
        match page.messages.first() {
            Some(first) if !enough && page.more_before => {
                from = PageFrom::Before(first.seq);
                progress.set_position(room.last_seq.saturating_sub(first.seq));
            }
            _ => return Ok(()),
        }
    }
}

/// Fails if the room has a message with the `client_id` of one of the file's lines, but with different content. Runs
/// before anything is sent.
async fn compare_lines(source: &mut Source, total: u64) -> Result<(), Failure> {
    let mut lines = Lines::open(&source.path, source.encoding, source.format.blanks()).await?;
    while lines.number < total
        && let Some(line) = lines.next().await?
    {
        let compared = source.format.compare(lines.number, &line);
        compared.map_err(|why| lines.error(&why))?;
    }
    Ok(())
}

/// An import in progress.
struct Importer<'a> {
    client: &'a Client,
    room: &'a str,
    room_id: u64,
    batch_lines: usize,
    /// Retention has removed the messages before this one.
    first_seq: u64,
    options: Options,
    senders: Senders,
    summary: Summary,
    threads: Threads,
    /// The seq of each line that was sent. Filled only with `--threads`.
    seqs: HashMap<u64, u64>,
}

/// The lines that are sent in one request.
#[derive(Default)]
struct Batch {
    /// The line number of each message.
    lines: Vec<u64>,
    messages: Vec<BatchPost>,
    bytes: usize,
}

impl Importer<'_> {
    /// Sends those of the first `total` lines that are not imported yet. Lines appended since the file was checked are
    /// left for the next run.
    async fn import_file(&mut self, source: &mut Source, total: u64) -> Result<(), Failure> {
        let mut lines = Lines::open(&source.path, source.encoding, source.format.blanks()).await?;
        let start = (1..=total).take_while(|line| source.format.is_imported(*line)).count() as u64;
        let mut progress = Progress::new(&source.name, total, start);
        let mut batch = Batch::default();
        while lines.number < total
            && let Some(line) = lines.next().await?
        {
            self.summary.lines += 1;
            self.summary.replaced_bytes += line.replaced_bytes;
            let message = source.format.message(lines.number, &line);
            let mut message = message.map_err(|why| lines.error(&why))?;
            if source.format.skips(&line) {
                self.summary.blank += 1;
                continue;
            }
            if source.format.is_imported(lines.number) {
                self.senders
                    .earlier
                    .extend(message.sender.filter(|_| !self.options.recreate));
                continue;
            }
            message.reply_to.take_if(|seq| *seq < self.first_seq);
            message.thread.take_if(|seq| *seq < self.first_seq);
            if let Some(changes) = self.options.members.remove(&lines.number) {
                self.flush(source, &mut batch).await?;
                self.change_members(changes).await?;
            }
            if let Some(root) = self.threads.root_of(lines.number) {
                // If the first message of this line's thread is in the unsent batch, send the batch now to learn that
                // message's seq.
                if batch.lines.contains(&root) {
                    self.flush(source, &mut batch).await?;
                }
                message.thread = self.seqs.get(&root).copied().or_else(|| source.format.seq_of(root));
            }
            let bytes = serde_json::to_string(&message).expect("a message is plain JSON").len() + 1;
            if batch.messages.len() >= self.batch_lines || batch.bytes + bytes > BATCH_BYTES_MAX {
                self.flush(source, &mut batch).await?;
                progress.set_position(lines.number - 1);
            }
            batch.lines.push(lines.number);
            batch.bytes += bytes;
            batch.messages.push(message);
        }
        self.flush(source, &mut batch).await?;
        progress.set_position(lines.number);
        Ok(())
    }

    async fn change_members(&self, changes: Vec<(String, bool)>) -> Result<(), Error> {
        let change = async |(user, joins): (String, bool)| match joins {
            true => found(self.client.put_member(self.room, &user, None).await).map(drop),
            false => found(self.client.remove_member(self.room, &user).await).map(drop),
        };
        concurrently(changes, change).await.map(drop)
    }

    async fn flush(&mut self, source: &Source, batch: &mut Batch) -> Result<(), Failure> {
        let sent = Box::pin(self.send(source, std::mem::take(batch))).await;
        sent.map_err(|failure| self.with_resume_hint(failure))
    }

    fn with_resume_hint(&self, failure: Failure) -> Failure {
        let advice = match &failure {
            Failure::Client(error) if error.code() == Some("forbidden") => {
                "importing senders and times needs an admin or root, and the room stays"
            }
            _ => "run the same import again to resume",
        };
        failure.with_hint(format!("{} lines were sent; {advice}", self.summary.sent))
    }

    async fn send(&mut self, source: &Source, given: Batch) -> Result<(), Failure> {
        self.senders.prepare(self.client, &given.messages).await?;
        let (mut batch, mut count) = (Batch::default(), 0);
        for (line, mut message) in given.lines.into_iter().zip(given.messages) {
            if self.senders.admit(&mut message) {
                count += 1;
            } else {
                self.summary.left_out += 1;
                self.summary.left_out_senders.extend(message.sender.clone());
                if !source.format.predicts_seqs() {
                    continue;
                }
                senders::empty(&mut message);
            }
            batch.lines.push(line);
            batch.messages.push(message);
        }
        if batch.messages.is_empty() {
            return Ok(());
        }
        // An older cluster would refuse the mark, and with it the export of a release that it can otherwise import.
        if batch.messages.iter().any(|it| it.interrupted) && self.client.cluster().await?.version < EXTRAS {
            batch.messages.iter_mut().for_each(|it| it.interrupted = false);
        }
        // The sender of the emptied messages may be missing.
        self.senders.prepare(self.client, &batch.messages).await?;
        let key = source
            .format
            .batch_key(self.room_id, batch.lines[0], batch.lines[batch.lines.len() - 1]);
        let sent = match key {
            Some(key) => {
                self.client
                    .with_key(&key)?
                    .post_batch(self.room, batch.messages)
                    .await?
            }
            None => self.client.post_batch(self.room, batch.messages).await?,
        };
        if !self.threads.is_empty() {
            self.seqs.extend(batch.lines.into_iter().zip(sent.seqs));
        }
        self.summary.sent += count;
        self.summary.last_seq = Some(sent.last_seq);
        Ok(())
    }
}

/// The result of the check pass over a file.
struct Checked {
    /// The number of lines to import, excluding a last line that may be incomplete.
    lines: u64,
    /// The number of those lines that were recognised.
    understood: Option<u64>,
    half_written: bool,
    /// For each number of lines from 0 on, the checksum of that start of the file.
    checksums: Vec<u32>,
}

/// Reads the file once before anything is sent, to validate it and to count its lines for the progress display. A file
/// that cannot be read at this point is a usage error.
async fn check_lines(source: &mut Source, now: SystemTime) -> Result<Checked, Failure> {
    read_through(source, now).await.map_err(|failure| match failure {
        Failure::Local(error) => Failure::Usage(format!("{error:#}")),
        failure => failure,
    })
}

async fn read_through(source: &mut Source, now: SystemTime) -> Result<Checked, Failure> {
    let path = &source.path;
    let metadata = tokio::fs::metadata(path)
        .await
        .map_err(|error| failed_to_read(path, error))?;
    if !metadata.is_file() {
        return Err(Failure::Usage(format!(
            "{} is not a regular file; the import must read it more than once",
            path.display()
        )));
    }
    let mut lines = Lines::open(&source.path, source.encoding, source.format.blanks()).await?;
    let (mut hasher, mut checksums) = (crc32fast::Hasher::new(), vec![0]);
    let mut ended = true;
    let mut before_last = None;
    while let Some(line) = lines.next().await? {
        hasher.update(line.text.as_bytes());
        hasher.update(b"\n");
        checksums.push(hasher.clone().finalize());
        ended = line.ended;
        before_last = source.format.understood();
        let checked = source.format.check(lines.number, &line);
        checked.map_err(|why| lines.error(&why))?;
    }
    let checked = source.format.finish_check();
    checked.map_err(|why| Failure::Usage(format!("{} {why}", source.name)))?;
    // A modification time in the future counts as recent.
    let age = metadata
        .modified()
        .ok()
        .and_then(|changed| now.duration_since(changed).ok());
    let half_written = !ended && source.format.may_grow() && age.unwrap_or_default() < PARTIAL_LINE_AGE_MAX;
    Ok(Checked {
        lines: lines.number - u64::from(half_written),
        understood: if half_written {
            before_last
        } else {
            source.format.understood()
        },
        half_written,
        checksums,
    })
}

#[cfg(test)]
mod tests;

//! Builds a new segment in memory, and writes it with tantivy's serializers.
//!
//! tantivy's own indexer keeps a growing list for each word, and sorts each list again when the segment is sorted. Here
//! the messages are sorted once, and one counting sort then makes all lists. A test compares the two results.

#[cfg(test)]
mod tests;

use std::cmp::Reverse;
use std::io;

use tantivy::columnar::{ColumnType, ColumnarWriter};
use tantivy::directory::TerminatingWrite;
use tantivy::fieldnorm::{FieldNormReader, FieldNormsSerializer};
use tantivy::index::{Segment, SegmentComponent, SegmentMeta};
use tantivy::postings::InvertedIndexSerializer;
use tantivy::schema::Field;
use tantivy::store::StoreWriter;
use tantivy::{DocId, TantivyDocument};

use crate::deferred::MARKER;
use crate::index::{COLUMNS, Content, Index, Message, ROOM, SENDER, TAGS, WORDS};
use crate::throttle::Throttle;
use crate::vocabulary::{GAP, Vocabulary};

/// Texts are cut into pieces of this many positions. A piece's number and an offset in it then fit into 32 bits.
const PIECE_POSITIONS: usize = 256;
/// Reading the clock for each message or piece would take a noticeable part of the time.
const ITEMS_PER_PAUSE: usize = 256;

#[derive(Default)]
pub(crate) struct NewSegment {
    vocabulary: Vocabulary,
    /// How often each word occurs, by its number.
    counts: Vec<u32>,
    documents: Vec<Document>,
    document_bytes: usize,
    /// The words of the current message.
    words: Vec<u32>,
}

struct Document {
    /// The values of [`COLUMNS`].
    numbers: [u64; 4],
    /// The number of the word at each position.
    words: Box<[u32]>,
    first_position: u32,
    /// The number of words, without gaps.
    length: u32,
    tags: Box<[u64]>,
}

impl NewSegment {
    pub(crate) fn is_empty(&self) -> bool {
        self.documents.is_empty()
    }

    /// Estimates the memory that the segment takes while it is written.
    pub(crate) fn memory_bytes(&self) -> usize {
        self.document_bytes + self.vocabulary.memory_bytes()
    }

    pub(crate) fn add(&mut self, message: Message) {
        let words = &mut self.words;
        words.clear();
        let (first_position, tags) = match message.content {
            Content::Full { text, file_names, tags } => {
                self.vocabulary.split(&text, words);
                if !file_names.is_empty() {
                    words.push(GAP);
                    self.vocabulary.split(&file_names, words);
                }
                (0, tags)
            }
            Content::Placeholder { size } => {
                words.push(self.vocabulary.number(MARKER.as_bytes()));
                (size, Box::default())
            }
        };
        self.counts.resize(self.vocabulary.next_number() as usize, 0);
        let gaps_before = self.counts[GAP as usize];
        for word in words.iter() {
            self.counts[*word as usize] += 1;
        }
        self.document_bytes += size_of::<Document>() + 2 * size_of_val(words.as_slice()) + 3 * size_of_val(&*tags);
        self.documents.push(Document {
            numbers: message.numbers,
            words: words.as_slice().into(),
            first_position,
            length: words.len() as u32 - (self.counts[GAP as usize] - gaps_before),
            tags,
        });
    }

    /// Writes the segment's files. tantivy does not delete them while the result exists.
    pub(crate) fn write(self, index: &Index) -> tantivy::Result<SegmentMeta> {
        let (mut documents, throttle) = (self.documents, index.folder.throttle());
        documents.sort_by_cached_key(|document| {
            let [.., time] = document.numbers;
            Reverse(time)
        });
        let segment = index.inner.new_segment().with_max_doc(documents.len() as u32);
        write_columns(&segment, &documents, &throttle)?;

        let mut lists = InvertedIndexSerializer::open(&segment)?;
        write_words(&mut lists, &documents, self.vocabulary, self.counts, &throttle)?;
        write_numbers(&mut lists, ROOM, &documents, |document| &document.numbers[0..1])?;
        write_numbers(&mut lists, SENDER, &documents, |document| &document.numbers[2..3])?;
        write_numbers(&mut lists, TAGS, &documents, |document| &document.tags[..])?;
        lists.close()?;
        Ok(segment.meta().clone())
    }
}

/// Writes the files that have one value for each message.
fn write_columns(segment: &Segment, documents: &[Document], throttle: &Throttle) -> tantivy::Result<()> {
    // Nothing is stored, but merges expect an entry for each message.
    let (settings, schema, empty) = (segment.index().settings(), segment.schema(), TantivyDocument::default());
    let file = segment.open_write(SegmentComponent::Store)?;
    let mut store = StoreWriter::new(file, settings.docstore_compression, settings.docstore_blocksize, false)?;
    let (mut columns, mut lengths) = (ColumnarWriter::default(), Vec::new());
    for name in COLUMNS {
        columns.record_column_type(name, ColumnType::U64, false);
    }
    for (doc, document) in documents.iter().enumerate() {
        if doc.is_multiple_of(ITEMS_PER_PAUSE) {
            throttle.pause();
        }
        store.store(&empty, &schema)?;
        lengths.push(FieldNormReader::fieldnorm_to_id(document.length));
        for (name, number) in COLUMNS.into_iter().zip(document.numbers) {
            columns.record_numerical(doc as DocId, name, number);
        }
    }
    store.close()?;
    let mut file = segment.open_write(SegmentComponent::FastFields)?;
    columns.serialize(documents.len() as u32, None, &mut file)?;
    file.terminate()?;
    let mut norms = FieldNormsSerializer::from_write(segment.open_write(SegmentComponent::FieldNorms)?)?;
    norms.serialize_field(WORDS, &lengths)?;
    Ok(norms.close()?)
}

fn write_words(
    lists: &mut InvertedIndexSerializer,
    documents: &[Document],
    vocabulary: Vocabulary,
    counts: Vec<u32>,
    throttle: &Throttle,
) -> io::Result<()> {
    // Each word gets a range of `places`. `ends` says how far each range is filled.
    let (mut ends, mut total) = (counts, 0_u32);
    for end in &mut ends {
        (*end, total) = (total, total + *end);
    }
    let mut places = vec![0_u32; total as usize];
    // The message and the first position of each piece.
    let mut pieces: Vec<(DocId, u32)> = Vec::with_capacity(documents.len());
    for (doc, document) in documents.iter().enumerate() {
        for (number, piece) in document.words.chunks(PIECE_POSITIONS).enumerate() {
            if pieces.len().is_multiple_of(ITEMS_PER_PAUSE) {
                throttle.pause();
            }
            for (place, word) in (pieces.len() * PIECE_POSITIONS..).zip(piece) {
                let end = &mut ends[*word as usize];
                places[*end as usize] = place as u32;
                *end += 1;
            }
            pieces.push((
                doc as DocId,
                document.first_position + (number * PIECE_POSITIONS) as u32,
            ));
        }
    }
    let locate = |place: &u32| {
        let (doc, first) = pieces[*place as usize / PIECE_POSITIONS];
        (doc, first + *place % PIECE_POSITIONS as u32)
    };

    // Without the lengths of texts, tantivy does not compute the best score of each block, nor need the length of each
    // list in advance. `ranking` does not use those scores.
    let mut field = lists.new_field(WORDS, u64::from(total - ends[GAP as usize]), None)?;
    let mut distances = Vec::new();
    for (word, number) in vocabulary.into_sorted(throttle) {
        let found = &places[ends[number as usize - 1] as usize..ends[number as usize] as usize];
        field.new_term(&word, 0, true)?;
        let (mut current, mut previous) = (locate(&found[0]).0, 0);
        for part in found.chunks(ITEMS_PER_PAUSE * 16) {
            for (doc, position) in part.iter().map(locate) {
                if doc != current {
                    field.write_doc(current, distances.len() as u32, &distances);
                    distances.clear();
                    (current, previous) = (doc, 0);
                }
                distances.push(position - previous);
                previous = position;
            }
            // Short lists pause often enough when they are written to the file.
            if part.len() >= ITEMS_PER_PAUSE {
                throttle.pause();
            }
        }
        field.write_doc(current, distances.len() as u32, &distances);
        distances.clear();
        field.close_term()?;
    }
    field.close()
}

/// Writes a list of messages for each value of a numeric field.
fn write_numbers(
    lists: &mut InvertedIndexSerializer,
    field: Field,
    documents: &[Document],
    values: impl Fn(&Document) -> &[u64],
) -> io::Result<()> {
    let mut pairs: Vec<(u64, DocId)> = Vec::new();
    for (doc, document) in documents.iter().enumerate() {
        pairs.extend(values(document).iter().map(|value| (*value, doc as DocId)));
    }
    if pairs.is_empty() {
        return Ok(());
    }
    pairs.sort_by_key(|(value, _)| *value);
    // Two attributes of a message can have the same tag.
    pairs.dedup();
    let mut field = lists.new_field(field, pairs.len() as u64, None)?;
    for list in pairs.chunk_by(|one, next| one.0 == next.0) {
        field.new_term_without_freq(&list[0].0.to_be_bytes())?;
        for (_, doc) in list {
            field.write_doc(*doc, 0, &[]);
        }
        field.close_term()?;
    }
    field.close()
}

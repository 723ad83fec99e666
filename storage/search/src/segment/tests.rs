use std::sync::Arc;

use tantivy::postings::Postings;
use tantivy::schema::IndexRecordOption;
use tantivy::{DocSet, IndexWriter, SegmentReader, TERMINATED};

use super::*;
use crate::directory::IndexDirectory;
use crate::index::TOKENIZER;
use crate::words::WordTokenizer;

/// Describes everything that a search can read from the segment.
fn contents(segment: &Segment) -> Vec<String> {
    let (segment, mut lines) = (SegmentReader::open(segment).unwrap(), Vec::new());
    let columns = COLUMNS.map(|name| segment.fast_fields().u64(name).unwrap());
    let lengths = segment.get_fieldnorms_reader(WORDS).unwrap();
    for doc in 0..segment.max_doc() {
        let numbers = columns.each_ref().map(|column| column.first(doc));
        lines.push(format!("{numbers:?} {}", lengths.fieldnorm(doc)));
    }
    for field in [WORDS, ROOM, SENDER, TAGS] {
        let index = segment.inverted_index(field).unwrap();
        let (mut terms, mut positions) = (index.terms().stream().unwrap(), Vec::new());
        while terms.advance() {
            lines.push(format!("{field:?} {:?} {}", terms.key(), terms.value().doc_freq));
            let all = IndexRecordOption::WithFreqsAndPositions;
            let mut list = index.read_postings_from_terminfo(terms.value(), all).unwrap();
            while list.doc() != TERMINATED {
                if field == WORDS {
                    list.positions(&mut positions);
                }
                lines.push(format!("{} {positions:?}", list.doc()));
                list.advance();
            }
        }
    }
    lines
}

#[test]
fn a_segment_has_what_the_indexer_of_tantivy_would_write() {
    let dir = tempfile::tempdir().unwrap();
    let index = Index::open(IndexDirectory::open(dir.path(), Arc::default()).unwrap()).unwrap();
    index.inner.tokenizers().register(TOKENIZER, WordTokenizer::default());
    let mut model: IndexWriter = index.inner.writer_with_num_threads(1, 32 << 20).unwrap();
    let mut segment = NewSegment::default();

    let (long, many) = ("Z".repeat(64), "to be ".repeat(PIECE_POSITIONS / 2 + 1));
    let ascii = String::from_iter(('\0'..='\x7f').filter(|c| !"+#".contains(*c)));
    let pieces = ["", "a", "Seven77", " ", "é", "北,京", "++", "#", &long, &many, &ascii];
    let count = pieces.len().pow(3);
    for number in 0..count {
        let piece = |place: u32| pieces[number / pieces.len().pow(place) % pieces.len()];
        let (text, file_names) = (String::from_iter((0..3).map(piece)), ["", "a.txt\né"][number % 2]);
        let numbers = [number % 3, number, number % 300, number * 101 % count].map(|value| value as u64);
        let tags = &[7, u64::MAX, 7][..number % 4];

        let mut document = TantivyDocument::default();
        document.add_text(WORDS, &text);
        document.add_text(WORDS, file_names);
        for (field, value) in (ROOM.field_id()..).zip(numbers) {
            document.add_u64(Field::from_field_id(field), value);
        }
        for tag in tags {
            document.add_u64(TAGS, *tag);
        }
        model.add_document(document).unwrap();
        let (file_names, tags) = (file_names.to_owned(), tags.into());
        let content = Content::Full { text, file_names, tags };
        segment.add(Message { numbers, content });
    }
    model.commit().unwrap();

    let expected = contents(&index.inner.searchable_segments().unwrap()[0]);
    let written = contents(&index.inner.segment(segment.write(&index).unwrap()));
    for (written, expected) in written.iter().zip(&expected) {
        assert_eq!(written, expected);
    }
    assert_eq!(written.len(), expected.len());
}

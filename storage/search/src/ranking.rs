//! Which messages the index suggests, and in which order.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::ops::Range;
use std::time::Instant;

use quorate_state_machine::chat::search::{MessageId, ReadableSeqs, Scope};
use quorate_state_machine::{RoomId, Seq};
use tantivy::query::{Bm25StatisticsProvider, EnableScoring, PhraseQuery, Query, Scorer, TermQuery, Weight};
use tantivy::schema::{Field, IndexRecordOption};
use tantivy::{DocId, DocSet, Searcher, SegmentReader, TERMINATED, Term};

use crate::index::{COLUMNS, WORDS};
use crate::query::SearchQuery;
use crate::{deferred, prefix};

/// The maximum number of query words that are looked up in the index, as each costs memory and time. Further words are
/// only checked against the texts of the suggested messages.
const WORDS_LOOKED_UP_MAX: usize = 32;
/// The number of matches between two checks of the deadline.
const MATCHES_PER_DEADLINE_CHECK: u32 = 1024;

#[derive(Debug, Clone)]
pub struct Request {
    pub wanted: SearchQuery,
    pub scope: Scope,
    pub sent_at_ms: Range<u64>,
    pub order: Order,
    /// The rank at which the previous page ended.
    pub below: Option<Rank>,
    pub limit: usize,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Order {
    Best,
    Newest,
}

/// The sort key of a result, highest first. It depends only on the message and the query, so it is the same on every
/// node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Rank {
    /// The relevance of the message to the query. It is 0 if and only if the order is [`Order::Newest`].
    pub score: u64,
    pub sent_at_ms: u64,
    pub id: MessageId,
}

#[derive(Debug, Default)]
pub struct Suggestions {
    pub ranks: Vec<Rank>,
    /// Whether the whole history was searched. `false` if the index lacks messages or the search ran out of time.
    pub complete: bool,
}

pub(crate) fn rank(
    searcher: &Searcher,
    request: &Request,
    readable: &ReadableSeqs,
    until: Instant,
) -> tantivy::Result<Suggestions> {
    let lookups = lookups(searcher, request)?;
    let (mut best, mut complete) = (BinaryHeap::new(), true);
    // Start with the small segments. They mostly hold new messages, so later segments seldom displace their results.
    for segment in searcher.segment_readers().iter().rev() {
        complete =
            complete && Instant::now() < until && collect(segment, &lookups, request, readable, until, &mut best)?;
    }
    let complete = complete && !may_lack_deferred(searcher, request, readable, until)?;
    let ranks = best.into_sorted_vec().into_iter().map(|Reverse(rank)| rank).collect();
    Ok(Suggestions { ranks, complete })
}

/// Returns whether the request covers a [`deferred`] message, or the time ran out. Messages that the caller may not read
/// do not count.
fn may_lack_deferred(
    searcher: &Searcher,
    request: &Request,
    readable: &ReadableSeqs,
    until: Instant,
) -> tantivy::Result<bool> {
    let query = TermQuery::new(deferred::marker(), IndexRecordOption::Basic);
    let lookups = [Lookup::Whole(
        query.weight(EnableScoring::disabled_from_searcher(searcher))?,
    )];
    let request = Request {
        order: Order::Newest,
        below: None,
        limit: 1,
        ..request.clone()
    };
    let mut found = BinaryHeap::new();
    for segment in searcher.segment_readers() {
        if !collect(segment, &lookups, &request, readable, until, &mut found)? || !found.is_empty() {
            return Ok(true);
        }
    }
    Ok(false)
}

/// How the index is asked for one phrase of the query.
enum Lookup<'a> {
    Whole(Box<dyn Weight>),
    Prefix(&'a [(usize, String)]),
}

fn lookups<'a>(searcher: &Searcher, request: &'a Request) -> tantivy::Result<Vec<Lookup<'a>>> {
    let scoring = match request.order {
        Order::Best => EnableScoring::enabled_from_statistics_provider(&FixedStatistics, searcher),
        Order::Newest => EnableScoring::disabled_from_searcher(searcher),
    };
    let (mut lookups, mut left) = (Vec::new(), WORDS_LOOKED_UP_MAX);
    for phrase in &request.wanted.phrases {
        let words = &phrase.words[..left.min(phrase.words.len())];
        left -= words.len();
        let term = |word: &str| Term::from_field_text(WORDS, word);
        lookups.push(match words {
            [] => break,
            _ if phrase.is_prefix && words.len() == phrase.words.len() => Lookup::Prefix(words),
            [(_, word)] => Lookup::Whole(TermQuery::new(term(word), IndexRecordOption::WithFreqs).weight(scoring)?),
            _ => {
                let terms = words.iter().map(|(at, word)| (*at, term(word))).collect();
                Lookup::Whole(PhraseQuery::new_with_offset(terms).weight(scoring)?)
            }
        });
    }
    Ok(lookups)
}

/// Adds the matches in `segment` to `best`. Returns `false` if it ran out of time.
fn collect(
    segment: &SegmentReader,
    lookups: &[Lookup<'_>],
    request: &Request,
    readable: &ReadableSeqs,
    until: Instant,
    best: &mut BinaryHeap<Reverse<Rank>>,
) -> tantivy::Result<bool> {
    let mut phrases = Vec::new();
    for lookup in lookups {
        phrases.push(match lookup {
            Lookup::Whole(weight) => weight.scorer(segment, 1.0)?,
            Lookup::Prefix(words) => match prefix::scorer(segment, words, until)? {
                Some(scorer) => scorer,
                None => return Ok(false),
            },
        });
    }
    phrases.sort_by_key(|phrase| phrase.size_hint());
    let Some(mut doc) = next_common_doc(&mut phrases) else {
        return Ok(true);
    };
    let [rooms, seqs, senders, times] = COLUMNS.map(|name| segment.fast_fields().column_first_or_default::<u64>(name));
    let (rooms, seqs, senders, times) = (rooms?, seqs?, senders?, times?);
    let scope = &request.scope;
    while Instant::now() < until {
        for _ in 0..MATCHES_PER_DEADLINE_CHECK {
            let (room, sent_at_ms) = (RoomId(rooms.get_val(doc)), times.get_val(doc));
            if !segment.is_deleted(doc)
                && scope.rooms.as_ref().is_none_or(|rooms| rooms.contains(&room))
                && readable
                    .get(&room)
                    .is_none_or(|parts| parts.iter().any(|part| part.contains(&Seq(seqs.get_val(doc)))))
                && scope.sender.is_none_or(|sender| sender.0 == senders.get_val(doc))
                && request.sent_at_ms.contains(&sent_at_ms)
            {
                let score = match request.order {
                    // Sum the scores as integers, because a sum of floats depends on the order of its terms and could
                    // differ between nodes.
                    Order::Best => phrases.iter_mut().map(|phrase| (phrase.score() * 1e4) as u64 + 1).sum(),
                    Order::Newest => 0,
                };
                let id = (room, Seq(seqs.get_val(doc)));
                offer(best, request, Rank { score, sent_at_ms, id });
            }
            phrases[0].advance();
            match next_common_doc(&mut phrases) {
                Some(next) => doc = next,
                None => return Ok(true),
            }
        }
    }
    Ok(false)
}

fn offer(best: &mut BinaryHeap<Reverse<Rank>>, request: &Request, rank: Rank) {
    if request.below.is_some_and(|below| rank >= below) {
        return;
    }
    if best.len() < request.limit {
        best.push(Reverse(rank));
    } else if let Some(mut worst) = best.peek_mut()
        && rank > worst.0
    {
        worst.0 = rank;
    }
}

/// Advances the scorers until all are at the same message, and returns that message.
fn next_common_doc(phrases: &mut [Box<dyn Scorer>]) -> Option<DocId> {
    loop {
        let furthest = phrases.iter().map(|phrase| phrase.doc()).max();
        let furthest = furthest.filter(|doc| *doc != TERMINATED)?;
        match phrases.iter_mut().find(|phrase| phrase.doc() < furthest) {
            Some(behind) => behind.seek(furthest),
            None => return Some(furthest),
        };
    }
}

/// Fixed statistics for BM25: every message has 12 words, and all words are equally rare. Real statistics would change
/// the ranks between two pages, and would reveal how often a word occurs in rooms that the caller may not read.
struct FixedStatistics;

impl Bm25StatisticsProvider for FixedStatistics {
    fn total_num_tokens(&self, _: Field) -> tantivy::Result<u64> {
        Ok(1200)
    }

    fn total_num_docs(&self) -> tantivy::Result<u64> {
        Ok(100)
    }

    fn doc_freq(&self, _: &Term) -> tantivy::Result<u64> {
        Ok(1)
    }
}

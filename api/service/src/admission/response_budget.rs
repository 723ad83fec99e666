//! Counts a response against the node's memory budget for responses until it has been written.

use std::pin::Pin;
use std::task::{Context, Poll, ready};

use crate::Service;
use crate::admission::budget::{Budget, Paused, Share};
use crate::error::Error;
use axum::body::Body;
use axum::response::Response;
use bytes::Bytes;
use hyper::body::{Body as HttpBody, Frame, SizeHint};
use quorate_state_machine::Caller;
use tokio::time::Instant;

/// The maximum size of a response that is held in memory, in every protocol. A larger one is refused with 413.
#[doc(hidden)]
pub const RESPONSE_BYTES_MAX: usize = 64 << 20;
/// The size of the pieces in which a response is passed to the connection, as fast as the client reads them. A response
/// that was passed whole would sit in the connection's buffer without counting against the memory budget.
const PIECE_BYTES: usize = 64 << 10;
/// The minimum size at which a response counts against the memory budget. A shorter one takes no more memory than its
/// headers.
const COUNTED_BYTES_MIN: u64 = 1 << 10;

/// A response extension that marks the response as already counted against the memory budget.
#[derive(Clone)]
struct Counted;

/// Returns the number of bytes of the response that do not count against the memory budget yet. Streams count their own
/// chunks.
pub fn uncounted_bytes(response: &Response) -> usize {
    match response.body().size_hint().exact() {
        Some(bytes) if bytes >= COUNTED_BYTES_MIN && response.extensions().get::<Counted>().is_none() => {
            usize::try_from(bytes).unwrap_or(usize::MAX)
        }
        _ => 0,
    }
}

/// Counts the response against its caller's limit in the memory budget for responses. Fails if the budget has no space
/// for it, or if it is larger than 64 MiB.
pub async fn count_response(
    service: &Service,
    claimed: impl FnOnce() -> Option<Caller>,
    response: Response,
) -> Result<Response, Error> {
    let share = service.share_for(claimed, uncounted_bytes(&response)).await;
    count_in(&service.responses, share, response)
}

fn count_in(budget: &Budget, mut share: Share, response: Response) -> Result<Response, Error> {
    match uncounted_bytes(&response) {
        0 => Ok(response),
        bytes if bytes > RESPONSE_BYTES_MAX => Err(Error::too_large("the response would exceed 64 MiB: ask for less")),
        bytes => {
            budget.grow(&mut share, bytes)?;
            Ok(attach_share(share, bytes as u64, response))
        }
    }
}

/// Attaches memory that was reserved from the budget in advance. Use it for a response that must not be refused at this
/// point.
pub fn attach_share(share: Share, bytes: u64, mut response: Response) -> Response {
    response.extensions_mut().insert(Counted);
    response.map(|body| {
        let (began, piece, is_split) = (Instant::now(), Bytes::new(), bytes > PIECE_BYTES as u64);
        Body::new(CountedBody {
            unsent: Some(Paused::new(share, Unsent { body, piece, is_split }, began)),
            began,
            left: bytes,
        })
    })
}

struct CountedBody {
    /// `None` after the response was broken off.
    unsent: Option<Paused<Unsent>>,
    began: Instant,
    left: u64,
}

struct Unsent {
    body: Body,
    /// Data that was read from the body but not passed on yet.
    piece: Bytes,
    is_split: bool,
}

impl Unsent {
    fn poll_piece(&mut self, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        while self.piece.is_empty() {
            let Some(frame) = ready!(Pin::new(&mut self.body).poll_frame(cx)?) else {
                return Poll::Ready(None);
            };
            match frame.into_data() {
                Ok(data) => self.piece = data,
                Err(trailers) => return Poll::Ready(Some(Ok(trailers))),
            }
        }
        let mut piece = self.piece.split_to(self.piece.len().min(PIECE_BYTES));
        // A slice in the connection's buffer would keep the whole response in memory after its share has ended.
        if self.is_split {
            piece = Bytes::copy_from_slice(&piece);
        }
        Poll::Ready(Some(Ok(Frame::data(piece))))
    }
}

impl HttpBody for CountedBody {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        let Some(Ok((share, mut unsent))) = self.unsent.take().map(Paused::resume) else {
            return Poll::Ready(Some(Err(axum::Error::new("the response was read too slowly"))));
        };
        let polled = unsent.poll_piece(cx);
        self.unsent = Some(Paused::new(share, unsent, self.began));
        if let Poll::Ready(Some(Ok(frame))) = &polled {
            self.left -= frame.data_ref().map_or(0, |data| data.len() as u64);
        }
        polled
    }

    fn is_end_stream(&self) -> bool {
        self.left == 0
    }

    fn size_hint(&self) -> SizeHint {
        SizeHint::with_exact(self.left)
    }
}

#[cfg(test)]
mod tests {
    use http_body_util::BodyExt;
    use prometheus::Registry;
    use quorate_state_machine::UserId;

    use super::*;
    use crate::admission::rate_key::RateKey;
    use crate::config::Limits;
    use crate::metrics::Metrics;

    fn budget(answers_bytes_max: usize) -> Budget {
        let limits = Limits {
            answers_bytes_max,
            ..Limits::default()
        };
        Budget::of_responses(&limits, &Metrics::new(Registry::new()))
    }

    #[tokio::test]
    async fn a_response_is_sent_in_pieces_and_then_releases_its_share() {
        let budget = budget(200 << 10);
        let text: Vec<u8> = (0..150 << 10).map(|n: u32| (n % 251) as u8).collect();
        let answer = || count_in(&budget, Share::default(), Response::new(Body::from(text.clone())));
        let mut first = answer().unwrap().into_body();
        assert_eq!(first.size_hint().exact(), Some(150 << 10));
        assert_eq!(answer().unwrap_err().kind, crate::error::Kind::Overloaded);
        let (mut got, mut pieces) = (Vec::new(), 0);
        while let Some(frame) = first.frame().await {
            got.extend_from_slice(&frame.unwrap().into_data().unwrap());
            pieces += 1;
        }
        assert_eq!((pieces, got == text), (3, true));
        drop(first);
        assert!(answer().is_ok());
    }

    #[tokio::test(start_paused = true)]
    async fn a_slow_response_gives_way_to_a_caller_who_holds_less() {
        let budget = budget(400 << 10);
        let answer = |user, kib: usize| {
            let share = Share::large(Some(RateKey::User(UserId(user))));
            count_in(&budget, share, Response::new(Body::from(vec![0; kib << 10])))
        };
        let slow = [(1, 99), (2, 100), (3, 99)].map(|(user, kib)| answer(user, kib).unwrap());
        assert!(answer(4, 50).is_err());
        tokio::time::advance(std::time::Duration::from_secs(1)).await;
        assert!(answer(4, 100).is_err() && answer(4, 50).is_ok());
        for (response, is_whole) in slow.into_iter().zip([true, false, true]) {
            assert_eq!(response.into_body().collect().await.is_ok(), is_whole);
        }
    }

    #[tokio::test]
    async fn what_is_small_or_has_no_length_is_not_counted() {
        let budget = budget(0);
        assert!(count_in(&budget, Share::default(), Response::new(Body::from("short"))).is_ok());
        let endless = futures::stream::iter([Ok::<_, axum::Error>(Bytes::from(vec![0; 4096]))]);
        assert!(count_in(&budget, Share::default(), Response::new(Body::from_stream(endless))).is_ok());
    }

    #[test]
    fn no_response_exceeds_the_bound() {
        let count = |bytes| {
            count_in(
                &budget(1 << 30),
                Share::default(),
                Response::new(Body::from(vec![0; bytes])),
            )
        };
        assert!(count(RESPONSE_BYTES_MAX).is_ok());
        assert_eq!(
            count(RESPONSE_BYTES_MAX + 1).unwrap_err().kind,
            crate::error::Kind::TooLarge
        );
    }
}

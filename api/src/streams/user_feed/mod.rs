//! The user feed over HTTP. The service's `sync::hub` finds each user's events.
//!
//! `encode` writes events as JSON, `subscription` is the state of one reader, and `run` delivers a subscription as a
//! stream or as a single response.

pub(crate) mod encode;
pub(crate) mod run;
pub(crate) mod subscription;

use quorate_service::error::Kind;
use quorate_service::sync::hub::FeedError;

use crate::http::problem::Problem;

/// Converts the error to the response for a request to `path_and_query`.
pub(crate) fn problem(feed_error: FeedError, path_and_query: &str) -> Problem {
    match feed_error {
        FeedError::Replica(error) => Problem::from_replica(error, true, path_and_query),
        FeedError::Refused(rejection, state) => {
            let problem = Problem::refused(rejection);
            match problem.is_position_expired() {
                true => problem.with_oldest(state.to_string()),
                false => problem,
            }
        }
        FeedError::Full => Problem::new(
            Kind::Overloaded,
            "clients are following too many rooms on this node: try again later, or use another node",
        ),
    }
}

//! The user feed that a client can follow over its WebSocket, alongside its requests.

use std::sync::Arc;

use futures::FutureExt;
use futures::future::BoxFuture;
use quorate_service::admission::budget::Share;
use quorate_service::replica::{Level, ReadOptions, position_of};
use quorate_service::sync::presence::find;
use quorate_state_machine::{Position, WhoAmI};
use tokio::time::Instant;

use super::ROUTE;
use super::frame::FollowRequest;
use super::session::SocketSession;
use crate::http::problem::Problem;
use crate::http::request::deadline_within;
use crate::streams::feed::End;
use crate::streams::user_feed::encode::{self, event_frame};
use crate::streams::user_feed::problem;
use crate::streams::user_feed::subscription::{Batch, NextBatch, Start, Subscription};

/// A future that starts a feed or waits for its next events. It resolves to the frames to send.
pub(super) type NextStep = BoxFuture<'static, FeedStep>;

pub(super) struct FeedStep {
    pub(super) frames: Vec<PendingFrame>,
    /// The feed to continue with. `None` if it failed to start or has ended.
    pub(super) feed: Option<ActiveFeed>,
}

/// A frame that is not yet sent. If it belongs to a large batch of events, it holds that batch's reservation in the
/// memory budget for responses.
pub(super) type PendingFrame = (String, Option<Arc<Share>>);

fn frames_of(batch: Batch) -> impl Iterator<Item = PendingFrame> {
    let share = batch.share.map(Arc::new);
    let events = batch.events.into_iter();
    events.map(move |event| (event_frame(&event), share.clone()))
}

/// A running feed, with the id of the `follow` frame that requested it.
pub(super) struct ActiveFeed {
    id: String,
    subscription: Subscription,
}

impl SocketSession {
    /// Starts a feed for a `follow` request. The response frame is sent first, followed by the feed's events.
    pub(super) fn begin_feed(self: Arc<Self>, id: String, request: FollowRequest) -> NextStep {
        async move {
            match self.subscribe(request).await {
                Ok((began, subscription, missed)) => {
                    let began = serde_json::json!({ "type": "following", "id": id, "position": began.to_string() });
                    let frames = [(began.to_string(), None)].into_iter().chain(frames_of(missed));
                    FeedStep {
                        frames: frames.collect(),
                        feed: Some(ActiveFeed { id, subscription }),
                    }
                }
                Err(problem) => self.end_feed(id, problem),
            }
        }
        .boxed()
    }

    pub(super) fn continue_feed(self: Arc<Self>, followed: ActiveFeed) -> NextStep {
        async move {
            let ActiveFeed { id, mut subscription } = followed;
            let due = Instant::now() + self.app.limits.bookmark_interval;
            match subscription.next_by(due).await {
                Ok(NextBatch {
                    batch,
                    is_bookmark_due: is_due,
                }) => {
                    let mut frames: Vec<PendingFrame> = frames_of(batch).collect();
                    if is_due && frames.is_empty() {
                        frames.push((event_frame(&encode::bookmark(subscription.position())), None));
                    }
                    let active = Some(ActiveFeed { id, subscription });
                    FeedStep { frames, feed: active }
                }
                Err(End::Expired(state)) => FeedStep {
                    frames: vec![(event_frame(&encode::expired(state)), None)],
                    feed: None,
                },
                Err(_) => {
                    let problem = Problem::unauthenticated("the user or session no longer exists");
                    self.end_feed(id, problem)
                }
            }
        }
        .boxed()
    }

    fn end_feed(&self, id: String, problem: Problem) -> FeedStep {
        let answer = self.refusal(Some(id), problem, "follow", std::time::Instant::now());
        let frame = serde_json::to_string(&answer).expect("a response holds only strings and numbers");
        FeedStep {
            frames: vec![(frame, None)],
            feed: None,
        }
    }

    async fn subscribe(&self, request: FollowRequest) -> Result<(Position, Subscription, Batch), Problem> {
        let FollowRequest {
            position,
            watches,
            extras,
        } = request;
        self.app.long_work.pace().await;
        let options = ReadOptions {
            deadline: deadline_within(self.app.limits.request_timeout),
            // A feed that resumes from a given position can start with a local read, so it works even without a Raft
            // leader.
            level: match position {
                Some(_) => Level::Local,
                None => Level::Linearizable,
            },
            min_position: position,
        };
        let answered = self.app.replica.ask(self.caller.clone(), WhoAmI, options).await;
        let answered = answered.map_err(|error| Problem::from_replica(error, true, ROUTE))?;
        let now = position_of(&answered);
        let begins = position.unwrap_or(now);
        let watches = find(&self.app, &self.caller, watches, options.deadline).await?;
        let start = Start {
            caller: self.caller.clone(),
            user: answered.answer.map_err(Problem::refused)?.id,
            position: begins,
            at_least: now.revision,
            listens: true,
            watches,
            extras,
        };
        let begun = Subscription::begin(Arc::clone(&self.app), start).await;
        let (subscription, missed) = begun.map_err(|feed_error| problem(feed_error, ROUTE))?;
        let mut missed = missed.unwrap_or_default();
        missed.events.extend(subscription.presence_events());
        Ok((begins, subscription, missed))
    }
}

//! Handles the requests on one WebSocket. Each request passes the same limits in the same order as an HTTP request,
//! runs through the same functions, and gets a response with its id.

use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Instant;

use futures::FutureExt;
use quorate_client::wire::socket::{Hello, NodeFrame, SocketAnswer, SocketAppended};
use quorate_service::admission::budget::{LARGE_BYTES, Share};
use quorate_service::admission::concurrency::{Class, Permit};
use quorate_service::admission::offload::block_in_place_if;
use quorate_service::admission::rate_key::RateKey;
use quorate_service::replica::WriteOptions;
use quorate_service::sync::streaming::Target;
use quorate_state_machine::chat::messages::clear_text::IfUnencrypted;
use quorate_state_machine::chat::streaming::Chunk;
use quorate_state_machine::engine::apply::SendResponse;
use quorate_state_machine::{Caller, Command, Envelope, SendMessages, SpaceId};
use tokio::sync::SemaphorePermit;

use super::ROUTE;
use super::frame::{self, FollowRequest, Frame, FrameRequest, RejectedFrame, SendRequest};
use crate::app::App;
use crate::http::middleware::AccessLog;
use crate::http::problem::Problem;
use crate::http::request::deadline_within;
use crate::http::{body, sending};

/// The caller of a WebSocket, and the socket's request id for logging.
pub(crate) struct SocketSession {
    pub(crate) app: Arc<App>,
    pub(crate) caller: Caller,
    /// The key for the rate limit. `None` for root.
    pub(crate) rate_key: Option<RateKey>,
    /// The key for the per-caller concurrency limit. `None` if the caller may use all permits.
    pub(crate) limited_caller: Option<RateKey>,
    /// The id of the HTTP request that opened this socket. The request ids of its frames start with it.
    pub(crate) request_id: String,
}

/// The immediate result of admitting a frame.
pub(super) enum Admitted {
    Follow { id: String, request: FollowRequest },
    Work(Box<InFlightRequest>),
    Answer(Box<SocketAnswer>),
}

/// A request in progress, with its memory reservation and its concurrency permit.
pub(super) struct InFlightRequest {
    id: String,
    method: &'static str,
    work: Work,
    deadline: Instant,
    started_at: Instant,
    /// The size of the request's frame.
    pub(super) bytes: usize,
    _share: Share,
    _permit: Permit,
}

enum Work {
    Send(Box<Envelope>),
    Append(Target, Chunk),
}

/// The response to a finished request, with the size of the request's frame.
pub(super) struct FinishedRequest {
    pub(super) answer: NodeFrame,
    pub(super) bytes: usize,
}

/// The method label in logs and metrics for frames whose type is not known.
const UNKNOWN_METHOD: &str = "other";

impl SocketSession {
    /// Returns the first frame for the client, with the node's status and the socket's limits.
    pub(super) fn hello(&self) -> SocketAnswer {
        let (status, limits) = (self.app.replica.status(), &self.app.limits);
        SocketAnswer::Hello(Hello {
            node: status.node,
            leader: status.leader,
            term: status.term,
            in_flight_max: limits.socket_in_flight_max as u64,
            frame_bytes_max: limits.body_bytes_max as u64,
            ping_interval_ms: limits.socket_ping_interval.as_millis() as u64,
        })
    }

    /// Admits a frame after checking the rate limit, the node's capacity and the frame's format.
    pub(super) async fn admit(&self, text: &str) -> Admitted {
        let (begun, is_large) = (Instant::now(), text.len() > LARGE_BYTES);
        let prepared = self.prepare(text).await;
        let admitted = block_in_place_if(is_large, || {
            let (share, _permit) = prepared.map_err(|problem| RejectedFrame {
                id: frame::id_of(text),
                problem,
            })?;
            self.try_admit(text, share, begun)
        });
        admitted.unwrap_or_else(|RejectedFrame { id, problem }| {
            let answer = self.refusal(id, problem, UNKNOWN_METHOD, begun);
            Admitted::Answer(Box::new(answer))
        })
    }

    /// Runs the checks that precede parsing. For a large frame, also reserves memory and takes a permit to parse it.
    async fn prepare(&self, text: &str) -> Result<(Share, Option<SemaphorePermit<'_>>), Problem> {
        self.app.user_rate.check(self.rate_key.as_ref())?;
        self.app.concurrency.check_capacity(Class::Write)?;
        let bytes = body::expanded_bytes(text.as_bytes(), &self.app.limits);
        if bytes <= LARGE_BYTES {
            return Ok((Share::default(), None));
        }
        let mut share = Share::large(self.rate_key.clone());
        self.app.bodies.grow_expanded(&mut share, bytes, &self.app.limits)?;
        Ok((
            share,
            self.app
                .long_work
                .acquire_for_body(text.len(), self.app.limits.request_timeout)
                .await?,
        ))
    }

    fn try_admit(&self, text: &str, mut share: Share, begun: Instant) -> Result<Admitted, RejectedFrame> {
        let Frame { id, request: ask } = Frame::parse(text)?;
        let (caller, default_timeout) = (self.caller.clone(), self.app.limits.request_timeout);
        let (method, work, timeout) = match ask {
            FrameRequest::Ping => return Ok(Admitted::Answer(Box::new(SocketAnswer::Pong { id }))),
            FrameRequest::Follow(request) => return Ok(Admitted::Follow { id, request }),
            FrameRequest::Append { room, seq, chunk } => {
                ("append", Work::Append(Target::new(caller, room, seq), chunk), None)
            }
            FrameRequest::Send(send) => {
                let SendRequest {
                    command,
                    conditions,
                    idempotency,
                    timeout,
                } = *send;
                let method = match command {
                    Command::SendMessages(SendMessages { batch: true, .. })
                    | Command::ImportMessages(_)
                    | Command::IfUnencrypted(IfUnencrypted::Send(SendMessages { batch: true, .. })) => "send_batch",
                    _ => "send",
                };
                let envelope = Envelope {
                    space: SpaceId::MAIN,
                    caller,
                    request_id: self.request_id_of(Some(&id)),
                    idempotency,
                    conditions,
                    command,
                };
                (method, Work::Send(Box::new(envelope)), timeout)
            }
        };
        let reserved = (self.app.bodies.grow(&mut share, text.len())).and_then(|()| {
            self.app
                .concurrency
                .try_acquire(Class::Write, self.limited_caller.as_ref())
        });
        let permit = match reserved.map_err(Problem::from) {
            Ok(permit) => permit,
            Err(problem) => return Err(RejectedFrame { id: Some(id), problem }),
        };
        Ok(Admitted::Work(Box::new(InFlightRequest {
            id,
            method,
            work,
            deadline: deadline_within(timeout.unwrap_or(default_timeout)),
            started_at: begun,
            bytes: text.len(),
            _share: share,
            _permit: permit,
        })))
    }

    /// Refuses a `follow` frame while another feed is still starting.
    pub(super) fn refuse_second_follow(&self, id: String) -> SocketAnswer {
        let problem = Problem::bad_request(
            "a follow frame is still being processed: wait for the response to the previous follow frame",
        );
        self.refusal(Some(id), problem, "follow", Instant::now())
    }

    /// Refuses a binary frame.
    pub(super) fn refuse_binary(&self) -> SocketAnswer {
        let problem = Problem::bad_request("binary frames are not supported: send JSON in a text frame");
        self.refusal(None, problem, UNKNOWN_METHOD, Instant::now())
    }

    /// Carries out the request and returns the response. A panic fails only this request, not the others on the socket.
    pub(super) async fn perform(self: Arc<Self>, request: Box<InFlightRequest>) -> FinishedRequest {
        let InFlightRequest {
            id,
            method,
            work,
            deadline,
            started_at: begun,
            bytes,
            _share,
            _permit,
        } = *request;
        let status = if matches!(work, Work::Send(_)) { 201 } else { 200 };
        let performed = AssertUnwindSafe(self.answer(&id, work, deadline)).catch_unwind().await;
        let answer = performed.unwrap_or_else(|_panic| {
            Err(Problem::internal(
                "the request failed because of a bug in this node",
                true,
            ))
        });
        let answer = match answer {
            Ok(answer) => {
                self.log_access(Some(&id), method, status, begun);
                answer
            }
            Err(problem) => self.refusal(Some(id), problem, method, begun).into(),
        };
        FinishedRequest { answer, bytes }
    }

    async fn answer(&self, id: &str, work: Work, deadline: Instant) -> Result<NodeFrame, Problem> {
        let envelope = match work {
            Work::Send(envelope) => *envelope,
            Work::Append(target, chunk) => {
                let appended = self.app.service.append(target, chunk, deadline).await?;
                return Ok(NodeFrame::Appended(SocketAppended::new(id.to_owned(), appended)));
            }
        };
        let options = WriteOptions {
            deadline,
            redirect: false,
        };
        let committed = self.app.propose(envelope, options, ROUTE).await?;
        let committed = committed.into_typed::<SendMessages>()?;
        let (id, position) = (id.to_owned(), committed.position.to_string());
        let replayed = committed.replayed;
        let answer = match &committed.result {
            SendResponse::One(sent) => SocketAnswer::Sent {
                id,
                sent: sending::render_sent(sent),
                position,
                replayed,
            },
            SendResponse::Batch(sent) => SocketAnswer::SentBatch {
                id,
                sent: sending::render_sent_batch(sent),
                position,
                replayed,
            },
        };
        Ok(answer.into())
    }

    pub(super) fn refusal(
        &self,
        id: Option<String>,
        problem: Problem,
        method: &'static str,
        begun: Instant,
    ) -> SocketAnswer {
        let said = problem.into_socket_error(&self.request_id_of(id.as_deref()));
        self.log_access(id.as_deref(), method, said.problem.problem.status, begun);
        SocketAnswer::Error {
            id,
            problem: said.problem,
            position: said.position,
            replayed: said.replayed,
        }
    }

    fn request_id_of(&self, id: Option<&str>) -> String {
        match id {
            Some(id) => format!("{}/{id}", self.request_id),
            None => self.request_id.clone(),
        }
    }

    fn log_access(&self, id: Option<&str>, method: &'static str, status: u16, begun: Instant) {
        let noted = AccessLog {
            route: ROUTE,
            method,
            status,
            took: begun.elapsed(),
        };
        let caller = match &self.caller {
            Caller::Root => "root",
            Caller::User(user) => user,
            Caller::Session(_) => "(token)",
        };
        noted.record(
            &self.app,
            format_args!("{}/{}", self.request_id, id.unwrap_or("-")),
            caller,
        );
    }
}

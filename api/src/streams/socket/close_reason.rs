//! The reasons for closing a WebSocket.

use quorate_service::error::{Cause, Kind};
use tokio_tungstenite::tungstenite::Error;
use tokio_tungstenite::tungstenite::error::ProtocolError;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum CloseReason {
    /// The client closed the socket or disconnected.
    Disconnected,
    /// The node is shutting down.
    ShuttingDown,
    /// The node is a read replica that has stayed unready.
    CutOff,
    /// The session that opened the socket has ended.
    Revoked,
    Suspended,
    /// The client does not read its responses.
    SlowConsumer,
    /// The client does not answer pings.
    PingTimeout,
    /// A frame arrives too slowly.
    FrameTimeout,
    TooLarge,
    /// A text frame is not valid UTF-8.
    InvalidUtf8,
    /// The client violated the WebSocket protocol.
    ProtocolViolation,
    /// The node's memory budget has no space for a large frame.
    Overloaded,
}

impl CloseReason {
    pub(super) fn of(error: &Error) -> Self {
        match error {
            Error::Capacity(_) => Self::TooLarge,
            Error::Utf8(_) => Self::InvalidUtf8,
            Error::Protocol(ProtocolError::ResetWithoutClosingHandshake) => Self::Disconnected,
            Error::Protocol(_) => Self::ProtocolViolation,
            _ => Self::Disconnected,
        }
    }

    /// Returns the reason for a socket whose caller is now refused.
    pub(super) fn of_refusal(error: quorate_service::error::Error) -> Self {
        match (error.cause, error.kind) {
            (Some(Cause::Suspended), _) => Self::Suspended,
            (_, Kind::ShuttingDown) => Self::ShuttingDown,
            _ => Self::Revoked,
        }
    }

    /// Returns the close code and reason, or `None` if the client is gone. Codes from 4000 up are specific to this API,
    /// and their last three digits are the matching HTTP status.
    pub(super) fn close_frame(self) -> Option<(u16, &'static str)> {
        Some(match self {
            Self::Disconnected => return None,
            Self::ShuttingDown => (1001, "shutting_down"),
            Self::ProtocolViolation => (1002, "bad_request"),
            Self::InvalidUtf8 => (1007, "bad_request"),
            Self::TooLarge => (1009, "too_large"),
            Self::Overloaded => (1013, "overloaded"),
            Self::CutOff => (1013, "not_ready"),
            Self::Revoked => (4401, "unauthenticated"),
            Self::Suspended => (4403, "suspended"),
            Self::FrameTimeout | Self::PingTimeout => (4408, "timeout"),
            Self::SlowConsumer => (4429, "slow_consumer"),
        })
    }

    /// Returns whether requests in progress still get their responses. They do not if the client has stopped reading.
    pub(super) fn waits_for_responses(self) -> bool {
        !matches!(self, Self::Disconnected | Self::SlowConsumer | Self::PingTimeout)
    }

    /// Returns the metric label for this reason, or `None` if the socket closed normally.
    pub(super) fn label(self) -> Option<&'static str> {
        match self {
            Self::Disconnected | Self::ShuttingDown | Self::CutOff | Self::Revoked | Self::Suspended => None,
            Self::SlowConsumer => Some("slow_socket"),
            Self::PingTimeout => Some("silent_socket"),
            Self::FrameTimeout => Some("frame_read_timeout"),
            Self::TooLarge => Some("frame_too_large"),
            Self::InvalidUtf8 | Self::ProtocolViolation => Some("broken_frame"),
            Self::Overloaded => Some("frame_bytes"),
        }
    }
}

//! The reasons for closing a WebSocket.

use tokio_tungstenite::tungstenite::Error;
use tokio_tungstenite::tungstenite::error::ProtocolError;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum End {
    /// The client closed the socket or disconnected.
    Gone,
    /// The node is shutting down.
    ShuttingDown,
    /// The session that opened the socket has ended.
    Revoked,
    /// The client does not read its responses.
    Slow,
    /// The client does not answer pings.
    Silent,
    /// A frame arrives too slowly.
    Dripping,
    TooLarge,
    /// A text frame is not valid UTF-8.
    Garbled,
    /// The client violated the WebSocket protocol.
    Broken,
    /// The node's memory budget has no space for a large frame.
    Overloaded,
}

impl End {
    pub(super) fn of(error: &Error) -> Self {
        match error {
            Error::Capacity(_) => Self::TooLarge,
            Error::Utf8(_) => Self::Garbled,
            Error::Protocol(ProtocolError::ResetWithoutClosingHandshake) => Self::Gone,
            Error::Protocol(_) => Self::Broken,
            _ => Self::Gone,
        }
    }

    /// Returns the close code and reason, or `None` if the client is gone. Codes from 4000 up are specific to this API,
    /// and their last three digits are the matching HTTP status.
    pub(super) fn last_words(self) -> Option<(u16, &'static str)> {
        Some(match self {
            Self::Gone => return None,
            Self::ShuttingDown => (1001, "shutting_down"),
            Self::Broken => (1002, "bad_request"),
            Self::Garbled => (1007, "bad_request"),
            Self::TooLarge => (1009, "too_large"),
            Self::Overloaded => (1013, "overloaded"),
            Self::Revoked => (4401, "unauthenticated"),
            Self::Dripping | Self::Silent => (4408, "timeout"),
            Self::Slow => (4429, "slow_consumer"),
        })
    }

    /// Returns whether requests in progress still get their responses. They do not if the client has stopped reading.
    pub(super) fn waits_for_answers(self) -> bool {
        !matches!(self, Self::Gone | Self::Slow | Self::Silent)
    }

    /// Returns the metric label for this reason, or `None` if the socket closed normally.
    pub(super) fn label(self) -> Option<&'static str> {
        match self {
            Self::Gone | Self::ShuttingDown | Self::Revoked => None,
            Self::Slow => Some("slow_socket"),
            Self::Silent => Some("silent_socket"),
            Self::Dripping => Some("frame_read_timeout"),
            Self::TooLarge => Some("frame_too_large"),
            Self::Garbled | Self::Broken => Some("broken_frame"),
            Self::Overloaded => Some("frame_bytes"),
        }
    }
}

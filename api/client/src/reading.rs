//! Options for reads: the consistency level and the page of history.

/// The consistency level of a read.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Level {
    /// The read reflects every write that was acknowledged before it began.
    #[default]
    Linearizable,
    /// The node answers from its own state without contacting the others, so the result may be stale.
    Local,
}

impl Level {
    pub(crate) fn parameter(self) -> Option<String> {
        match self {
            Level::Linearizable => None,
            Level::Local => Some("local".to_owned()),
        }
    }
}

/// The page of a room's history to read.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum PageFrom {
    #[default]
    Newest,
    /// The messages that follow this seq.
    After(u64),
    /// The messages that precede this seq.
    Before(u64),
    /// The page with this seq in its middle.
    Around(u64),
    /// The messages from the first one sent at or after this time (RFC 3339).
    At(String),
}

//! Aliases for the names that release c424683 exported, so that programs written against that release still compile.
//! New code does not use them.

pub use crate::VerifyError as Unheld;

pub(crate) mod quorate_names {
    pub use crate::quorate::{
        Fixture as Stage, FixtureSpec as Wanted, HttpOptions as Wiring, PageStart as PagePlace, Transport as Door,
    };
}

pub(crate) mod target_names {
    pub use crate::target::VerifyError as Unheld;
}

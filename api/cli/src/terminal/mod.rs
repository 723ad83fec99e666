//! The terminal handling that all commands share: output, errors and exit codes, input, progress and signals.

#[doc(hidden)]
pub mod confirmation;
pub mod exit;
pub(crate) mod input;
pub mod output;
pub(crate) mod password;
pub(crate) mod printer;
pub mod progress;
pub(crate) mod signals;
pub mod status_line;

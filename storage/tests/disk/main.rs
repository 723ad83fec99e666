//! Tests the stores through their public API, on files written by builds of earlier formats.

#![allow(clippy::unwrap_used)]

mod format_1;

//! Exports histories in the formats of other checkers. docs/testing/histories.md describes both formats.

pub mod edn;
pub mod porcupine;
mod registers;

#[cfg(test)]
mod tests;

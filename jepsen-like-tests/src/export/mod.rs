//! Exports histories in the formats of other checkers. Each module describes its format.

pub mod edn;
pub mod porcupine;
mod registers;

#[cfg(test)]
mod tests;

//! The names of release c424683, so that programs written against it still compile. New code does not use them.

pub use crate::{ExcerptPart as Part, SearchIndexer as Running, SearchQuery as Wanted, Suggestions as Suggested};

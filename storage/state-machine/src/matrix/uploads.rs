//! Uploads of Matrix clients. The server cannot see which files encrypted messages and custom events name. So an upload
//! stays, readable by every user who knows its random id, until its sender puts it into a plain message.

use crate::chat::files;
use crate::engine::file_id::FileId;
use crate::engine::prelude::*;
use crate::engine::version::MATRIX;

/// Keeps a file that the caller has just uploaded, although nothing refers to it.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct KeepUpload {
    pub file: FileId,
}

impl KeepUpload {
    pub fn new(file: FileId) -> Self {
        Self { file }
    }
}

impl Rules for KeepUpload {
    const PROPERTIES: Properties = Properties::new(MATRIX, Guests::Allowed);
    const IN_MATRIX: InMatrix = InMatrix::OwnEvents;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        super::begin(context)?;
        files::keep(context, self.file)?;
        Ok(Applied::new(Changed))
    }
}

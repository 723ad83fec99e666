//! Where the contents of files are kept.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::client::Client;
use crate::error::Error;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct FileStore {
    /// `nodes`, or `s3://BUCKET/PREFIX`.
    pub store: String,
    /// Whether existing files are still being moved to `store`.
    pub moving: bool,
    /// A text that describes the progress of the move, what delays it, or which files are not in `store`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub detail: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct NewFileStore {
    /// `nodes`, or `s3://BUCKET/PREFIX`.
    #[schemars(
        regex(pattern = r"^(nodes|s3:/(/[A-Za-z0-9][A-Za-z0-9_.:-]*)+/*)$"),
        length(max = 512)
    )]
    pub store: String,
}

crate::endpoints! {
    pub SET_FILE_STORE: PUT "/v1/cluster/files" (NewFileStore);
    pub GET_FILE_STORE: GET "/v1/cluster/files" -> FileStore;
}

impl Client {
    /// Chooses where files are kept: `nodes`, or `s3://BUCKET/PREFIX`. The files then move in the background. Root only.
    pub async fn set_file_store(&self, store: &str) -> Result<(), Error> {
        let store = store.to_owned();
        self.call(SET_FILE_STORE, [])?.json(&NewFileStore { store }).await
    }

    /// Returns where files are kept. Admins only.
    pub async fn file_store(&self) -> Result<FileStore, Error> {
        self.call(GET_FILE_STORE, [])?.await
    }
}

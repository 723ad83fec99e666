//! Files: uploaded first, then named by messages or as an avatar.

use reqwest::Method;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::attempt::{Request, decode};
use crate::client::Client;
use crate::download::Download;
use crate::error::Error;
use crate::path::{path, with_query};
use crate::upload::Upload;
use crate::wire::schema;

/// An upload. It never changes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct File {
    #[schemars(with = "schema::FileId")]
    pub id: String,
    pub bytes: u64,
    /// The media type, as the node tells it from the first bytes.
    #[serde(rename = "type")]
    pub type_: String,
    /// SHA-256 of the bytes, in lower-case hex.
    pub digest: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// Of a picture as it is shown, in pixels.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub width: Option<u32>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub height: Option<u32>,
}

/// Whoever has it may read the file for some minutes, without a token.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FileLink {
    /// A path with a query, good on every node.
    pub url: String,
    #[schemars(with = "schema::Time")]
    pub expires_at: String,
}

impl Client {
    /// Returns when a majority of the nodes has the file. If a node fails, the upload begins again at another one, and still
    /// makes one file. The deadline stands still while bytes flow.
    pub async fn upload(&self, upload: &Upload) -> Result<File, Error> {
        let path = with_query(path(&["files"])?, &[("name", upload.name.clone())]);
        let request = Request::write(Method::POST, path, None, self.next_key()).uploading(upload.begin());
        decode(&self.execute(&request).await?, true)
    }

    /// Begins to read a file.
    pub async fn download(&self, id: &str) -> Result<Download, Error> {
        Download::begin(self.clone(), path(&["files", id])?).await
    }

    /// The same of a picture, made small enough to fit.
    pub async fn download_smaller(&self, id: &str, width: Option<u32>, height: Option<u32>) -> Result<Download, Error> {
        let query =
            [("width", width), ("height", height)].map(|(name, side)| (name, side.map(|side| side.to_string())));
        Download::begin(self.clone(), with_query(path(&["files", id])?, &query)).await
    }

    /// An address of the file that needs no header.
    pub async fn file_link(&self, id: &str) -> Result<FileLink, Error> {
        Ok(self.file_link_with_node(id).await?.1)
    }

    /// The same, after the URL of the node that has answered: together they are a whole address.
    pub async fn file_link_with_node(&self, id: &str) -> Result<(String, FileLink), Error> {
        let request = Request::read(path(&["files", id, "link"])?).posted();
        let (node, body) = self.execute_with_node(&request).await?;
        Ok((node, decode(&body, false)?))
    }
}

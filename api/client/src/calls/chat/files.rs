//! Files, which are uploaded first and then attached to messages or used as avatars.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::attempt::{RetryPolicy, decode};
use crate::client::Client;
use crate::download::Download;
use crate::error::Error;
use crate::upload::Upload;
use crate::wire::schema;

/// An uploaded file. It never changes, unless it is deleted.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct File {
    #[schemars(with = "schema::FileId")]
    pub id: String,
    pub bytes: u64,
    /// The media type, which the node detects from the first bytes and, for office documents, the name.
    #[serde(rename = "type")]
    pub type_: String,
    /// The SHA-256 of the content, in lower-case hexadecimal.
    pub digest: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// The displayed width in pixels, if the file is a picture.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub width: Option<u32>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub height: Option<u32>,
    /// True if the file was attached to a message and has since been deleted. In that case, ignore the other fields
    /// except `id`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub removed: bool,
}

/// A link that lets anyone read the file for a few minutes, without a token.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FileLink {
    /// A path with a query string, valid on every node.
    pub url: String,
    #[schemars(with = "schema::Time")]
    pub expires_at: String,
}

crate::endpoints! {
    pub UPLOAD_FILE: POST "/v1/files" -> File;
    pub GET_FILE: GET "/v1/files/{file}";
    pub DELETE_FILE: DELETE "/v1/files/{file}";
    pub LINK_FILE: POST "/v1/files/{file}/link" -> FileLink;
}

impl Client {
    /// Uploads a file, and returns once a majority of the nodes has it. If a node fails, the upload restarts at another
    /// node and still creates only one file. Time spent sending data does not count towards the deadline.
    pub async fn upload(&self, upload: &Upload) -> Result<File, Error> {
        let request = self.call(UPLOAD_FILE, [])?.query("name", &upload.name);
        request.map(|request| request.uploading(upload.begin())).await
    }

    /// Deletes a file. The messages that name it show it as removed. For its uploader and for admins.
    pub async fn delete_file(&self, id: &str) -> Result<(), Error> {
        self.call(DELETE_FILE, [&id])?.await
    }

    /// Starts downloading a file.
    pub async fn download(&self, id: &str) -> Result<Download, Error> {
        self.download_smaller(id, None, None).await
    }

    /// Starts downloading a picture, scaled down to fit `width` and `height`.
    pub async fn download_smaller(&self, id: &str, width: Option<u32>, height: Option<u32>) -> Result<Download, Error> {
        let file = self.call(GET_FILE, [&id])?;
        Download::begin(self.clone(), file.query("width", width).query("height", height).request).await
    }

    /// Returns a temporary link to the file that needs no authentication header.
    pub async fn file_link(&self, id: &str) -> Result<FileLink, Error> {
        Ok(self.file_link_with_node(id).await?.1)
    }

    /// Like `file_link`, but also returns the responding node's URL. Append the link's `url` to it for a complete URL.
    pub async fn file_link_with_node(&self, id: &str) -> Result<(String, FileLink), Error> {
        let request = self.call(LINK_FILE, [&id])?.retry(RetryPolicy::Read).request;
        let (node, body) = self.execute_with_node(&request).await?;
        Ok((node, decode(&body, false)?))
    }
}

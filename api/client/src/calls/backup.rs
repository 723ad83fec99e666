//! Backups: downloading the whole state of the store from a node, in pieces.

use bytes::Bytes;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::attempt::{Request, decode};
use crate::client::Client;
use crate::error::Error;
use crate::reading::Level;

/// A copy of the store's state that one node holds for a limited time. Its files are concatenated and split into pieces
/// for download.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Backup {
    /// The backup's id, used to request its pieces.
    pub backup: String,
    /// The id of the node that holds the backup. Only this node can serve its pieces.
    pub node: u64,
    pub taken_at: String,
    pub cluster_id: String,
    /// The cluster version.
    pub version: u32,
    /// The position up to which the backup includes all changes.
    pub position: String,
    pub bytes: u64,
    /// The size of each piece except the last.
    pub piece_bytes: u64,
    /// The number of pieces. They are numbered from 1.
    pub pieces: u64,
    pub files: Vec<BackupFile>,
    /// Absent if the node is older than version 0.2.0, because such a node does not check backups.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub check: Option<BackupCheck>,
}

/// The progress of a backup's integrity check. The node discards a backup that fails the check.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct BackupCheck {
    /// Whether the check is over. If so, the backup's database files are intact.
    pub finished: bool,
    /// Whether a majority of the voting nodes has confirmed that they have the same data as the backup.
    pub compared: bool,
}

impl BackupCheck {
    pub const RUNNING: Self = Self {
        finished: false,
        compared: false,
    };

    pub fn passed(compared: bool) -> Self {
        Self {
            finished: true,
            compared,
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct BackupFile {
    pub name: String,
    pub bytes: u64,
}

/// A downloaded piece of a backup, not yet verified.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BackupPiece {
    pub bytes: Bytes,
    /// The hexadecimal SHA-256 that the node computed. The caller should check `bytes` against it.
    pub sha256: String,
}

/// The response header that carries the SHA-256 of a piece.
pub const SHA256_HEADER: &str = "x-quorate-sha256";
/// The response header that counts the uploaded files which the node has found lost while it served the backup.
pub const FILES_LOST_HEADER: &str = "x-quorate-files-lost";

crate::endpoints! {
    pub BEGIN_BACKUP: GET "/v1/backup" -> Backup;
    pub GET_BACKUP_CHECK: GET "/v1/backup/{backup}" -> BackupCheck;
    pub GET_BACKUP_PIECE: GET "/v1/backup/{backup}/{piece}";
}

impl Client {
    /// Asks a node to take a backup of its current state and hold it for download. Requires root. This can take several
    /// seconds, so set [`Options::attempt`](crate::Options::attempt) high enough.
    pub async fn begin_backup(&self, level: Level) -> Result<Backup, Error> {
        let level = (level == Level::Local).then_some("local");
        self.call(BEGIN_BACKUP, [])?.query("level", level).await
    }

    /// Asks the node that holds a backup how far it has checked it. Fails like [`Client::backup_piece`].
    pub async fn backup_check(&self, node: u64, backup: &str) -> Result<BackupCheck, Error> {
        let (_, body) = self
            .request_node(node, &self.call(GET_BACKUP_CHECK, [&backup])?.request)
            .await?;
        decode(&body, false)
    }

    /// Downloads one piece from the node that holds the backup, through a load balancer if needed. The call does not
    /// time out while data keeps arriving. It is refused with `not_found` if the node no longer holds the backup.
    ///
    /// # Errors
    /// [`Error::Invalid`] if this client does not know the node's URL. Call [`Client::cluster`] first.
    pub async fn backup_piece(&self, node: u64, backup: &str, piece: u64) -> Result<BackupPiece, Error> {
        Ok(self.backup_piece_and_losses(node, backup, piece).await?.0)
    }

    /// Like [`Client::backup_piece`]. Also returns how many uploaded files were lost in all pieces served so far.
    pub async fn backup_piece_and_losses(
        &self,
        node: u64,
        backup: &str,
        piece: u64,
    ) -> Result<(BackupPiece, u64), Error> {
        self.piece_at(node, self.call(GET_BACKUP_PIECE, [&backup, &piece])?.request)
            .await
    }

    /// Like [`Client::backup_piece`], for the index of the backup's uploaded files. It has 40 bytes for each content:
    /// its SHA-256, and its length in big-endian order. Pieces beyond its end are empty.
    pub async fn backup_index_piece(&self, node: u64, backup: &str, piece: u64) -> Result<BackupPiece, Error> {
        let request = self
            .call(GET_BACKUP_PIECE, [&backup, &piece])?
            .query("index", [true])
            .request;
        Ok(self.piece_at(node, request).await?.0)
    }

    async fn piece_at(&self, node: u64, request: Request) -> Result<(BackupPiece, u64), Error> {
        let (headers, bytes) = self.request_node(node, &request).await?;
        let header = |name| headers.get(name).and_then(|value| value.to_str().ok());
        let lost = header(FILES_LOST_HEADER).and_then(|count| count.parse().ok());
        match header(SHA256_HEADER).map(str::to_owned) {
            Some(sha256) => Ok((BackupPiece { bytes, sha256 }, lost.unwrap_or(0))),
            None => Err(Error::BadResponse {
                detail: format!("the response with a part of the backup has no {SHA256_HEADER} header"),
                write: false,
            }),
        }
    }
}

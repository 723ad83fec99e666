//! The whole state of the store, copied away from a node in pieces.

use bytes::Bytes;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::attempt::Request;
use crate::client::Client;
use crate::error::Error;
use crate::path::{path, with_query};
use crate::reading::Level;

/// A state that a node holds for a while. Its files, one after the other, are cut into pieces.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Backup {
    /// Names it where its pieces are asked for.
    pub backup: String,
    /// The node that holds it: no other has its pieces.
    pub node: u64,
    pub taken_at: String,
    pub cluster_id: String,
    /// The cluster version.
    pub version: u32,
    /// Everything up to here is in it.
    pub position: String,
    pub bytes: u64,
    /// The size of each piece but the last one.
    pub piece_bytes: u64,
    /// Pieces are counted from 1.
    pub pieces: u64,
    pub files: Vec<BackupFile>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct BackupFile {
    pub name: String,
    pub bytes: u64,
}

/// A piece as it came.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BackupPiece {
    pub bytes: Bytes,
    /// SHA-256 of the bytes in hexadecimal digits, as the node made it: compare it.
    pub sha256: String,
}

/// The header that has it.
pub const SHA256_HEADER: &str = "x-quorate-sha256";

impl Client {
    /// Has a node hold its state as it is now. It may take some seconds: give [`Options::attempt`](crate::Options::attempt)
    /// the time. For root.
    pub async fn begin_backup(&self, level: Level) -> Result<Backup, Error> {
        let level = match level {
            Level::Linearizable => None,
            Level::Local => Some("local".to_owned()),
        };
        self.read(with_query(path(&["backup"])?, &[("level", level)])).await
    }

    /// A piece from the node that holds the backup, also through a load balancer. It may take any time while bytes
    /// keep arriving. `not_found`: the node holds the backup no longer.
    ///
    /// # Errors
    /// [`Error::Invalid`] for a node whose URL this client has not learnt (see [`Client::cluster`]).
    pub async fn backup_piece(&self, node: u64, backup: &str, piece: u64) -> Result<BackupPiece, Error> {
        let request = Request::read(path(&["backup", backup, &piece.to_string()])?);
        let (headers, bytes) = self.ask_node(node, &request).await?;
        let sha256 = headers.get(SHA256_HEADER).and_then(|value| value.to_str().ok());
        match sha256 {
            Some(sha256) => Ok(BackupPiece {
                bytes,
                sha256: sha256.to_owned(),
            }),
            None => Err(Error::BadResponse {
                detail: format!("a piece of a backup without {SHA256_HEADER}"),
                write: false,
            }),
        }
    }
}

//! Generates test files. A file's bytes are derived from its name, so any test can verify a copy.

use std::path::{Path, PathBuf};

use rand::{Rng, SeedableRng};
use rand_chacha::ChaCha8Rng;
use reqwest::Method;
use sha2::{Digest, Sha256};

use crate::http::Call;

pub fn bytes(name: &str, length: usize) -> Vec<u8> {
    let mut bytes = vec![0; length];
    ChaCha8Rng::from_seed(Sha256::digest(name).into()).fill_bytes(&mut bytes);
    bytes
}

pub fn sha256(bytes: &[u8]) -> String {
    hex::encode(Sha256::digest(bytes))
}

pub fn upload(bytes: &[u8]) -> Call {
    Call::new(Method::POST, "/v1/files").raw("application/octet-stream", bytes.to_vec())
}

pub fn download(id: &str) -> Call {
    Call::get(format!("/v1/files/{id}"))
}

/// Returns the path of the file with these bytes in a data directory, as the operations manual documents it.
pub fn path(data: &Path, bytes: &[u8]) -> PathBuf {
    let digest = sha256(bytes);
    data.join(format!("files/{}/{digest}.file", &digest[..2]))
}

pub fn is_stored(data: &Path, bytes: &[u8]) -> bool {
    std::fs::read(path(data, bytes)).is_ok_and(|stored| stored.starts_with(bytes))
}

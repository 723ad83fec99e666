//! Files for tests: their bytes follow from a name, so that anybody can tell whether a copy is whole.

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
    Sha256::digest(bytes).iter().map(|byte| format!("{byte:02x}")).collect()
}

pub fn upload(bytes: &[u8]) -> Call {
    Call::new(Method::POST, "/v1/files").raw("application/octet-stream", bytes.to_vec())
}

pub fn download(id: &str) -> Call {
    Call::get(format!("/v1/files/{id}"))
}

/// Where a data directory keeps these bytes, as the manual for operators says.
pub fn path(data: &Path, bytes: &[u8]) -> PathBuf {
    let digest = sha256(bytes);
    data.join(format!("files/{}/{digest}.file", &digest[..2]))
}

pub fn is_stored(data: &Path, bytes: &[u8]) -> bool {
    std::fs::read(path(data, bytes)).is_ok_and(|stored| stored.starts_with(bytes))
}

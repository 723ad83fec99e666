//! The address of an outside service, for checks and hooks.

use std::fmt;

use bincode::{Decode, Encode};

use crate::chat::push::URL_BYTES_MAX;
use crate::engine::rejection::{Code, Rejection};

/// Where a hook posts to. Both fields are secrets, so `Debug` does not show them.
#[derive(Clone, PartialEq, Eq, Encode, Decode)]
pub struct Endpoint {
    pub url: String,
    /// The key that signs the requests.
    pub secret: [u8; 32],
}

impl Endpoint {
    pub(crate) fn check(&self) -> Result<(), Rejection> {
        if !(1..=URL_BYTES_MAX).contains(&self.url.len()) {
            let detail = format!("the URL must be 1 to {URL_BYTES_MAX} bytes");
            return Err(Rejection::new(Code::BadRequest, detail));
        }
        Ok(())
    }
}

impl fmt::Debug for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Endpoint(..)")
    }
}

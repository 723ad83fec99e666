//! The paths and names that a release has published and that have changed since. New code does not use them.

#[doc(hidden)]
pub mod file_store {
    pub use crate::files::store::*;
}

#[doc(hidden)]
pub mod new_name {
    pub use crate::names::refusal;
}

#[doc(hidden)]
pub mod tls {
    pub use crate::server::tls::*;
    pub use crate::server::tls::{
        CertificateInfo as Facts, HANDSHAKE_RECORD_TYPE as FIRST_BYTE, Loaded as Made, Reloading as Live,
        certificate_info as facts, certified_key as certified, chain_info as facts_of_chain, close_gracefully as part,
    };
}

#[doc(hidden)]
pub mod unseen {
    pub use crate::names::invisible::*;
}

//! Re-exports items under the module paths and names that they had in an earlier release, for compatibility. New code
//! does not use them.

#[doc(hidden)]
pub use quorate_service::names::invisible as unseen;
#[doc(hidden)]
pub use quorate_service::{address, config};

#[doc(hidden)]
pub mod file_store {
    pub use quorate_service::files::store::*;
}

#[doc(hidden)]
pub mod new_name {
    pub use quorate_service::names::refusal;
}

#[doc(hidden)]
pub mod replica {
    pub use quorate_service::replica::*;
    pub use quorate_service::replica::{MembershipChange as Change, WriteResult as Written};
}

#[doc(hidden)]
pub mod tls {
    pub use crate::server::tls::*;
    pub use crate::server::tls::{
        CertificateInfo as Facts, HANDSHAKE_RECORD_TYPE as FIRST_BYTE, Loaded as Made, Reloading as Live,
        certificate_info as facts, certified_key as certified, chain_info as facts_of_chain, close_gracefully as part,
    };
}

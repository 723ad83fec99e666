//! What connected users learn as it happens.

pub(crate) mod presence;

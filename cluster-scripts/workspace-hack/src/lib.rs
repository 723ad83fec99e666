//! This crate has no code. Its manifest gives each shared dependency the same features in every build.

//! Tests backups, uploaded files, damaged data and full disks.

pub(crate) mod backup;
mod bucket;
mod damaged_files;
mod erasure;
mod files;
mod full_disks;
mod low_disks;
mod repairs;

//! Programs that were written against the released commits. They must compile and run unchanged with every later
//! build (docs/COMPATIBILITY.md). If one fails, repair the product, not the program.
//!
//! The programs lie in a folder for each commit, where neither rustfmt nor lints may ask for an edit. This file gives them nodes and
//! folders, and may change. The binary `quorate` must have been built.

#![cfg_attr(test, allow(clippy::unwrap_used))]

#[rustfmt::skip]
#[allow(warnings, clippy::all, clippy::large_futures)]
#[path = "../c424683/mod.rs"]
mod c424683;
#[rustfmt::skip]
#[allow(warnings, clippy::all, clippy::large_futures)]
#[path = "../1623fa55/mod.rs"]
mod commit_1623fa55;
#[rustfmt::skip]
#[allow(warnings, clippy::all, clippy::large_futures)]
#[path = "../709bae26/mod.rs"]
mod commit_709bae26;

use std::path::Path;
use std::process::Command;

use quorate_torture::cluster::{Cluster, unused_addresses};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_client_program_of_709bae26_runs() {
    let (_cluster, endpoints) = empty_cluster().await;
    Box::pin(commit_709bae26::client::run(&endpoints)).await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_embedding_program_of_1623fa55_runs() {
    let folder = tempfile::tempdir().unwrap();
    Box::pin(commit_1623fa55::embedded::run(folder.path())).await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_embedding_program_of_c424683_runs() {
    let [addresses] = unused_addresses().unwrap();
    let folder = tempfile::tempdir().unwrap();
    let program = c424683::embedded::run(folder.path(), addresses.client, addresses.peer);
    Box::pin(program).await.unwrap();
}

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn the_client_program_of_c424683_runs() {
        let (_cluster, endpoints) = empty_cluster().await;
        Box::pin(c424683::client::run(&endpoints)).await.unwrap();
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn the_client_program_of_1623fa55_runs() {
        let (_cluster, endpoints) = empty_cluster().await;
        Box::pin(commit_1623fa55::client::run(&endpoints)).await.unwrap();
    }
}

/// `SHA256SUMS` lists the programs, also those in other languages, the documented names and the golden data.
#[test]
fn the_released_files_are_unchanged() {
    let checked = Command::new("sha256sum")
        .args(["--check", "--strict", "--quiet", "SHA256SUMS"])
        .current_dir(Path::new(env!("CARGO_MANIFEST_DIR")))
        .status();
    assert!(
        checked.unwrap().success(),
        "these files show what users of a release have: undo the edit, and keep the product compatible"
    );
}

async fn empty_cluster() -> (Cluster, Vec<String>) {
    let cluster = Cluster::options().start().await.unwrap();
    let endpoints = cluster.ids().into_iter().map(|id| cluster.node(id).url()).collect();
    (cluster, endpoints)
}

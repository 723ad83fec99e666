//! Keeps a trial of a restore from reaching anything outside itself (docs/adr/0054-restores-and-trials.md).

use std::net::SocketAddr;

use anyhow::{Context, ensure};

use crate::config::Config;

/// Makes this process a trial. From then on, the kernel refuses every `connect` of any of its threads. That covers
/// hooks, notifications, mail, issuers, ACME, buckets, other nodes and DNS, and whatever is added later.
pub(super) fn enter(config: &Config, metrics_addr: Option<SocketAddr>) -> anyhow::Result<()> {
    let own = [("client-addr", config.client_addr), ("peer-addr", config.peer_addr)];
    for (name, addr) in own.into_iter().chain(metrics_addr.map(|addr| ("metrics-addr", addr))) {
        ensure!(
            addr.ip().to_canonical().is_loopback(),
            "{name}: {addr} is not a loopback address, but {} holds a trial of a restore, which serves only this \
             machine. For a real cluster, restore again without --trial",
            config.data_dir.display()
        );
    }
    quorate_service::trial::activate();
    forbid_connecting().context("failed to cut this trial off from the network")?;
    tracing::info!("this node is a trial of a restore: it opens no connections, and makes no backups");
    Ok(())
}

#[cfg(target_os = "linux")]
fn forbid_connecting() -> anyhow::Result<()> {
    use nix::libc::{EPERM, SYS_connect};
    use seccompiler::{BpfProgram, SeccompAction, SeccompFilter, TargetArch};

    // A call without rules matches whatever its arguments are.
    let (calls, refuse) = ([(SYS_connect, Vec::new())], SeccompAction::Errno(EPERM.cast_unsigned()));
    let architecture = TargetArch::try_from(std::env::consts::ARCH)?;
    let filter = SeccompFilter::new(calls.into(), SeccompAction::Allow, refuse, architecture)?;
    Ok(seccompiler::apply_filter_all_threads(&BpfProgram::try_from(filter)?)?)
}

#[cfg(not(target_os = "linux"))]
fn forbid_connecting() -> anyhow::Result<()> {
    anyhow::bail!("only Linux can do that")
}

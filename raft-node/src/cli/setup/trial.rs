//! `quorate init --restore --trial`: the settings of a trial, and what the command says about it.

use std::net::{Ipv4Addr, TcpListener};
use std::num::NonZeroU16;

use quorate_cli::terminal::exit::Failure;
use quorate_cli::terminal::output::quote_for_shell;
use toml::Table;

use super::Machine;
use super::layout::Layout;
use super::network::Ports;

/// Where a trial is kept without `--dir`.
pub(super) const DIR: &str = "quorate-trial";
/// The first ports that are tried. They leave those of a real node free, also while that node is down.
const CLIENT_PORT: u16 = 7110;
const PEER_PORT: u16 = 7210;
const PORTS_TRIED: u16 = 50;

/// Returns the ports and the settings. Plain HTTP is safe on loopback, and spares the browser's warning.
pub(super) async fn settings(machine: &Machine) -> Result<(Ports, Table), Failure> {
    let choose = |given: Option<NonZeroU16>, first: u16| {
        let is_free = |port: &u16| TcpListener::bind((Ipv4Addr::LOCALHOST, *port)).is_ok();
        given.map_or_else(
            || (first..first + PORTS_TRIED).find(is_free).unwrap_or(first),
            u16::from,
        )
    };
    let (client_port, peer_port) = (
        choose(machine.client_port, CLIENT_PORT),
        choose(machine.peer_port, PEER_PORT),
    );
    let ports = Ports::open(Ipv4Addr::LOCALHOST.to_string(), client_port, peer_port, false).await?;
    // No link of the trial may lead to the real cluster.
    let url = format!("http://localhost:{client_port}");
    Ok((ports, Table::from_iter([("public_url".to_owned(), url.into())])))
}

/// `is_attended` says whether the trial runs as long as this command.
pub(super) fn describe(layout: &Layout, url: &str, is_attended: bool) -> String {
    let quoted = |path: &std::path::Path| quote_for_shell(&path.to_string_lossy());
    let config = quoted(&layout.config);
    let start = match is_attended {
        true => "It runs until you press Ctrl-C, and the same command starts it again.".to_owned(),
        false => format!("Unless it is running, start it with:\n  quorate serve --config {config}"),
    };
    format!(
        "The trial is at {url}. It calls nobody, and writes nothing to the backups.\n{start}\n\
         Other commands go to the real cluster, unless you first run:\n  \
         unset QUORATE_ENDPOINTS QUORATE_TOKEN; export QUORATE_CONFIG={config}\n\n\
         Passwords work as before, but a company's login and passkeys do not: use `quorate user reset-password NAME`.\n\
         The trial has all of the cluster's data. When you are done, remove {}",
        quoted(layout.config.parent().unwrap_or(&layout.config))
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_help_names_the_ports_of_a_trial() {
        let mut program = crate::cli::definition();
        let init = program.find_subcommand_mut("init").expect("init is a command");
        let help = init.render_long_help().to_string();
        for port in [CLIENT_PORT, PEER_PORT] {
            assert!(help.contains(&port.to_string()), "{port}: {help}");
        }
    }
}

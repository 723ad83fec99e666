//! Settings as a TOML table, in which form they go to a joining node and into its configuration file.

use clap::Arg;
use toml::{Table, Value};

use super::{Overrides, definition, nearest};

const COMMENT_WIDTH: usize = 100;
/// The settings that describe one machine. A joining node gets all others.
const OF_ONE_NODE: [&str; 20] = [
    "id",
    "data_dir",
    "keys_dir",
    "client_addr",
    "peer_addr",
    "metrics_addr",
    "initial_cluster",
    "join",
    "replica",
    "restore_from",
    "restore_until",
    "restore_cluster",
    "advertise_client_url",
    "advertise_peer_addr",
    "worker_threads",
    "tls_cert",
    "tls_key",
    "peer_tls_cert",
    "peer_tls_key",
    "peer_tls_ca",
];
const FILE_START: &str = "\
# The settings of this Quorate node. Restart it after a change.
# `quorate serve --help` lists all settings: `--data-dir` is the key data_dir.
# `quorate setting list` shows those that the cluster holds for all nodes. A key in this file overrides them.
# A node that joins gets a copy of this file's other settings once. Make later changes of those on all nodes.
";

impl Overrides {
    /// Returns the settings for a joining node, from these and from the text of a valid configuration file.
    pub(crate) fn shared(&self, file: &str) -> Table {
        let mut all: Table = file.parse().unwrap_or_default();
        for setting in definition().get_arguments() {
            if let Some(given) = self.0.get_raw(setting.get_id().as_str()) {
                let texts: Vec<_> = given.map(|text| text.to_string_lossy()).collect();
                all.insert(setting.get_id().to_string(), value_of(setting, &texts.join(",")));
            }
        }
        all.retain(|key, _| !OF_ONE_NODE.contains(&key));
        all
    }
}

/// Parses `KEY=VALUE`, where the value has the form that the setting's flag takes.
pub(crate) fn parse_assignment(text: &str) -> Result<(String, Value), String> {
    let (key, value) = text.split_once('=').ok_or("expected KEY=VALUE, such as sign_up=open")?;
    let (key, definition) = (key.trim().replace('-', "_"), definition());
    let Some(setting) = definition.get_arguments().find(|setting| *setting.get_id() == key) else {
        let known = definition.get_arguments().map(|setting| setting.get_id().as_str());
        let known: Vec<_> = known.collect();
        return Err(match nearest(&key, &known) {
            Some(nearest) => format!("there is no such setting: did you mean {nearest}?"),
            None => "there is no such setting: `quorate serve --help` lists them".to_owned(),
        });
    };
    Ok((key, value_of(setting, value.trim())))
}

pub(in crate::cli::serve) fn value_of(setting: &Arg, text: &str) -> Value {
    let form = setting.get_value_names().and_then(<[_]>::first);
    let typed = match form.map(|name| name.as_str()) {
        _ if setting.get_value_delimiter().is_some() => Some(text.split(',').collect::<Vec<_>>().into()),
        Some("BOOL") => text.parse().ok().map(Value::Boolean),
        Some("N" | "BYTES" | "SECONDS" | "MS") => text.parse().ok().map(Value::Integer),
        _ => None,
    };
    typed.unwrap_or_else(|| text.into())
}

/// Returns the text of a configuration file, with each setting's help above it.
pub(crate) fn commented(mut settings: Table) -> String {
    let mut text = FILE_START.to_owned();
    for setting in definition().get_arguments() {
        if let Some((key, value)) = settings.remove_entry(setting.get_id().as_str()) {
            let help = setting.get_help().map(ToString::to_string).unwrap_or_default();
            let meaning = help.split(" [").next().unwrap_or_default();
            text += &format!("\n{}{key} = {value}\n", comment(&format!("{meaning}.")));
        }
    }
    // Only the tables of issuers are left.
    format!("{text}\n{settings}")
}

/// Wraps `text` into TOML comment lines.
pub(super) fn comment(text: &str) -> String {
    let (mut full_lines, mut line) = (String::new(), "#".to_owned());
    for word in text.split(' ') {
        if line.len() + 1 + word.len() > COMMENT_WIDTH {
            full_lines += &format!("{line}\n");
            line = "#".to_owned();
        }
        line += &format!(" {word}");
    }
    format!("{full_lines}{line}\n")
}

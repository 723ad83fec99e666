//! `quorate setting …`: the settings that belong to the cluster.

use std::collections::BTreeMap;

use quorate_client::wire::{AdoptedSettings, ClusterSetting, ClusterSettings, SettingChanges};
use quorate_client::{Client, secret};
use quorate_state_machine::settings::ISSUER_PREFIX;
use serde_json::Value;

use crate::terminal::exit::Failure;
use crate::terminal::output::{Output, escape_text};

const HELP: &str = "\
A setting has the name and the values of a flag of `quorate serve`, whose --help describes it. A change is in force at \
once, without a restart, and is part of the backups. A node's own flag, variable or file overrides the cluster's value.

Examples:
  quorate setting list
  quorate setting set session-ttl=12h user-rate-limit=100
  quorate setting unset session-ttl
  quorate setting adopt            # store what all nodes have in their files";

const SET_HELP: &str = "\
A VALUE of the form @FILE is read from that file, and @- from standard input. Give secrets in this way, because other \
users of this machine can see a command's arguments. Separate the items of a list by commas.

issuer.NAME takes the keys of an [[issuer]] table, as TOML or JSON, and issuer.NAME.KEY takes one key. If a table has \
client_secret_file or secret_file, this command reads that file, and stores its text as client_secret or secret. An \
issuer on a private network needs --outgoing-allow on every node.

Examples:
  quorate setting set sign-up=open
  quorate setting set turn-url=turn:turn.example.org:3478 turn-secret=@turn-secret
  quorate setting set livekit=@livekit-url
  quorate setting set issuer.company=@company.toml
  quorate setting set issuer.company.issuer=https://login.example.org \\
    issuer.company.client_id=chat issuer.company.client_secret=@client-secret";

#[derive(Debug, clap::Subcommand)]
#[command(after_help = HELP)]
pub enum Setting {
    /// List the settings, and the nodes that override them
    List,
    /// Check and store settings: all of them or none
    #[command(after_help = SET_HELP)]
    Set {
        /// The settings and their new values
        #[arg(value_name = "NAME=VALUE", required = true)]
        assignments: Vec<String>,
    },
    /// Remove settings, so that their defaults apply
    Unset {
        /// The settings to remove
        #[arg(value_name = "NAME", required = true)]
        names: Vec<String>,
    },
    /// Store each setting that all nodes have with the same value in their flags, variables or files
    Adopt,
}

impl Setting {
    pub(crate) async fn run(self, client: Client, output: &Output) -> Result<(), Failure> {
        let mut changes = SettingChanges::default();
        match self {
            Self::List => return print(&client.cluster_settings().await?, |_| true, output),
            Self::Adopt => {
                let result = client.adopt_cluster_settings().await?;
                return output.value(&result, || describe_adoption(&result));
            }
            Self::Set { assignments } => changes.set = parse(&assignments).map_err(Failure::Usage)?,
            Self::Unset { names } => changes.unset = names,
        }
        let all = client.change_cluster_settings(&changes).await?;
        let is_changed = |setting: &ClusterSetting| {
            let mut names = changes.set.keys().chain(&changes.unset);
            names.any(|name| is_name_of(name, &setting.name))
        };
        let changed = all.settings.iter().filter(|setting| is_changed(setting));
        for setting in changed.filter(|setting| !setting.overrides.is_empty()) {
            let text = format!("{} is not in force on all nodes: see OVERRIDDEN", setting.name);
            output.warn("overridden", &text);
        }
        print(&all, is_changed, output)
    }
}

/// Returns whether `typed` names this setting, or one key of it.
fn is_name_of(typed: &str, setting: &str) -> bool {
    let [typed, setting] = [typed, setting].map(|name| name.trim().replace('_', "-") + ".");
    typed.starts_with(&setting)
}

/// Also takes one setting as two arguments, `NAME VALUE`.
fn parse(arguments: &[String]) -> Result<BTreeMap<String, String>, String> {
    let pairs = match arguments {
        [name, value] if !name.contains('=') => Some(vec![(name.as_str(), value.as_str())]),
        all => all.iter().map(|text| text.split_once('=')).collect(),
    };
    let mut values = BTreeMap::new();
    for (name, value) in pairs.ok_or("expected NAME=VALUE, such as sign-up=open")? {
        let is_table = name.strip_prefix(ISSUER_PREFIX).is_some_and(|rest| !rest.contains('.'));
        let value = match value.strip_prefix('@') {
            Some(path) => read(path, is_table).map_err(|why| format!("{name}: {why}"))?,
            None => value.to_owned(),
        };
        let value = match is_table {
            true => with_secrets(value).map_err(|why| format!("{name}: {why}"))?,
            false => value,
        };
        if values.insert(name.to_owned(), value).is_some() {
            return Err(format!("{name} is given twice: separate the items of a list by commas"));
        }
    }
    Ok(values)
}

/// A table keeps its empty lines, so that an error names the right line.
fn read(path: &str, is_table: bool) -> Result<String, String> {
    let path = if path == "-" { "/dev/stdin" } else { path };
    let mut lines = Vec::new();
    for (number, line) in secret::lines(&secret::read(path.as_ref())?)? {
        if is_table {
            lines.resize(number - 1, String::new());
        }
        lines.push(line);
    }
    Ok(lines.join("\n"))
}

/// Replaces the file of an issuer's secret by its text, because the cluster stores no paths. The node explains what is
/// wrong with an invalid table.
fn with_secrets(table: String) -> Result<String, String> {
    let parsed = serde_json::from_str::<Value>(&table).ok();
    let parsed = parsed.or_else(|| serde_json::to_value(table.parse::<toml::Table>().ok()?).ok());
    let Some(Value::Object(mut keys)) = parsed else {
        return Ok(table);
    };
    if let Some([Value::Object(only)]) = keys.get("issuer").and_then(Value::as_array).map(Vec::as_slice)
        && keys.len() == 1
    {
        keys = only.clone();
    }
    for key in ["client_secret", "secret"] {
        let file_key = format!("{key}_file");
        let Some(Value::String(path)) = keys.remove(&file_key) else {
            continue;
        };
        // The path is not shown, because it may be the secret itself.
        std::fs::metadata(&path).map_err(|error| {
            format!("{file_key}: failed to read the file: {error}; give a path here, or the secret itself as {key}")
        })?;
        let bytes = secret::read(path.as_ref()).map_err(|why| format!("{file_key}: {why}"))?;
        // An issuer may sign with all bytes of a shared secret, so only a client's secret is decoded.
        let text = String::from_utf8(match key {
            "secret" => bytes,
            _ => secret::decoded(&bytes).into_owned(),
        });
        let text = text.map_err(|_| format!("{file_key}: the cluster can store only a secret that is text"))?;
        // As in a node's file, a shared secret loses only its final line ending.
        let text = text.strip_suffix('\n').unwrap_or(&text);
        if keys
            .insert(key.to_owned(), text.strip_suffix('\r').unwrap_or(text).into())
            .is_some()
        {
            return Err(format!("give either {key} or {file_key}"));
        }
        return Ok(Value::Object(keys).to_string());
    }
    Ok(table)
}

fn print(all: &ClusterSettings, is_shown: impl Fn(&ClusterSetting) -> bool, output: &Output) -> Result<(), Failure> {
    for node in &all.silent_nodes {
        let text = format!("node {node} did not answer: it may override settings, and gets changes when it is back");
        output.warn("silent_node", &text);
    }
    let rows = || all.settings.iter().filter(|it| is_shown(it)).map(row).collect();
    output.table(all, &["name", "value", "overridden"], rows)
}

fn row(setting: &ClusterSetting) -> Vec<String> {
    let default = setting.default.as_ref().map(|value| format!("{value} (default)"));
    let mut nodes = BTreeMap::<String, Vec<String>>::new();
    for it in &setting.overrides {
        let what = match &it.value {
            Some(own) if it.value == setting.value && !own.starts_with(['{', '(']) => "the same value".to_owned(),
            Some(own) if own.starts_with('{') => "its own table".to_owned(),
            own => own.clone().or(it.reason.clone()).unwrap_or_default(),
        };
        nodes.entry(what).or_default().push(it.node.to_string());
    }
    let overrides = nodes.iter().map(|(what, ids)| match ids.len() {
        1 => format!("node {}: {what}", ids[0]),
        _ => format!("nodes {}: {what}", ids.join(", ")),
    });
    vec![
        setting.name.clone(),
        setting.value.clone().or(default).unwrap_or_else(|| "-".to_owned()),
        overrides.collect::<Vec<_>>().join("; "),
    ]
}

fn describe_adoption(result: &AdoptedSettings) -> String {
    let left_out = result.left_out.iter();
    let mut lines: Vec<String> = left_out.map(|(name, why)| format!("left out {name}: {why}")).collect();
    lines.push(match result.adopted.is_empty() {
        true => "There was nothing to adopt.".to_owned(),
        false => format!("adopted {}", result.adopted.join(", ")),
    });
    let adopted = result.adopted.iter().map(String::as_str);
    let (address, others): (Vec<_>, Vec<_>) = adopted.partition(|name| *name == "public-url");
    if !others.is_empty() {
        lines.push(format!(
            "The nodes' own values still override the cluster's. Remove {} from their flags and files, and restart \
             the nodes one at a time.",
            others.join(", ")
        ));
    }
    if !address.is_empty() {
        let advice = "Leave public_url in each file that has keys_dir, as those of `init` and `join` do: such a node \
                      needs it for its certificates.";
        lines.push(advice.to_owned());
    }
    let lines = lines.iter().flat_map(|text| text.lines());
    lines.map(escape_text).collect::<Vec<_>>().join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_read_as_people_type_and_save_them() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, "\u{feff}plum \r\n\r\n").unwrap();
        let parsed = |line: &str| parse(&line.split(' ').map(str::to_owned).collect::<Vec<_>>());
        let from_file = format!("a=@{}", file.path().display());
        for (line, value) in [("a=b=c", "b=c"), ("a b=c", "b=c"), (&from_file, "plum")] {
            assert_eq!(parsed(line), Ok([("a".to_owned(), value.to_owned())].into()));
        }
        for (line, why) in [("a", "NAME=VALUE"), ("a=1 b", "NAME=VALUE"), ("a=1 a=2", "twice")] {
            assert!(parsed(line).unwrap_err().contains(why), "{line}");
        }
    }

    #[test]
    fn the_file_of_an_issuers_secret_is_read() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, "\u{feff}plum\r\n").unwrap();
        let parsed = |table: &str| {
            let argument = format!("issuer.a={}", table.replace("PATH", file.path().to_str().unwrap()));
            parse(&[argument]).map(|values| values["issuer.a"].clone())
        };
        for (table, sent) in [
            ("[[issuer]]\nclient_secret_file = 'PATH'", r#"{"client_secret":"plum"}"#),
            (r#"{"secret_file": "PATH"}"#, "{\"secret\":\"\u{feff}plum\"}"),
            ("not a table", "not a table"),
        ] {
            assert_eq!(parsed(table).as_deref(), Ok(sent));
        }
        for (table, why) in [
            ("secret_file = 'PATH/none.txt'", "secret_file: failed to read"),
            ("secret_file = 'PATH'\nsecret = 'pear'", "either"),
            ("client_secret_file = 'pear'", "itself as client_secret"),
        ] {
            let refusal = parsed(table).unwrap_err();
            assert!(refusal.contains(why) && !refusal.contains("pear"), "{table}");
        }
    }
}

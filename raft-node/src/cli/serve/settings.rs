//! The settings of `quorate serve` as flags, environment variables and keys of the configuration file.
//!
//! Each setting is one field in the struct of its topic. The field's name is its key in the file and, with `-` for `_`,
//! its flag. Its doc comment is its help, and must end with a default, an example, or both:
//!
//! - `[default: 600]` or `[default: 600, which is 10 minutes]`, if the default is a fixed value;
//! - `[example: 4]` otherwise. A description such as `[default: the number of cores]` may come before it.
//!
//! The tests in `settings/generated.rs` write the table of settings and the example configuration from these comments.

pub(super) mod accounts;
pub(super) mod calls;
#[cfg(test)]
mod generated;
pub(super) mod limits;
pub(super) mod logs;
mod node;
pub(super) mod storage;
pub(crate) mod table;
mod timers;
mod tls;
pub(super) mod web;

use std::collections::BTreeMap;
use std::path::Path;

use clap::{Arg, ArgMatches, Args, Command, FromArgMatches};
use quorate_cli::terminal::exit::Failure;
use quorate_client::secret;
use serde::de::{DeserializeOwned, IgnoredAny};
use toml::Spanned;

/// All settings, by topic. A setting that was not given is `None`.
#[derive(Debug, Default, Args)]
pub(crate) struct Settings {
    #[command(flatten)]
    pub(super) node: node::NodeSettings,
    #[command(flatten)]
    pub(super) timers: timers::TimerSettings,
    #[command(flatten)]
    pub(super) storage: storage::StorageSettings,
    #[command(flatten)]
    pub(super) accounts: accounts::AccountSettings,
    #[command(flatten)]
    pub(super) limits: limits::LimitSettings,
    #[command(flatten)]
    pub(super) web: web::WebSettings,
    #[command(flatten)]
    pub(super) calls: calls::CallSettings,
    #[command(flatten)]
    pub(super) tls: tls::TlsSettings,
    #[command(flatten)]
    pub(super) logs: logs::LogSettings,
}

/// The settings from flags and environment variables. They stay in clap's form until the file has been read, because
/// clap can then apply them to the file's settings without a list of all fields.
#[derive(Debug, Clone)]
pub(super) struct Overrides(ArgMatches);

impl Overrides {
    /// Returns these settings, with the value from `file` for each one that was not given.
    pub(super) fn or(self, mut file: Settings) -> Settings {
        file.update_from_arg_matches(&self.0)
            .expect("clap has already checked the values");
        file
    }
}

impl Args for Overrides {
    fn augment_args(command: Command) -> Command {
        Settings::augment_args(command)
    }

    fn augment_args_for_update(command: Command) -> Command {
        Settings::augment_args_for_update(command)
    }
}

impl FromArgMatches for Overrides {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        Ok(Self(matches.clone()))
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        self.0 = matches.clone();
        Ok(())
    }
}

/// Returns clap's definition of every setting that has a flag.
pub(super) fn definition() -> Command {
    Settings::augment_args(Command::new("serve"))
}

/// Returns the file's settings, and its text.
pub(crate) fn read_file(path: &Path) -> Result<(Settings, String), Failure> {
    let bytes = secret::read(path).map_err(|why| Failure::Usage(format!("config: {why}")))?;
    let text = String::from_utf8(secret::decoded(&bytes).into_owned())
        .map_err(|_| Failure::Usage(format!("{}: the file is not UTF-8: save it as UTF-8", path.display())))?;
    let settings = parse_file(&text).map_err(|error| Failure::Usage(format!("{}: {error}", path.display())))?;
    Ok((settings, text))
}

/// Parses the file once for each topic. With `#[serde(flatten)]`, errors would lose their line numbers.
pub(crate) fn parse_file(text: &str) -> Result<Settings, String> {
    refuse_unknown_keys(text)?;
    Ok(Settings {
        node: parse(text)?,
        timers: parse(text)?,
        storage: parse(text)?,
        accounts: parse(text)?,
        limits: parse(text)?,
        web: parse(text)?,
        calls: parse(text)?,
        tls: parse(text)?,
        logs: parse(text)?,
    })
}

fn refuse_unknown_keys(text: &str) -> Result<(), String> {
    let definition = definition();
    let with_flag = definition.get_arguments().map(|setting| setting.get_id().as_str());
    let known: Vec<&str> = with_flag.chain(["issuer"]).collect();
    let keys: BTreeMap<Spanned<String>, IgnoredAny> = parse(text)?;
    let Some(key) = keys.keys().find(|key| !known.contains(&key.get_ref().as_str())) else {
        return Ok(());
    };
    let name = key.get_ref();
    let message = match nearest(name, &known) {
        Some(nearest) => format!("unknown key `{name}`: did you mean {nearest}?"),
        None => format!("unknown key `{name}`: `quorate serve --help` lists the settings"),
    };
    Err(describe_error(text, Some(key.span().start), &message))
}

/// Returns the known name that is most like this one, if it is similar enough to be meant.
pub(super) fn nearest<'a>(name: &str, known: &[&'a str]) -> Option<&'a str> {
    let scored = known.iter().map(|known| (strsim::jaro(name, known), *known));
    let (similarity, nearest) = scored.max_by(|a, b| a.0.total_cmp(&b.0))?;
    (similarity > 0.8).then_some(nearest)
}

fn parse<T: DeserializeOwned>(text: &str) -> Result<T, String> {
    toml::from_str(text).map_err(|error| describe_error(text, error.span().map(|span| span.start), error.message()))
}

/// If the byte `offset` of `text` is in the value of a known key, returns an error that names the key and its form.
fn describe_invalid_value(text: &str, offset: usize) -> Option<String> {
    let line_start = text[..offset].rfind('\n').map_or(0, |at| at + 1);
    let key = text[line_start..offset].split_once('=')?.0.trim();
    // The parser's own message explains a wrong escape sequence better.
    if text[line_start..].lines().next()?.contains('\\') {
        return None;
    }
    // The parser's own message would quote a secret that consists of digits.
    if matches!(key, "secret_file" | "client_secret_file") {
        return Some(format!("{key} must be a quoted string of the form \"FILE\""));
    }
    let definition = definition();
    let setting = definition.get_arguments().find(|setting| setting.get_id() == key)?;
    Some(format!("{key} must be {}", expected_form(setting)?))
}

fn expected_form(setting: &Arg) -> Option<String> {
    let choices = setting.get_possible_values();
    let choices: Vec<String> = choices.iter().map(|it| format!("{:?}", it.get_name())).collect();
    Some(match setting.get_value_names()?.first()?.as_str() {
        "BOOL" => "true or false, without quotes".to_owned(),
        "N" | "BYTES" | "SECONDS" | "MS" => {
            "a whole number without quotes or a unit, in the range that `quorate serve --help` gives".to_owned()
        }
        _ if !choices.is_empty() => choices.join(" or "),
        form if setting.get_value_delimiter().is_some() => format!("a list of the form [\"{form}\", …]"),
        form => format!("a quoted string of the form \"{form}\""),
    })
}

/// Returns `message`, or a clearer one, with the number of the line that holds the byte `offset` of `text`.
fn describe_error(text: &str, offset: Option<usize>, message: &str) -> String {
    let line = offset.map(|offset| text[..offset].matches('\n').count() + 1);
    let message = message.replace('\n', " ");
    // Do not quote the value, which may be a misplaced secret. The line number is enough.
    let before_value = message.split_once(": string \"");
    let message = match before_value.zip(message.rsplit_once("\", expected ")) {
        Some(((kind, _), (_, expected))) => format!("{kind}: a string, expected {expected}"),
        None => secret::redact_quoted(&message),
    };
    let clearer = offset.and_then(|offset| describe_invalid_value(text, offset));
    let message = clearer.unwrap_or(message);
    line.map_or(message.clone(), |line| format!("line {line}: {message}"))
}

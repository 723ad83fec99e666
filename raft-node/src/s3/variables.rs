//! Finds the `AWS_*` variables: in the environment, or in the file of `--bucket-credentials-file`.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use quorate_client::secret;

use super::InvalidSettings;

const PREFIX: &str = "AWS_";
/// The environment may say where the store is, if the file does not. The names of a group mean the same.
const OF_THE_STORE: [&[&str]; 3] = [
    &["AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT"],
    &["AWS_REGION", "AWS_DEFAULT_REGION"],
    &["AWS_CA_BUNDLE"],
];

/// Like the environment, the file is the same for the whole process.
static FILE: OnceLock<PathBuf> = OnceLock::new();

/// Names the file for this process. Only the first call counts.
pub fn use_credentials_file(path: PathBuf) {
    FILE.get_or_init(|| path);
}

/// Returns the file, unless the environment has credentials.
pub(super) fn file_in_use() -> Option<&'static Path> {
    let has_key = std::env::var_os("AWS_ACCESS_KEY_ID").is_some_and(|key| !key.is_empty());
    FILE.get().filter(|_| !has_key).map(PathBuf::as_path)
}

/// Returns the file's variables, unless the environment has credentials. Two accounts are never mixed.
pub fn variables() -> Result<Vec<(OsString, OsString)>, InvalidSettings> {
    let Some(path) = file_in_use() else {
        return Ok(std::env::vars_os().collect());
    };
    let mut all = read_credentials_file(path)?;
    for group in OF_THE_STORE {
        let is_in_group = |(name, _): &(OsString, OsString)| group.iter().any(|member| name == *member);
        if !all.iter().any(is_in_group) {
            all.extend(std::env::vars_os().filter(is_in_group));
        }
    }
    Ok(all)
}

/// Returns the variables that this process uses, in the form of the file.
pub fn credentials_file_text() -> Result<String, InvalidSettings> {
    let line = |(name, value): (OsString, OsString)| {
        let (name, value) = (name.to_str()?, value.to_str()?.trim());
        let fits = name.starts_with(PREFIX) && !value.is_empty() && !value.contains(char::is_control);
        fits.then(|| format!("{name}={value}\n"))
    };
    Ok(variables()?.into_iter().filter_map(line).collect())
}

pub fn read_credentials_file(path: &Path) -> Result<Vec<(OsString, OsString)>, InvalidSettings> {
    let parsed = secret::read_confidential(path).and_then(|bytes| parse(&bytes));
    parsed.map_err(|why| InvalidSettings(format!("bucket-credentials-file: {why}")))
}

/// Also takes what a shell or systemd would: comments, `export` and quotes.
fn parse(bytes: &[u8]) -> Result<Vec<(OsString, OsString)>, String> {
    let variable = |(number, line): (usize, String)| {
        let assignment = line.strip_prefix("export ").unwrap_or(&line).split_once('=');
        let assignment = assignment.map(|(name, value)| (name.trim(), value.trim()));
        // The line may be a secret, so it is not shown.
        let (name, value) = assignment
            .filter(|(name, _)| name.starts_with(PREFIX))
            .ok_or_else(|| format!("line {number} is not of the form AWS_NAME=VALUE"))?;
        let unquoted = |quote| value.strip_prefix(quote)?.strip_suffix(quote);
        Ok((name.into(), unquoted('"').or(unquoted('\'')).unwrap_or(value).into()))
    };
    let lines = secret::lines(bytes)?.into_iter();
    lines.filter(|(_, line)| !line.starts_with('#')).map(variable).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_file_is_read_as_people_save_it() {
        let text = "\u{feff}# the bucket\r\nexport AWS_REGION = 'eu-1'\r\n\r\nAWS_SECRET_ACCESS_KEY=\"a=b\"\n";
        let expected = [("AWS_REGION", "eu-1"), ("AWS_SECRET_ACCESS_KEY", "a=b")];
        let expected = expected.map(|(name, value)| (name.into(), value.into()));
        assert_eq!(parse(text.as_bytes()), Ok(expected.to_vec()));
        let why = parse(b"AWS_REGION=a\naws_secret_access_key = plum").unwrap_err();
        assert!(why.starts_with("line 2 ") && !why.contains("plum"), "{why}");
    }
}

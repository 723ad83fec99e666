//! Where a node's files go, and who owns them.

use std::fs::{self, File, Permissions};
use std::io::{self, Seek, Write};
use std::os::fd::AsRawFd;
use std::os::unix::fs::{PermissionsExt, lchown};
use std::path::{Path, PathBuf};

use anyhow::Context;
use nix::unistd::{Uid, User};
use quorate_cli::terminal::exit::Failure;
use quorate_cli::terminal::output::Output;
use quorate_client::secret;
use quorate_storage::node_dir::NodeDir;
use raft_node::enrolment::protocol::file_settings;
use raft_node::keys::authority::{KEY_MODE, write, write_for_group};
use toml::{Table, Value};

use crate::cli::serve::settings::{parse_file, table};

pub(super) const SYSTEM_CONFIG: &str = "/etc/quorate/quorate.toml";
pub(super) const SYSTEM_KEYS: &str = "/var/lib/quorate-keys";
pub(super) const SYSTEM_DATA: &str = "/var/lib/quorate";
const SERVICE_USER: &str = "quorate";

pub(super) struct Layout {
    pub(super) config: PathBuf,
    pub(super) keys: PathBuf,
    pub(super) data: PathBuf,
    /// The service's user, if the files are for the service.
    pub(super) owner: Option<User>,
}

impl Layout {
    pub(super) fn of(dir: Option<&Path>) -> Result<Self, Failure> {
        let ([config, keys, data], owner) = if let Some(dir) = dir {
            let dir = std::path::absolute(dir).map_err(Failure::local)?;
            (["quorate.toml", "keys", "data"].map(|name| dir.join(name)), None)
        } else if Uid::effective().is_root() {
            let owner = User::from_name(SERVICE_USER).map_err(Failure::local)?;
            ([SYSTEM_CONFIG, SYSTEM_KEYS, SYSTEM_DATA].map(PathBuf::from), owner)
        } else {
            let why = "run this as root, or give --dir for a node of your own user";
            return Err(Failure::Usage(why.to_owned()));
        };
        Ok(Self {
            config,
            keys,
            data,
            owner,
        })
    }

    pub(super) fn has_data(&self) -> bool {
        NodeDir::node_id_in(&self.data).is_some() || self.data.join("log").exists()
    }

    pub(super) fn warn_of_repeat(&self, output: &Output) {
        let file = self.config.display();
        let text = format!("{file} exists and stays as it is: edit it to change a setting");
        output.warn("exists", &text);
    }

    /// Returns the refusal to set up a second node in the same place.
    pub(super) fn occupied(&self) -> Failure {
        let [config, keys, data] = [&self.config, &self.keys, &self.data].map(|path| path.display());
        Failure::conflict(format!(
            "this machine has a node already, and nothing was changed. To replace it, stop it, and move {config}, \
             {keys} and {data} away. Keep them until the new node runs. To let it keep its own certificates, see --adopt \
             in `quorate init --help`"
        ))
    }

    /// Creates the directory of keys. Other runs of `init` and `join` are refused until the result is dropped.
    pub(super) fn lock(&self) -> anyhow::Result<File> {
        self.create_private_dir(&self.keys)?;
        let dir = File::open(&self.keys)?;
        dir.try_lock()
            .context("another `quorate init` or `quorate join` is running")?;
        Ok(dir)
    }

    /// Creates a directory if it is missing, and gives it to the node's user with all that it holds.
    pub(super) fn create_private_dir(&self, dir: &Path) -> anyhow::Result<()> {
        fs::create_dir_all(dir)
            .and_then(|()| fs::set_permissions(dir, Permissions::from_mode(0o700)))
            .and_then(|()| self.hand_over(dir))
            .with_context(|| format!("failed to create {}", dir.display()))
    }

    fn hand_over(&self, path: &Path) -> io::Result<()> {
        let Some(owner) = &self.owner else { return Ok(()) };
        if fs::symlink_metadata(path)?.is_dir() {
            fs::read_dir(path)?.try_for_each(|entry| self.hand_over(&entry?.path()))?;
        }
        lchown(path, Some(owner.uid.as_raw()), Some(owner.gid.as_raw()))
    }

    /// Writes a file that only the node's user can read.
    pub(super) fn write(&self, file: &Path, content: impl AsRef<[u8]>) -> anyhow::Result<()> {
        create_parent(file)?;
        write(file, content, KEY_MODE)?;
        Ok(self.hand_over(file)?)
    }

    /// Renames the files that exist, so that none is overwritten, and names them in a warning. An earlier cluster's key
    /// may still be needed, for example for its backups. A file stays if it has the content that is given with it.
    pub(super) fn set_aside<'a>(
        files: impl IntoIterator<Item = (PathBuf, Option<&'a [u8]>)>,
        output: &Output,
    ) -> anyhow::Result<()> {
        let (now_s, mut kept) = (jiff::Timestamp::now().as_second(), Vec::new());
        for (file, new) in files {
            if !file.exists() || new.is_some_and(|new| fs::read(&file).is_ok_and(|old| old == new)) {
                continue;
            }
            let name_at = |second: i64| {
                let mut name = file.clone().into_os_string();
                name.push(format!(".before-{second}"));
                PathBuf::from(name)
            };
            let mut second = now_s;
            while name_at(second).exists() {
                second += 1;
            }
            fs::rename(&file, name_at(second)).with_context(|| format!("failed to rename {}", file.display()))?;
            kept.push(name_at(second).display().to_string());
        }
        if !kept.is_empty() {
            let text = format!(
                "files of an earlier setup are kept as {}: delete them when you no longer need them",
                kept.join(", ")
            );
            output.warn("files_kept", &text);
        }
        Ok(())
    }

    /// Writes the configuration file, which completes the setup. The files that it names are copied beside it.
    pub(super) fn install(&self, mut settings: Table, output: &Output) -> anyhow::Result<()> {
        self.create_private_dir(&self.data)?;
        for (name, path) in file_settings(&mut settings) {
            let (content, file) = (fs::read(&*path)?, self.config.with_file_name(&name));
            Self::set_aside([(file.clone(), Some(&content[..]))], output)?;
            self.write(&file, content)?;
            *path = file.display().to_string();
        }
        // Root's commands read the files that the configuration names, so the service must not be able to change it.
        let group = self.owner.as_ref().map(|owner| owner.gid.as_raw());
        create_parent(&self.config)?;
        write_for_group(&self.config, table::commented(settings).as_bytes(), KEY_MODE, group)
    }

    /// Adds the directories and the operator's settings, and checks the result as `quorate serve` does.
    pub(super) fn complete(&self, settings: &mut Table, chosen: &[(String, Value)]) -> Result<(), Failure> {
        settings.extend(chosen.iter().cloned());
        for (key, dir) in [("data_dir", &self.data), ("keys_dir", &self.keys)] {
            let dir = dir.display();
            if settings.insert(key.to_owned(), dir.to_string().into()).is_some() {
                return Err(Failure::Usage(format!(
                    "--set {key}: use --dir, or mount a disk at {dir}"
                )));
            }
        }
        let mut check = || {
            for (name, path) in file_settings(settings) {
                secret::read_confidential(path.as_ref()).map_err(|why| format!("{name}-file: {why}"))?;
            }
            let without_line = |why: String| why.split_once(": ").map_or(why.clone(), |(_, rest)| rest.to_owned());
            let parsed = parse_file(&settings.to_string()).map_err(without_line)?;
            let valid = parsed.run_options().and_then(|_| parsed.into_config());
            valid.map(drop).map_err(|invalid| invalid.0)
        };
        check().map_err(|why| Failure::Usage(secret::redact_quoted(&why)))
    }

    /// Says how a node that is a member already begins to use the directory of keys.
    pub(super) fn adoption_steps(&self) -> String {
        format!(
            "The keys are in {0}. Now restart this node with --keys-dir {0}, and without the --peer-tls-… settings.\n\
             If the nodes had no TLS between them, also give --tls-optional until all have their keys.",
            self.keys.display()
        )
    }
}

/// Returns the content of a file with a new token or key.
pub(super) fn new_secret() -> Vec<u8> {
    (hex::encode(rand::random::<[u8; 32]>()) + "\n").into()
}

pub(super) fn create_parent(file: &Path) -> io::Result<()> {
    match file.parent().filter(|dir| !dir.exists()) {
        // The service must get into it, whatever root's umask is.
        Some(dir) => fs::create_dir_all(dir).and_then(|()| fs::set_permissions(dir, Permissions::from_mode(0o755))),
        None => Ok(()),
    }
}

/// Files that settings name while they are being checked. They hold secrets, so they have no name in any directory.
#[derive(Default)]
pub(super) struct Drafts(Vec<File>);

impl Drafts {
    /// Returns a path at which this process can read the content, until this is dropped.
    pub(super) fn add(&mut self, content: impl AsRef<[u8]>) -> Result<String, Failure> {
        let mut file = tempfile::tempfile().map_err(Failure::local)?;
        file.write_all(content.as_ref()).map_err(Failure::local)?;
        // On other systems than Linux, the reader of that path shares this position.
        file.rewind().map_err(Failure::local)?;
        let descriptors = match cfg!(target_os = "linux") {
            true => "/proc/self/fd",
            false => "/dev/fd",
        };
        let path = format!("{descriptors}/{}", file.as_raw_fd());
        self.0.push(file);
        Ok(path)
    }
}

#[cfg(test)]
mod tests {
    use quorate_cli::terminal::output::Format;

    use super::*;

    #[test]
    fn every_replaced_content_is_kept_once() {
        let (dir, output) = (tempfile::tempdir().unwrap(), Output::new(Format::Json));
        let file = dir.path().join("ca.key");
        for content in ["one", "two", "two", "three"] {
            Layout::set_aside([(file.clone(), Some(content.as_bytes()))], &output).unwrap();
            fs::write(&file, content).unwrap();
        }
        Layout::set_aside([(file.clone(), None)], &output).unwrap();
        let mut kept = Vec::from_iter(fs::read_dir(dir.path()).unwrap().map(|it| it.unwrap().path()));
        kept.sort();
        let contents = Vec::from_iter(kept.iter().map(|it| fs::read_to_string(it).unwrap()));
        assert_eq!(contents, ["one", "two", "three"]);
        assert!(!file.exists());
    }
}

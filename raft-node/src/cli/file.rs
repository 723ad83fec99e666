//! `quorate file`: upload, download, and make links.

use std::io::IsTerminal;
use std::path::{Path, PathBuf};

use quorate_client::{Client, Download, Upload, wire};
use serde_json::json;
use tokio::io::AsyncWriteExt;

use super::backup::size;
use super::exit::Failure;
use super::output::{Output, visible};
use super::progress::Progress;

const EXAMPLES: &str = "Examples:
  quorate send lobby 'our cat' --file cat.jpg --as alice     upload and send in one step
  id=$(quorate file put cat.jpg --as alice)
  quorate send lobby 'the same again' --file-id $id --as alice
  quorate user update alice --avatar $id --as alice
  quorate file get $id small.jpg --width 320 --as bob
  quorate file link $id --as bob

A file is removed when no message and no avatar has named it for a day.";

#[derive(Debug, clap::Subcommand)]
#[command(after_help = EXAMPLES)]
pub(crate) enum File {
    /// Upload a file, and print its id
    #[command(after_help = EXAMPLES)]
    Put {
        /// A file on this machine
        path: PathBuf,
        /// The name that readers see [default: the file's own]
        #[arg(long)]
        name: Option<String>,
    },
    /// Download a file, or a smaller picture
    #[command(after_help = EXAMPLES)]
    Get {
        /// As `file put` and `history` print it
        id: String,
        /// A file that does not exist yet, or - [default: standard output]
        path: Option<PathBuf>,
        /// Make a picture at most so wide
        #[arg(long, value_name = "PIXELS")]
        width: Option<u32>,
        /// Make a picture at most so high
        #[arg(long, value_name = "PIXELS")]
        height: Option<u32>,
    },
    /// Print an address at which anybody can read the file for 15 minutes
    #[command(after_help = EXAMPLES)]
    Link {
        /// As `file put` and `history` print it
        id: String,
    },
}

impl File {
    pub(crate) async fn run(self, client: Client, output: &Output) -> Result<(), Failure> {
        match self {
            File::Put { path, name } => {
                let mut source = source(&path).await?;
                if name.is_some() {
                    source = source.named(name);
                }
                let file = upload(&client, &source).await?;
                output.value(&file, || visible(&file.id))
            }
            File::Get {
                id,
                path,
                width,
                height,
            } => {
                let path = path.filter(|path| path != Path::new("-"));
                // Somebody else's bytes could steer the terminal.
                if path.is_none() && std::io::stdout().is_terminal() {
                    return Err(Failure::Usage("say where to save it: quorate file get ID PATH".into()));
                }
                let mut download = client.download_smaller(&id, width, height).await?;
                let Some(path) = path else {
                    while let Some(piece) = download.next().await? {
                        output.raw(&piece)?;
                    }
                    return Ok(());
                };
                save(&mut download, &path).await?;
                let (path, bytes) = (path.to_string_lossy(), download.bytes());
                output.value(&json!({"id": id, "path": path, "bytes": bytes}), || {
                    format!("{}: {}", visible(&path), size(bytes))
                })
            }
            File::Link { id } => {
                let (node, link) = client.file_link_with_node(&id).await?;
                output.value(&link, || visible(&format!("{node}{}", link.url)))
            }
        }
    }
}

pub(super) async fn source(path: &Path) -> Result<Upload, Failure> {
    let source = Upload::of_path(path).await;
    source.map_err(|error| Failure::Usage(format!("failed to read {}: {error}", path.display())))
}

pub(super) async fn upload(client: &Client, source: &Upload) -> Result<wire::File, Failure> {
    let mut progress = Progress::counting("KiB", "upload", source.bytes() >> 10, 0);
    let mut sent = source.progress();
    let mut uploaded = std::pin::pin!(client.upload(source));
    loop {
        tokio::select! {
            file = &mut uploaded => return Ok(file?),
            Ok(()) = sent.changed() => progress.at(*sent.borrow_and_update() >> 10),
        }
    }
}

/// Overwrites nothing, and only a whole file gets the name.
async fn save(download: &mut Download, path: &Path) -> Result<(), Failure> {
    let unwritten = |error: std::io::Error| {
        Failure::Local(anyhow::Error::new(error).context(format!("failed to write {}", path.display())))
    };
    if path.exists() {
        return Err(Failure::Usage(format!("{} exists already", path.display())));
    }
    let part = tempfile::NamedTempFile::with_suffix_in(".part", path.parent().unwrap_or(path));
    let (file, part) = part.map_err(unwritten)?.into_parts();
    let (mut file, mut bytes) = (tokio::fs::File::from_std(file), 0);
    let mut progress = Progress::counting("KiB", "download", download.bytes() >> 10, 0);
    while let Some(piece) = download.next().await? {
        file.write_all(&piece).await.map_err(unwritten)?;
        bytes += piece.len() as u64;
        progress.at(bytes >> 10);
    }
    file.flush().await.map_err(unwritten)?;
    part.persist_noclobber(path).map_err(|failed| unwritten(failed.error))
}

/// As it stands behind the text of a message.
pub(super) fn label(file: &wire::File) -> String {
    let name = file.name.as_ref().unwrap_or(&file.type_);
    visible(&format!(" [{name}, {}, file {}]", size(file.bytes), file.id))
}

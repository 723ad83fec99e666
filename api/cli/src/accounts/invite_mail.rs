//! `quorate invite mail`: reads a list of people, shows what it understood, and invites each of them.

use std::path::PathBuf;

use clap::Args;
use quorate_client::wire::InviteMail;
use quorate_client::{Client, Error};
use quorate_names::people::{self, Entry, List};
use serde_json::json;

use crate::terminal::confirmation::Confirmation;
use crate::terminal::exit::Failure;
use crate::terminal::input;
use crate::terminal::output::{Format, Output, escape_name};

#[derive(Debug, Args)]
pub struct Recipients {
    /// E-mail addresses, alone or with names, as in 'Ann Lee <ann@example.org>'
    #[arg(required_unless_present_any = ["imported", "file"])]
    addresses: Vec<String>,
    /// Read the people from a file, or from standard input with `-`: CSV, cells copied from a spreadsheet, a mail's
    /// recipients, vCards or LDIF. The command shows what it understood, and asks before it sends
    #[arg(long, value_name = "FILE", conflicts_with_all = ["addresses", "imported"])]
    file: Option<PathBuf>,
    /// The heading of the file's column with the addresses [default: the likeliest one]
    #[arg(long, value_name = "HEADING", requires = "file")]
    column: Option<String>,
    /// Invite the people from `quorate import` who have an e-mail address but cannot sign in yet, up to 4000 at a
    /// time (admins only). People who already have an open invitation from an admin are skipped
    #[arg(long)]
    imported: bool,
    /// Only show who would be invited
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    confirmation: Confirmation,
}

impl Recipients {
    /// `mail` has the terms of the invitations.
    pub(super) async fn invite(self, mail: InviteMail, client: &Client, output: &Output) -> Result<(), Failure> {
        let List { entries, columns } = self.read(client).await?;
        if let [read, others @ ..] = &columns[..] {
            let text = format!(
                "the addresses are from the column \"{read}\"; --column reads another one: {}",
                others.join(", ")
            );
            output.warn("other_columns", &text);
        }
        if self.dry_run || (self.file.is_some() && output.format() == Format::Table) {
            show(&entries, output)?;
        }
        if self.dry_run {
            return Ok(());
        }
        let count = entries.iter().filter(|entry| entry.email.is_ok()).count();
        if self.file.is_some() && count > 0 {
            let plural = if count == 1 { "" } else { "s" };
            self.confirmation
                .ask(&format!("This sends {count} invitation{plural}."))?;
        }
        send(&entries, mail, client, output).await
    }

    async fn read(&self, client: &Client) -> Result<List, Failure> {
        if let Some(path) = &self.file {
            return input::bytes(path, |bytes| match people::read(bytes, self.column.as_deref())? {
                list if list.entries.is_empty() => Err("it has no addresses".to_owned()),
                list => Ok(list),
            });
        }
        let mut list = people::read(self.addresses.join("\n").as_bytes(), None).map_err(Failure::Usage)?;
        if self.imported {
            let waiting = client.waiting_people().await?.users.into_iter();
            list.entries.extend(waiting.filter_map(|person| {
                let (line, name, text) = (0, person.user, person.email?);
                let email = Ok(text.clone());
                Some(Entry {
                    line,
                    name,
                    text,
                    email,
                })
            }));
        } else if list.entries.is_empty() {
            return Err(Failure::Usage("no e-mail address is given".to_owned()));
        }
        Ok(list)
    }
}

fn show(entries: &[Entry], output: &Output) -> Result<(), Failure> {
    let as_json = |Entry {
                       line,
                       name,
                       text,
                       email,
                   }: &Entry| match email {
        Ok(email) => json!({ "line": line, "name": name, "text": text, "email": email }),
        Err(problem) => json!({ "line": line, "name": name, "text": text, "problem": problem }),
    };
    let as_row = |entry: &Entry| {
        let line = if entry.line == 0 {
            String::new()
        } else {
            entry.line.to_string()
        };
        let problem = entry.email.clone().err().unwrap_or_default();
        vec![line, entry.name.clone(), entry.text.clone(), problem]
    };
    let list = json!({ "entries": entries.iter().map(as_json).collect::<Vec<_>>() });
    output.table(&list, &["line", "name", "address", "problem"], || {
        entries.iter().map(as_row).collect()
    })
}

/// Goes on after a refusal that concerns one address, and then fails with the first of them.
async fn send(entries: &[Entry], mut mail: InviteMail, client: &Client, output: &Output) -> Result<(), Failure> {
    let (mut invited, mut first_refusal) = (0, None);
    for entry in entries {
        let sent = match &entry.email {
            Ok(email) => {
                mail.email.clone_from(email);
                client.mail_invite_link(&mail).await
            }
            Err(cause) => Err(Error::Invalid(cause.clone())),
        };
        match sent {
            Ok(()) => {
                invited += 1;
                output.value(&json!({ "invited": mail.email }), || {
                    format!("invited {}", escape_name(&entry.text))
                })?;
            }
            Err(error) if entries.len() > 1 && concerns_one_address(&error) => {
                output.warn("not_invited", &format!("not invited: {}: {error}", entry.text));
                first_refusal.get_or_insert((error, &entry.text));
            }
            Err(error) => {
                let hint = format!("stopped at {}; {invited} of {} were invited", entry.text, entries.len());
                return Err(Failure::from(error).with_hint(hint));
            }
        }
    }
    first_refusal.map_or(Ok(()), |(error, text)| {
        let hint = format!("that was about \"{text}\"; {invited} of {} were invited", entries.len());
        Err(Failure::from(error).with_hint(hint))
    })
}

fn concerns_one_address(error: &Error) -> bool {
    matches!(error, Error::Invalid(_)) || matches!(error.code(), Some("already_exists" | "bad_request" | "conflict"))
}

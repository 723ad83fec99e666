//! `quorate user …`: manages user accounts.

use std::path::PathBuf;

use clap::Subcommand;
use quorate_client::wire::{self, NewPassword, NewUser, UserList};
use quorate_client::{Client, wire::Attributes};
use serde_json::Value;

use super::erasure_requests::{EraseMe, ErasureRequests};
use super::{dependents, erasures, removal, suspensions, user_export};
use crate::pagination;
use crate::terminal::exit::Failure;
use crate::terminal::output::{Output, quote_for_shell};
use crate::terminal::password;
use crate::undo::{self, Undelete};

const EXAMPLES: &str = "Examples:
  quorate user create alice --display-name 'Alice L.' --email alice@example.org
  quorate user create bob --password-stdin <bob.txt
  quorate user update alice --attributes '{\"team\": \"blue\", \"old\": null}'
  quorate user list ali
  quorate user list --output json";

const ERASE: &str = "\
The command redacts the user's messages, and removes their reactions, files, invitations, reports,
incoming hooks and single-room outgoing hooks. The user's name is replaced with `(erased)`, but stays in
room names and in texts that others wrote. Some rooms that the user created are deleted too: direct
rooms, and rooms without other members. But such a room stays if somebody else has written in it, or if
it has over 1000 messages. Erasing a user cannot be undone. The command waits until the cluster has
finished; the work goes on if you interrupt it. Afterwards, `quorate erase` removes the old data from
the disks.

Examples:
  quorate user erase mallory
  quorate user erase alice --id 42      # alice has already deleted the account";

const EXPORT: &str = "\
--zip writes the complete export: the account, all messages with their earlier texts, reactions,
reports and uploaded files. Give the zip file to a person who asks for their data.

--dir writes the account and the messages in a form that `quorate import` reads.
user.json contains the user's profile, rooms, settings, and the data that their apps have stored.
messages/ROOM.jsonl contains their messages in each room, in the format of `quorate export`. If an
admin runs the export, it also covers rooms that the user has left. The command reads all messages
of these rooms, which may take a long time.

Example:
  quorate user export alice --zip alice.zip";

const IDENTITIES: &str = "\
Example:
  quorate user identities alice --add https://login.example.org 248289761001";

#[derive(Debug, Subcommand)]
#[command(after_help = EXAMPLES)]
pub enum User {
    /// Create a user
    Create {
        user: String,
        /// Name to display for the user
        #[arg(long)]
        display_name: Option<String>,
        /// Email address
        #[arg(long)]
        email: Option<String>,
        /// Custom attributes, as a JSON object
        #[arg(long, value_name = "JSON", value_parser = parse_object)]
        attributes: Option<Attributes>,
        /// Set a password: prompt for it on a terminal, or read one line from standard input
        #[arg(long)]
        password_stdin: bool,
    },
    /// Show a user
    Show { user: String },
    /// List users, sorted by name, or search for users
    List {
        /// Search words. Each must match the start of a word in the user's name or display name. The best match comes
        /// first
        words: Vec<String>,
        /// Maximum number of users to list [default: all]
        #[arg(long)]
        limit: Option<u32>,
    },
    /// Change a user's details; details that you do not give are unchanged
    Update {
        user: String,
        /// New user name; the old name still refers to this user
        #[arg(long, value_name = "NAME")]
        rename: Option<String>,
        /// New display name
        #[arg(long)]
        display_name: Option<String>,
        /// New email address
        #[arg(long, conflicts_with = "no_email")]
        email: Option<String>,
        /// Remove the email address
        #[arg(long)]
        no_email: bool,
        /// Profile picture: an https:// URL, or a file id from `quorate file put`
        #[arg(long, value_name = "URL|ID", conflicts_with = "no_avatar")]
        avatar: Option<String>,
        /// Remove the profile picture
        #[arg(long)]
        no_avatar: bool,
        /// JSON object to merge into the user's attributes; a null value removes that key
        #[arg(long, value_name = "JSON", value_parser = parse_object)]
        attributes: Option<Attributes>,
        /// Set a new password: prompt for it on a terminal, or read one line from standard input. Ends the user's keys
        /// and sessions, except the session that makes the change
        #[arg(long, conflicts_with = "no_password")]
        password_stdin: bool,
        /// New role. `user`: an ordinary user. `service`: a trusted program, which may also read the feed of all
        /// changes and use records, hooks and the service registry. `admin`: has almost all rights of root, the
        /// built-in administrator
        #[arg(long, value_parser = ["user", "service", "admin"])]
        role: Option<String>,
        /// Whether the user is a guest, who has only the rights that `quorate policy show` lists for guests
        #[arg(long, value_name = "true|false", hide_possible_values = true)]
        guest: Option<bool>,
        /// Whether the user is a bot. A bot may read the changes in its rooms through a consumer group (see `quorate
        /// consumer`) that has the bot's name
        #[arg(long, value_name = "true|false", hide_possible_values = true)]
        bot: Option<bool>,
        /// Remove the password. This disables sign-in by password, and ends the user's keys and sessions, except the
        /// session that makes the change
        #[arg(long)]
        no_password: bool,
    },
    /// Change your password: prompt for the old and the new one, or read them as two lines of standard input
    ChangePassword,
    /// Print a single-use token, valid for a day, with which the user can set a new password (admins only)
    ResetPassword { user: String },
    /// Set a new password, using a token from `user reset-password`
    SetPassword {
        user: String,
        /// The token that `user reset-password` printed
        #[arg(long, env = "QUORATE_RESET_TOKEN", hide_env_values = true, value_name = "TOKEN")]
        reset_token: String,
    },
    /// Export a user's personal data (that user and admins only)
    #[command(after_help = EXPORT)]
    Export {
        user: String,
        /// Directory to write to; created if it does not exist
        #[arg(long, value_name = "FOLDER")]
        dir: Option<PathBuf>,
        /// Zip file to write; an existing file is replaced
        #[arg(long, value_name = "FILE", conflicts_with = "dir", required_unless_present = "dir")]
        zip: Option<PathBuf>,
    },
    /// List, add or remove the external identities (JWT issuer and subject) with which a user can sign in
    #[command(after_help = IDENTITIES)]
    Identities {
        user: String,
        /// Link an identity to the user: the `iss` and `sub` claims of the external system's tokens (admins only)
        #[arg(long, num_args = 2, value_names = ["ISSUER", "SUBJECT"], conflicts_with = "remove")]
        add: Vec<String>,
        /// Unlink an identity from the user
        #[arg(long, num_args = 2, value_names = ["ISSUER", "SUBJECT"])]
        remove: Vec<String>,
    },
    /// Delete a user; their messages stay. By default, an admin can undo the deletion for a day. That needs cluster
    /// version 6 or later (see `quorate upgrade status`)
    Delete { user: String },
    /// Remove a person who has left: end all their access, and delete the account; their messages stay (admins only)
    #[doc(hidden)]
    Remove(removal::Remove),
    /// Bring a deleted user back, with their password and rooms (admins only)
    #[doc(hidden)]
    Undelete(Undelete),
    /// Permanently delete a user together with their messages and files (admins only)
    #[command(after_help = ERASE)]
    Erase {
        user: String,
        /// The user's id (the `sender_id` of their messages), if the account is already deleted
        #[arg(long, value_name = "NUMBER")]
        id: Option<u64>,
    },
    /// List the users who are being erased or have been erased (admins only)
    Erasures,
    /// Permanently delete your own account with your messages and files, or ask the admins to
    EraseMe(EraseMe),
    /// List, approve or decline the requests of people who want to be erased (admins only)
    ErasureRequests(ErasureRequests),
    /// Suspend a user: neither the user nor their programs can act until the suspension ends (admins only)
    Suspend {
        user: String,
        /// Reason for the suspension; the user can see it
        #[arg(long)]
        reason: String,
        /// When the suspension ends, as an RFC 3339 time such as 2027-01-31T12:00:00Z [default: never]
        #[arg(long, value_name = "TIME", value_parser = crate::global::to_rfc_3339)]
        until: Option<String>,
    },
    /// Lift a suspension (admins only)
    Unsuspend { user: String },
    /// List the suspended users (admins only)
    Suspensions,
    /// Stop receiving direct messages, invitations and mentions from a user. A blocked admin can still write to you and
    /// invite you. Needs --as or a user's token
    Block {
        user: String,
        /// Unblock the user
        #[arg(long)]
        off: bool,
    },
}

impl User {
    pub fn ignores_token(&self) -> bool {
        matches!(self, User::SetPassword { .. })
    }

    pub async fn run(self, client: Client, output: &Output) -> Result<(), Failure> {
        match self {
            User::Create {
                user,
                display_name,
                email,
                attributes,
                password_stdin,
            } => {
                let new = NewUser {
                    user,
                    display_name,
                    email,
                    password: if password_stdin {
                        Some(password::read_new(output)?)
                    } else {
                        None
                    },
                    attributes,
                };
                show(&client.create_user(&new).await?, output)
            }
            User::Remove(remove) => remove.run(&client, output).await,
            User::Show { user } => show(&client.user(&user).await?, output),
            User::List { words, limit } => {
                let page = async |limit, cursor: Option<String>| {
                    let page = match words.is_empty() {
                        true => client.users(limit, cursor.as_deref()).await?,
                        false => client.search_users(&words.join(" "), limit, cursor.as_deref()).await?,
                    };
                    Ok((page.users, page.next_cursor))
                };
                let users = pagination::all(limit, page).await?;
                let list = UserList {
                    users,
                    next_cursor: None,
                };
                output.table(&list, &["user", "display name", "email", "created at"], || {
                    let row = |user: &wire::User| {
                        let email = user.email.clone().unwrap_or_default();
                        vec![
                            user.user.clone(),
                            user.display_name.clone(),
                            email,
                            user.created_at.clone(),
                        ]
                    };
                    list.users.iter().map(row).collect()
                })
            }
            User::Update {
                user,
                rename,
                display_name,
                email,
                no_email,
                avatar,
                no_avatar,
                attributes,
                password_stdin,
                role,
                guest,
                bot,
                no_password,
            } => {
                if role.as_ref().is_some_and(|role| role != "admin") {
                    dependents::confirm(&client, Some(&user), output).await?;
                }
                let password = match (no_password, password_stdin) {
                    (true, _) => Some(Value::Null),
                    (false, true) => Some(password::read_new(output)?.into()),
                    (false, false) => None,
                };
                let patch = patch([
                    ("user", rename.map(Value::from)),
                    ("display_name", display_name.map(Value::from)),
                    (
                        "email",
                        if no_email {
                            Some(Value::Null)
                        } else {
                            email.map(Value::from)
                        },
                    ),
                    (
                        "avatar",
                        if no_avatar {
                            Some(Value::Null)
                        } else {
                            avatar.map(Value::from)
                        },
                    ),
                    ("attributes", attributes.map(Value::from)),
                    ("password", password),
                    ("role", role.map(Value::from)),
                    ("guest", guest.map(Value::from)),
                    ("bot", bot.map(Value::from)),
                ])?;
                show(&client.update_user(&user, &patch).await?, output)
            }
            User::ChangePassword => {
                let (old, new) = password::read_old_and_new()?;
                client.change_password(&old, &new).await?;
                output.value(&serde_json::json!({ "password_set": true }), || {
                    "your password is changed, and your other sessions have ended".to_owned()
                })
            }
            User::ResetPassword { user } => {
                let given = client.allow_password(&user).await?;
                output.value(&given, || given.token.clone())?;
                let user = quote_for_shell(&user);
                output.note(&format!(
                    "With this token, anybody can set the password once, within a day: quorate user set-password \
                     {user} --reset-token TOKEN"
                ));
                Ok(())
            }
            User::SetPassword { user, reset_token } => {
                let new = NewPassword {
                    token: reset_token,
                    password: password::read_new(output)?,
                };
                client.set_password(&user, &new).await?;
                output.value(&serde_json::json!({ "user": user, "password_set": true }), || {
                    format!("the password of {user} is set")
                })
            }
            User::Export {
                user, zip: Some(zip), ..
            } => user_export::write_zip(&client, &user, &zip, output).await,
            User::Export { user, dir, .. } => user_export::run(client, &user, &dir.unwrap_or_default(), output).await,
            User::Erase { user, id } => erasures::erase(&client, &user, id, output).await,
            User::Erasures => erasures::list(&client, output).await,
            User::EraseMe(erase) => erase.run(&client, output).await,
            User::ErasureRequests(requests) => requests.run(&client, output).await,
            User::Suspend { user, reason, until } => suspensions::suspend(&client, &user, reason, until, output).await,
            User::Unsuspend { user } => suspensions::lift(&client, &user, output).await,
            User::Suspensions => suspensions::list(&client, output).await,
            User::Identities { user, add, remove } => {
                if let Some(identity) = identity(add) {
                    client.add_identity(&user, &wire::NewIdentity::Said(identity)).await?;
                }
                if let Some(identity) = identity(remove) {
                    client.remove_identity(&user, &identity).await?;
                }
                let list = client.identities(&user).await?;
                output.table(&list, &["issuer", "subject"], || {
                    let row = |one: &wire::Identity| vec![one.issuer.clone(), one.subject.clone()];
                    list.identities.iter().map(row).collect()
                })
            }
            User::Undelete(undelete) => undelete.run("user", &client, output).await,
            User::Delete { user } => {
                undo::warn_if_unsupported(&client, output).await;
                dependents::confirm(&client, Some(&user), output).await?;
                client.delete_user(&user).await?;
                output.value(&serde_json::json!({ "deleted": user }), || {
                    format!("user {user} deleted")
                })
            }
            User::Block { user, off } => {
                match off {
                    true => client.unblock(&user).await?,
                    false => client.block(&user).await?,
                }
                output.value(&serde_json::json!({ "user": user, "blocked": !off }), || {
                    format!("{user} is {}", if off { "not blocked any more" } else { "blocked" })
                })
            }
        }
    }
}

/// Converts the values of `--add` or `--remove`. clap guarantees that there are either two or none.
fn identity(words: Vec<String>) -> Option<wire::Identity> {
    let [issuer, subject] = words.try_into().ok()?;
    Some(wire::Identity { issuer, subject })
}

fn show(user: &wire::User, output: &Output) -> Result<(), Failure> {
    output.table(user, &[], || {
        let mut rows = vec![
            vec!["user".into(), user.user.clone()],
            vec!["id".into(), user.id.to_string()],
            vec!["display name".into(), user.display_name.clone()],
        ];
        rows.extend(user.email.iter().map(|email| vec!["email".into(), email.clone()]));
        rows.extend(user.avatar.iter().map(|url| vec!["avatar".into(), url.clone()]));
        rows.extend(attributes_row(user.attributes.as_ref()));
        if user.role != wire::UserRole::User {
            let role = serde_json::to_value(user.role).expect("a word");
            rows.push(vec!["role".into(), role.as_str().unwrap_or_default().to_owned()]);
        }
        rows.extend(user.guest.then(|| vec!["guest".into(), "yes".into()]));
        rows.extend(user.bot.then(|| vec!["bot".into(), "yes".into()]));
        rows.push(vec!["created at".into(), user.created_at.clone()]);
        rows.push(vec!["rev".into(), user.rev.to_string()]);
        rows
    })
}

pub(crate) fn attributes_row(attributes: Option<&Attributes>) -> Option<Vec<String>> {
    attributes.map(|attributes| vec!["attributes".into(), Value::from(attributes.clone()).to_string()])
}

pub(crate) fn parse_object(text: &str) -> Result<Attributes, String> {
    serde_json::from_str(text).map_err(|error| format!("expected a JSON object: {error}"))
}

/// Builds a JSON merge patch from the fields that were given. Returns a usage error if none was given.
pub(crate) fn patch<const N: usize>(fields: [(&str, Option<Value>); N]) -> Result<Value, Failure> {
    let patch: Attributes = fields
        .into_iter()
        .filter_map(|(name, value)| Some((name.to_owned(), value?)))
        .collect();
    if patch.is_empty() {
        return Err(Failure::Usage(
            "nothing to update: give at least one option (see --help)".into(),
        ));
    }
    Ok(patch.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_patch_has_what_was_named_and_null_removes() {
        let made = patch([("a", Some(Value::Null)), ("b", None), ("c", Some("x".into()))]).expect("a patch");
        assert_eq!(made.to_string(), r#"{"a":null,"c":"x"}"#);
        assert!(matches!(patch([("a", None)]), Err(Failure::Usage(_))));
    }

    #[test]
    fn attributes_are_an_object() {
        assert!(parse_object(r#"{"a":1}"#).is_ok());
        for text in ["", "1", "[]", "{a:1}", "null"] {
            assert!(parse_object(text).is_err(), "{text:?}");
        }
    }
}

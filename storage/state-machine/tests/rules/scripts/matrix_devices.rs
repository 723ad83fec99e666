//! Script verbs for Matrix devices, their keys and pushers, and application services. A user is named by their number.

use quorate_state_machine::matrix::push_rules::RuleEdit;
use quorate_state_machine::matrix::{
    AddServiceUser, AddSignatures, AdvanceAppService, BackupKey, BackupScope, ClaimKeys, EditDevices, EditKeyBackup,
    EditPushRule, EditPusher, EventCursor, EventRange, Namespace, NoteSync, OpenServiceSession, PublicKey,
    PutAppService, PutSigningKeys, ReadMatrix, Registration, SendToDevices, Snapshot, UploadKeys,
};
use quorate_state_machine::{Caller, Command, OpenSession, Revision, UserId};
use serde_json::json;

use super::accounts::token_hash;
use super::matrix::content;
use super::{comma_list, word};
use crate::line::Part;
use crate::show;
use crate::world::World;

fn number(part: &mut Part) -> u64 {
    word(part).parse().unwrap()
}

pub(super) fn command(verb: &str, part: &mut Part) -> Option<Command> {
    Some(match verb.strip_prefix("matrix-")? {
        "rename-device" => {
            let (device, name) = (word(part), word(part));
            EditDevices::Rename { device, name }.into()
        }
        "delete-device" => EditDevices::Delete(vec![word(part)]).into(),
        "note-sync" => NoteSync::new(Revision(number(part))).into(),
        "upload-keys" => {
            let mut upload = UploadKeys::default();
            upload.identity = part.take("identity");
            [upload.one_time, upload.fallback] = ["one_time", "fallback"].map(|name| {
                let ids = comma_list(part, name).into_iter();
                ids.map(|id| PublicKey::new(id, &json!("key"))).collect()
            });
            upload.into()
        }
        "claim" => ClaimKeys::new(vec![(UserId(number(part)), word(part), word(part))]).into(),
        "signing-key" => {
            let mut put = PutSigningKeys::default();
            (put.keys.master, put.is_authenticated) = (Some(word(part)), part.take("authenticated").is_some());
            put.into()
        }
        "sign" => AddSignatures::new(vec![(UserId(number(part)), word(part))]).into(),
        "to-device" => {
            let kind = part.take("type").unwrap_or_else(|| "org.example".to_owned());
            let mut send = SendToDevices::new(kind, word(part));
            let to = send.messages.entry(UserId(number(part))).or_default();
            to.insert(word(part), word(part));
            send.into()
        }
        "new-backup" => {
            let (description, nonce) = (json!({"algorithm": "a"}).to_string(), number(part));
            EditKeyBackup::Create { description, nonce }.into()
        }
        "back-up" => {
            let version = number(part);
            let keys = vec![BackupKey::new("!1:x".to_owned(), word(part), word(part))];
            EditKeyBackup::PutKeys { version, keys }.into()
        }
        "push-rule" => {
            let (kind, id, json, before, after) = (word(part), word(part), content(part).to_string(), None, None);
            EditPushRule::new(kind, id, RuleEdit::Put { json, before, after }).into()
        }
        "pusher" => {
            let (json, is_shared) = (json!({"app_id": "a", "pushkey": word(part)}).to_string(), false);
            EditPusher::Put { json, is_shared }.into()
        }
        "service" => {
            let (id, as_token) = (word(part), token_hash(&word(part)));
            let mut registration = Registration::new(as_token, "secret".to_owned(), word(part));
            let users = part.take("users").map(|regex| Namespace::new('@', regex, true));
            registration.namespaces.extend(users);
            PutAppService::new(id, Some(registration)).into()
        }
        "remove-service" => PutAppService::new(word(part), None).into(),
        "service-session" => Command::OpenServiceSession(OpenServiceSession {
            service: token_hash(&word(part)),
            session: OpenSession {
                user: word(part),
                token: token_hash(&word(part)),
                device: part.take("device"),
                ttl_ms: 10_000,
            },
        }),
        "service-user" => AddServiceUser::new(word(part)).into(),
        "advance" => {
            let id = word(part);
            let [a, b, c, d] = [(); 4].map(|()| EventCursor::after(Revision(number(part))));
            AdvanceAppService::new(id, EventRange::new(a, b), EventRange::new(c, d)).into()
        }
        _ => return None,
    })
}

pub(super) fn query(world: &World, caller: Caller, verb: &str, part: &mut Part) -> Option<Vec<String>> {
    let subject = verb.strip_prefix("matrix-own-")?;
    let since = Revision(part.number("since").unwrap_or(0));
    let read = |state: &Snapshot<'_>| {
        Ok(match subject {
            "devices" => {
                let devices = state.devices()?.into_iter();
                devices.map(|it| format!("{} {:?}", it.id, it.display_name)).collect()
            }
            "keys" => {
                let own = state.device_state()?;
                vec![format!("{:?} fallback={:?}", own.key_counts, own.unused_fallback_keys)]
            }
            "inbox" => {
                let messages = state.inbox(Revision(0), 100)?.messages.into_iter();
                messages.map(|it| format!("{} {}", it.sender, it.content)).collect()
            }
            "device-lists" => state.device_lists(since, &state.changed_rooms(since, None)?)?.changed,
            "pushers" => state.pushers(false)?.into_iter().map(|it| it.json).collect(),
            "active-pushers" => vec![state.pushers(true)?.len().to_string()],
            "backup" => {
                let mut scope = BackupScope::default();
                scope.version = state.backup_version(None)?.version;
                let keys = state.backup_keys(&scope, None, 100)?.into_iter();
                keys.map(|it| format!("{} {}", it.session_id, it.json)).collect()
            }
            other => panic!("{other} is not a query about devices"),
        })
    };
    let answer = world.query(caller, ReadMatrix::new(true, read));
    Some(show::answer(&answer, Vec::<String>::clone))
}

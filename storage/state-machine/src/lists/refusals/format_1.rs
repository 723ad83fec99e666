//! The words of refusals as the first release stores them. Never edit any: nodes of different builds must store the
//! same bytes while the cluster version is below 4. New words go into `Refusal::text`.

use super::{EntityKind, PrivilegedAction, Refusal, RoomAction};

pub(super) fn text(refusal: &Refusal) -> String {
    match refusal {
        Refusal::UnknownCaller { user } | Refusal::NoUser { user } => format!("there is no user \"{user}\""),
        Refusal::NoSession => "the token is none of a session, or the session has ended".to_owned(),
        Refusal::NoRoom { room } => format!("there is no room \"{room}\""),
        Refusal::NoMessage { room, seq } => format!("there is no message {seq} in \"{room}\""),
        Refusal::NotAMember { room } => format!("the room \"{room}\" is for its members"),
        Refusal::NotAllowed { rule, room } => format!("{} the room \"{room}\"", room_rule(*rule)),
        Refusal::OnlyRoot { what } => roots_only(*what).to_owned(),
        Refusal::UserExists { user } => format!("there is a user \"{user}\" already"),
        Refusal::OnlySelfOrAdmin { user } => format!("only \"{user}\" and root change this user"),
        Refusal::InTooManyRooms { user, rooms_max } => {
            format!("\"{user}\" is in more than {rooms_max} rooms and must leave some first")
        }
        Refusal::AttributesTooLarge { bytes, bytes_max } => {
            format!("after the patch attributes have at most {bytes_max} bytes, these have {bytes}")
        }
        Refusal::RoomExists { room } => format!("there is a room \"{room}\" already"),
        Refusal::UnknownMember { user } => format!("members: there is no user \"{user}\""),
        Refusal::DirectRoomOf { members } => {
            format!("a direct room has exactly two members, this one would have {members}")
        }
        Refusal::NotInRoom { user, room } => format!("\"{user}\" is not a member of the room \"{room}\""),
        Refusal::LastOwner { user, room } => format!("\"{user}\" is the last owner of the room \"{room}\""),
        Refusal::FixedMembers { room } => format!("the members of the direct room \"{room}\" are fixed"),
        Refusal::UnknownReplyTo { seq } => format!("reply_to: there is no message {seq}"),
        Refusal::UnknownSender { user } => format!("sender: there is no user \"{user}\""),
        Refusal::ClientIdUsed { client_id, seq } => {
            format!("client_id \"{client_id}\" was used for message {seq} with another text")
        }
        Refusal::EditOfRedacted { room, seq } => format!("message {seq} of \"{room}\" is redacted"),
        Refusal::TooManyEdits { room, seq, edits_max } => {
            format!("message {seq} of \"{room}\" has {edits_max} earlier texts, and keeps no more")
        }
        Refusal::RedactedAlready { room, seq } => format!("message {seq} of \"{room}\" is redacted already"),
        Refusal::VersionTooLow { needed, version } => {
            format!("this needs cluster version {needed}, and the cluster is at version {version}")
        }
        Refusal::VersionNotRaised { version, to } => {
            format!("the cluster is at version {version}, which is not raised to {to}")
        }
        Refusal::TokenUsed => "the token is one of a session already".to_owned(),
        Refusal::AskedWithoutSession => "the request was not made with a session's token".to_owned(),
        Refusal::WrongPassword => "the user or the password is wrong".to_owned(),
        Refusal::NoLock { lock } => format!("the lock \"{lock}\" has never been used"),
        Refusal::LockHeld { lock } => format!("the lock \"{lock}\" is held"),
        Refusal::LockOfAnother { lock } => format!("the lock \"{lock}\" is held by another user"),
        Refusal::LockLost { lock, token } => format!("the lock \"{lock}\" is not held with token {token}"),
        Refusal::TooManyWaiters { lock, waiters_max } => {
            format!("{waiters_max} wait for the lock \"{lock}\" already")
        }
        Refusal::TooManyLocks { locks_max } => format!("there are {locks_max} locks already"),
        Refusal::IfMatch { wanted, found } => match found {
            Some(found) => format!("If-Match asks for revision {wanted}, this is revision {found}"),
            None => format!("If-Match asks for revision {wanted}, there is none"),
        },
        Refusal::IfMatchAny { found } => match found {
            Some(found) => format!("no tag of If-Match is that of this revision, {found}"),
            None => "If-Match asks for something that is there, there is nothing".to_owned(),
        },
        Refusal::IfNoneMatch { found } => {
            format!("If-None-Match asks that there be none, this is revision {found}")
        }
        Refusal::OtherEpoch { position } => format!("the position {position} is of another epoch of this store"),
        Refusal::LastOwnerOf { user, rooms, more } => {
            let more = if *more == 0 {
                String::new()
            } else {
                format!(" and of {more} more")
            };
            format!(
                "\"{user}\" is the last owner of the rooms \"{}\"{more}: delete them, or make somebody else an owner",
                rooms.join("\", \"")
            )
        }
        Refusal::LaterPosition { position } => format!("the position {position} is later than all that has happened"),
        Refusal::KeyUsed => "the Idempotency-Key was used with another request".to_owned(),
        Refusal::GoneSince { what, rev } => {
            let what = match what {
                EntityKind::User => "user",
                EntityKind::Room => "room",
                EntityKind::Message => "message",
            };
            format!("the {what} was changed at revision {rev} and is gone since")
        }
        Refusal::BeforeRoom { room, oldest, position } => {
            format!("the room \"{room}\" began at {oldest}, after the position {position}")
        }
        // What nobody refuses below version 4 has its words in `Refusal::text`. One that was forgotten there is at least named.
        _ => format!("refused: {refusal:?}"),
    }
}

fn room_rule(rule: RoomAction) -> &'static str {
    match rule {
        RoomAction::Change => "only its owners and moderators change",
        RoomAction::Delete => "only its owners delete",
        RoomAction::Members => "not every member decides who is in",
        RoomAction::Edit => "only its sender edits a message of",
        RoomAction::Redact => "only its sender, the owners and the moderators redact a message of",
        // Later kinds are never refused below version 4, so this text is never stored.
        _ => "your role does not allow this in",
    }
}

fn roots_only(what: PrivilegedAction) -> &'static str {
    match what {
        PrivilegedAction::CreateUser => "only root makes users",
        PrivilegedAction::SendForOthers => "only root sends for others or at another time",
        PrivilegedAction::RaiseVersion => "only root raises the cluster version",
        PrivilegedAction::SignIn => "only the node signs users in",
        PrivilegedAction::AbandonLock => "only the node gives up who waited at it",
        PrivilegedAction::DropWaiters => "only root gives up who waited at a node",
        PrivilegedAction::Sweep => "only root sweeps",
        PrivilegedAction::ReadCredentials => "only the node verifies passwords",
        PrivilegedAction::TrimJournal => "only root trims the journal",
        PrivilegedAction::KeepPlace => "only root keeps places in the journal",
        // Later kinds are never refused below version 4, so this text is never stored.
        _ => "only root may do this",
    }
}

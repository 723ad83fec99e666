//! Formats command outcomes and query results as lines of text.

use std::fmt::Write;

use quorate_state_machine::chat::files::{File, unpack};
use quorate_state_machine::chat::reactions::Reactions;
use quorate_state_machine::engine::apply::{
    Changed, Deleted, DirectRoom, Joined, LockHeld, LockWaiting, Response, Sent, SentBatch, SessionCreated, Swept,
    VersionRaised,
};
use quorate_state_machine::entity::Posting;
use quorate_state_machine::feeds::audit::Record;
use quorate_state_machine::moderation::checks::Check;
use quorate_state_machine::moderation::reports::Report;
use quorate_state_machine::{
    Event, EventBody, FeedEvent, FeedEventBody, FeedPage, FencingToken, ListPage, Lock, LockWait, Member, Message,
    MessageRevision, Outcome, PageBounds, Pinned, Position, QueryResult, Reaction, Rejection, Revision, Role, Room,
    RoomChangeBody, RoomChanges, RoomKind, Seq, Summary, Thread, Topic, Unread, User,
};

use crate::scripts::{bus, consumers};

/// Formats an outcome. The first line begins with the store's revision after the command.
pub(crate) fn outcome(outcome: &Outcome, with_events: bool) -> Vec<String> {
    let replayed = if outcome.replayed { "replayed " } else { "" };
    let response = match &outcome.response {
        Ok(response) => self::response(response),
        Err(rejection) => refused(rejection),
    };
    let mut lines = vec![format!("@{} {replayed}{response}", outcome.revision)];
    if with_events {
        lines.extend(
            outcome
                .events
                .iter()
                .map(|event| format!("event {}", self::event(event))),
        );
        lines.extend(outcome.topics.iter().filter_map(|topic| match topic {
            Topic::Session(token) => Some(format!("wakes session {}", token.0[31])),
            // Skip these topics, because their hashes would mean nothing to the reader of a script.
            Topic::Named(_) | Topic::Changes(..) => None,
            other => Some(format!("wakes {other:?}")),
        }));
    }
    lines
}

pub(crate) fn response(response: &Response) -> String {
    match response {
        Response::User(user) => self::user(user),
        Response::Room(room) => self::room(room),
        Response::Check(check) => self::check(check),
        Response::Policy(policy) => self::policy(policy),
        Response::Member(Joined { member, invited, .. }) if invited.0 => format!("invited {}", member.user),
        Response::Member(Joined { member, created, .. }) => {
            format!("{} {}", if *created { "joined" } else { "is" }, self::member(member))
        }
        Response::Deleted(Deleted) => "deleted".to_owned(),
        Response::VersionRaised(VersionRaised { version }) => format!("version={version}"),
        Response::Message(message) => self::message(message),
        Response::SessionCreated(SessionCreated { user, expires_at_ms }) => {
            format!("signed in {user} until={expires_at_ms}")
        }
        Response::LockHeld(LockHeld {
            owner,
            token,
            expires_in_ms,
        }) => format!("held by {owner} token={} for={expires_in_ms}", self::token(*token)),
        Response::LockWaiting(LockWaiting { lock, since }) => format!("waiting lock={lock} since={since}"),
        Response::Direct(DirectRoom { room, created }) => {
            format!("{}{}", if *created { "made " } else { "" }, self::room(room))
        }
        Response::ShareRenewed(renewed) => format!("shared, {}", self::response(&renewed.held.clone().into())),
        Response::Record(record) => bus::record(record),
        Response::Instance(instance) => bus::instance(instance),
        Response::Election(election) => bus::election(election),
        Response::Transacted(done) => bus::transacted(done),
        Response::Queue(_) | Response::Taken(_) | Response::Late(_) | Response::Requeued(_) | Response::Incoming(_) => {
            consumers::response(response)
        }
        Response::Call(call) => crate::scripts::calls::line(call),
        Response::MatrixEvent(event) => event.to_string(),
        Response::ClaimedKeys(claimed) => {
            let ids = claimed.keys.iter().map(|key| key.as_ref().map(|key| &key.id));
            format!("claimed {:?}", ids.collect::<Vec<_>>())
        }
        Response::SentToDevices(sent) => format!("sent dropped={}", sent.dropped),
        Response::KeyBackup(it) => format!("backup {} count={} etag={}", it.version, it.count, it.etag),
        Response::File(added) => file(added),
        Response::Changed(Changed) => "changed".to_owned(),
        Response::ErasureAsked(asked) => format!("{asked:?}"),
        Response::Swept(Swept { more }) => if *more { "swept …" } else { "swept" }.to_owned(),
        Response::Sent(Sent {
            room,
            seq,
            rev,
            sent_at_ms,
            sender,
        }) => {
            format!("sent {room} seq={seq} rev={rev} at={sent_at_ms} by={sender}")
        }
        Response::SentBatch(SentBatch { room, seqs, rev }) if seqs.len() > 100 => {
            format!("sent {room} ({} seqs) rev={rev}", seqs.len())
        }
        Response::SentBatch(SentBatch { room, seqs, rev }) => {
            let seqs: Vec<String> = seqs.iter().map(Seq::to_string).collect();
            format!("sent {room} seqs={} rev={rev}", seqs.join(","))
        }
    }
}

/// Formats a query's result with `lines`, or formats its refusal.
pub(crate) fn answer<A>(answered: &QueryResult<A>, lines: impl FnOnce(&A) -> Vec<String>) -> Vec<String> {
    match &answered.answer {
        Ok(answer) => lines(answer),
        Err(rejection) => vec![refused(rejection)],
    }
}

pub(crate) fn list<T, C: std::fmt::Display>(listed: &ListPage<T, C>, item: impl Fn(&T) -> String) -> Vec<String> {
    let mut lines: Vec<String> = listed.items.iter().map(item).collect();
    match &listed.next {
        Some(next) => lines.push(format!("next {next}")),
        None => lines.push("end".to_owned()),
    }
    lines
}

pub(crate) fn page((messages, ends): &(Vec<Message>, PageBounds)) -> Vec<String> {
    let before = if ends.more_before { "… " } else { "" };
    let after = if ends.more_after { " …" } else { "" };
    let mut lines: Vec<String> = messages.iter().map(message).collect();
    lines.push(format!("{before}{}..{}{after}", ends.first_seq, ends.last_seq));
    lines
}

pub(crate) fn changes(changes: &RoomChanges) -> Vec<String> {
    let mut lines: Vec<String> = changes
        .items
        .iter()
        .map(|item| match &item.body {
            RoomChangeBody::Message(message) => format!("{}: {}", item.position, self::message(message)),
            RoomChangeBody::Edited(message) => format!("{}: edited {}", item.position, self::message(message)),
            RoomChangeBody::Redacted(message) => format!("{}: redacted {}", item.position, self::message(message)),
            RoomChangeBody::Room(room) => format!("{}: {}", item.position, self::room(room)),
            RoomChangeBody::Event(event) => format!("{}: {}", item.position, self::event(event)),
        })
        .collect();
    lines.push(format!("next {}{}", changes.next, if changes.more { " …" } else { "" }));
    lines
}

pub(crate) fn user_feed(page: &FeedPage) -> Vec<String> {
    let said = |feed_event: &FeedEvent| match &feed_event.body {
        FeedEventBody::Room { room, change } => match change {
            RoomChangeBody::Message(message) => format!("{room} {}", self::message(message)),
            RoomChangeBody::Edited(message) => format!("{room} edited {}", self::message(message)),
            RoomChangeBody::Redacted(message) => format!("{room} redacted {}", self::message(message)),
            RoomChangeBody::Room(now) => self::room(now),
            RoomChangeBody::Event(event) => format!("{room} {}", self::event(event)),
        },
        FeedEventBody::Joined { user, summary } => format!("{user} joined {}", self::summary(summary)),
        FeedEventBody::Receipt { room, reading } => format!(
            "{room} {} delivered={} read={}",
            reading.user, reading.delivered, reading.read
        ),
        FeedEventBody::Unread { room, unread } => format!("{room} {}", self::unread(unread)),
        FeedEventBody::Profile(user) => self::user(user),
        FeedEventBody::AllProfiles => "anybody".to_owned(),
        FeedEventBody::Own(own) => format!("{own:?}"),
        FeedEventBody::Press(press) => format!("{press:?}"),
    };
    let lines = page
        .news
        .iter()
        .map(|feed_event| format!("{}: {}", feed_event.position, said(feed_event)));
    let next = format!("next {}{}", page.next, if page.more { " …" } else { "" });
    lines.chain([next]).collect()
}

pub(crate) fn summary(summary: &Summary) -> String {
    let mut line = format!(
        "{} as {} from {}",
        room(&summary.room),
        role(summary.role),
        summary.joined_seq
    );
    write!(line, " {}", unread(&summary.unread)).unwrap();
    optional(&mut line, "last", summary.last_message.as_ref().map(message));
    line
}

fn unread(unread: &Unread) -> String {
    let Unread {
        read,
        unread,
        mentions,
        last_seq,
        muted,
        thread_unread,
        thread_mentions,
        ..
    } = unread;
    let muted = if *muted { " muted" } else { "" };
    let threads = match thread_unread + thread_mentions {
        0 => String::new(),
        _ => format!(" thread_unread={thread_unread} thread_mentions={thread_mentions}"),
    };
    format!("read={read} unread={unread} mentions={mentions} of {last_seq}{muted}{threads}")
}

pub(crate) fn file(file: &File) -> String {
    let id = u128::from_be_bytes(file.id.0);
    let mut line = match file.is_removed() {
        true => format!("removed file {id}"),
        false => format!("file {id} of {} bytes", file.content.bytes),
    };
    optional(&mut line, "name", file.name.as_ref());
    line
}

pub(crate) fn thread(thread: &Thread) -> String {
    let Thread {
        message,
        replies,
        last_seq,
        read,
        unread,
        following,
        mentions: _,
    } = thread;
    let following = if *following { " following" } else { "" };
    format!(
        "thread of {} replies={replies} last={last_seq} read={read} unread={unread}{following}",
        self::message(message)
    )
}

pub(crate) fn revision(revision: &MessageRevision) -> String {
    format!("{} rev={} at={}", quoted(&revision.text), revision.rev, revision.at_ms)
}

pub(crate) fn wait(wait: &LockWait) -> String {
    match wait {
        LockWait::Waiting => "waiting".to_owned(),
        LockWait::Granted { token, expires_ms } => {
            format!("granted token={} expires={expires_ms}", self::token(*token))
        }
        LockWait::Over => "over".to_owned(),
    }
}

/// Converts a fencing token to the revision of its grant.
pub(crate) fn token(token: FencingToken) -> u64 {
    let first = FencingToken::new(Revision(0));
    token.0.saturating_sub(first.0)
}

pub(crate) fn lock(lock: &Lock) -> String {
    let mut line = format!("lock {} rev={} last={}", lock.lock, lock.rev, token(lock.last_token));
    if let Some(holder) = &lock.holder {
        write!(
            line,
            " held by {} token={} expires={}",
            holder.owner,
            token(holder.token),
            holder.expires_ms
        )
        .unwrap();
        optional(&mut line, "data", holder.data.as_ref());
    }
    if lock.waiters > 0 {
        let queue: Vec<String> = lock
            .queue
            .iter()
            .map(|waiter| format!("{}@{}", waiter.owner, waiter.asked_ms))
            .collect();
        write!(line, " waiters={} {}", lock.waiters, queue.join(",")).unwrap();
    }
    line
}

/// Quotes a text. A text of more than 100 bytes is replaced by its length.
pub(crate) fn quoted(text: &str) -> String {
    if text.len() > 100 {
        format!("({} bytes)", text.len())
    } else {
        format!("{text:?}")
    }
}

fn refused(rejection: &Rejection) -> String {
    let mut line = format!("refused {:?}", rejection.code);
    optional(&mut line, "cause", rejection.cause.0.map(|cause| cause.name()));
    optional(&mut line, "wait_s", rejection.wait_s.0);
    format!("{line}: {}", rejection.detail)
}

pub(crate) fn optional(line: &mut String, name: &str, value: Option<impl std::fmt::Display>) {
    if let Some(value) = value {
        write!(line, " {name}={value}").unwrap();
    }
}

pub(crate) fn user(user: &User) -> String {
    let mut line = format!("user {} id={} rev={}", user.user, user.id, user.rev);
    optional(&mut line, "created_at", Some(user.created_at_ms));
    optional(
        &mut line,
        "display_name",
        Some(&user.display_name).filter(|name| **name != user.user),
    );
    optional(&mut line, "email", user.email.as_ref());
    optional(&mut line, "attributes", user.attributes.as_ref());
    optional(&mut line, "avatar", user.avatar.0.as_ref());
    if user.role.0 != quorate_state_machine::UserRole::User {
        write!(line, " role={:?}", user.role.0).unwrap();
    }
    if user.guest.0 {
        line.push_str(" guest");
    }
    if user.bot.0 {
        line.push_str(" bot");
    }
    line
}

pub(crate) fn room(room: &Room) -> String {
    let kind = match room.kind {
        RoomKind::Public => "public",
        RoomKind::Group => "group",
        RoomKind::Direct => "direct",
    };
    let mut line = format!(
        "room {} id={} {kind} rev={} by={}",
        room.room, room.id, room.rev, room.created_by
    );
    write!(
        line,
        " members={} seqs={}..{}",
        room.member_count, room.first_seq, room.last_seq
    )
    .unwrap();
    optional(&mut line, "created_at", Some(room.created_at_ms));
    optional(&mut line, "title", room.title.as_deref().map(quoted));
    optional(&mut line, "join", room.join.0.map(|join| format!("{join:?}")));
    optional(&mut line, "keeps", room.retention.0.map(|kept| format!("{kept:?}")));
    optional(&mut line, "attributes", room.attributes.as_ref());
    optional(&mut line, "hides_history", room.hides_history.0.then_some(true));
    optional(&mut line, "listed", room.listed.0);
    optional(&mut line, "matrix_call", room.has_matrix_call.0.then_some(true));
    optional(&mut line, "encrypted", room.is_encrypted.0.then_some(true));
    if room.posting.0 != Posting::default() {
        write!(line, " send={:?} slow={}", room.posting.0.send, room.posting.0.slow_ms).unwrap();
    }
    line
}

fn role(role: Role) -> &'static str {
    match role {
        Role::Member => "member",
        Role::Moderator => "moderator",
        Role::Owner => "owner",
    }
}

pub(crate) fn member(member: &Member) -> String {
    let Member {
        user,
        role: own_role,
        joined_at_ms,
        joined_seq,
        rev,
    } = member;
    format!(
        "{} {user} rev={rev} joined_at={joined_at_ms} joined_seq={joined_seq}",
        role(*own_role)
    )
}

pub(crate) fn message(message: &Message) -> String {
    let mut line = format!(
        "{} {} {}",
        message.seq,
        message.sender,
        message.text.as_deref().map_or("-".into(), quoted)
    );
    write!(line, " rev={} at={}", message.rev, message.sent_at_ms).unwrap();
    optional(&mut line, "kind", Some(&message.kind).filter(|kind| *kind != "text"));
    optional(&mut line, "client_id", message.client_id.as_ref());
    optional(&mut line, "reply_to", message.reply_to);
    optional(&mut line, "attributes", message.attributes.as_ref());
    optional(&mut line, "node_data", message.node_data.0.as_ref());
    optional(&mut line, "edited_at", message.edited_at_ms);
    optional(&mut line, "redacted_at", message.redacted_at_ms);
    if message.streaming.0.flag().is_some() {
        write!(line, " {:?}", message.streaming.0).unwrap();
    }
    optional(&mut line, "thread", message.thread.0);
    optional(&mut line, "mentions", message.mentions.0.as_ref());
    line.extend(
        unpack(&message.files.0)
            .unwrap()
            .iter()
            .map(|one| format!(" [{}]", file(one))),
    );
    optional(&mut line, "count", Some(message.count.0).filter(|count| *count > 0));
    line
}

fn event(event: &Event) -> String {
    let body = match &event.body {
        EventBody::Messages { first, last } => format!("messages {first}..{last}"),
        EventBody::Member {
            user,
            role: Some(new_role),
        } => format!("{user} is {}", role(*new_role)),
        EventBody::Member { user, role: None } => format!("{user} is gone"),
        EventBody::Renamed {
            user,
            from,
            role: new_role,
        } => format!("{from} is {user} now, {}", role(*new_role)),
        EventBody::Banned { user, banned } => format!("{user} is {}banned", if *banned { "" } else { "no longer " }),
        EventBody::Room => "room changed".to_owned(),
        EventBody::RoomDeleted => "room deleted".to_owned(),
        EventBody::Edited { seq } => format!("{seq} edited"),
        EventBody::Redacted { seq } => format!("{seq} redacted"),
        EventBody::Reaction {
            seq,
            key,
            user,
            count,
            there,
        } => format!(
            "{user} {} {key} on {seq}, {count} have it",
            if *there { "puts" } else { "takes" }
        ),
        EventBody::Pin { seq, pinned } => format!("{seq} {}", if *pinned { "pinned" } else { "unpinned" }),
    };
    format!("room={} rev={} {body}", event.room, event.rev)
}

pub(crate) fn pinned(pinned: &Pinned) -> String {
    format!("{} by={} at={}", message(&pinned.message), pinned.by, pinned.at_ms)
}

pub(crate) fn reactions(found: &Reactions) -> Vec<String> {
    let shown = |reaction: &Reaction| {
        let mine = if reaction.mine { " mine" } else { "" };
        format!("{} {}{mine}", reaction.key, reaction.count)
    };
    let mut lines: Vec<String> = found.reactions.iter().map(shown).collect();
    lines.extend(list(&found.users, |reactor| {
        format!("{}: {}", reactor.user, reactor.keys.join(" "))
    }));
    lines
}

pub(crate) fn record((position, at_ms, record): &(Position, u64, Record)) -> String {
    let Record {
        by,
        origin,
        deed: action,
        about,
        end,
        times,
    } = record;
    let by = by.as_ref().map(|by| format!("{} id={} {:?}", by.name, by.id, by.role));
    let by = by.unwrap_or_else(|| "nobody".to_owned());
    let mut line = format!(
        "{position} at={at_ms} {} {end:?} by {by} from {:?} {about:?}",
        action.name(),
        origin.to_string()
    );
    optional(&mut line, "times", Some(times).filter(|times| **times != 1));
    line
}

pub(crate) fn policy(policy: &quorate_state_machine::policy::Policy) -> String {
    format!(
        "policy preset={:?} guest_issuers={:?} rev={}",
        policy.preset(),
        policy.guest_issuers,
        policy.rev
    )
}

pub(crate) fn report(it: &Report) -> String {
    let mut line = format!("report {} of {} in {}", it.report, it.seq, it.room);
    write!(line, " by={:?} {:?} at={}", it.by, it.reason, it.at_ms).unwrap();
    optional(&mut line, "dismissed", it.is_dismissed.then_some(true));
    for (name, shown) in [("now", &it.message), ("copy", &it.copy)] {
        optional(&mut line, name, shown.as_ref().map(|it| format!("({})", message(it))));
    }
    if !it.further_texts.is_empty() {
        write!(line, " further={:?}", it.further_texts).unwrap();
    }
    line
}

pub(crate) fn check(check: &Check) -> String {
    let it = &check.settings;
    let mut line = format!("check {} rev={} {}", it.check, check.rev, it.endpoint.url);
    write!(
        line,
        " secret={} timeout={} {:?}",
        it.endpoint.secret[0], it.timeout_ms, it.on_failure
    )
    .unwrap();
    optional(&mut line, "room", it.room.as_ref());
    line
}

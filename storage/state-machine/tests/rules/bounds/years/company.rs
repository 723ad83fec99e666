//! A company that uses all features at a constant rate, through both APIs. Three people and some rooms stay for ever.
//! All others come and go. Every room keeps its messages for a year.

use std::collections::{BTreeSet, VecDeque};

use quorate_state_machine::matrix::EventId;
use quorate_state_machine::{Caller, EntryMeta, GetRoom, GetUser, Revision, Room};

use super::{YEAR_MS, leader};
use crate::no_panic::rng::Random;
use crate::scripts::envelope;
use crate::world::World;

/// The lines of a script have these placeholders, besides those that [`Company::play`] gets:
/// `{seq:ROOM}` is the room's last message, `{event}` the last Matrix event, `{rev}` the last revision, `{backup}`
/// the version of a key backup that was just made, and `{soon}` the time in a second.
const FOUNDING: &str = r#"
    raise-version 7
    matrix-enable x
    OpenRoomsToCalls
    SetLinkPreviews true
    SetMailServer Some smtp.test 25 2 None chat@a.test https://a.test 1000
    keep-sign-in-key 1
    push-keep-key key
    create-user boss password_hash=hash
    update-user boss role=admin
    create-user ada password_hash=hash
    create-user ben password_hash=hash
    create-user bot
    make-bot bot
    @boss matrix-create {"users":{"@boss:x":100}}
    @boss matrix-state 1 m.room.join_rules {"join_rule":"public"}
    @boss matrix-create {"users":{"@boss:x":100}}
    @boss matrix-state 2 m.room.join_rules {"join_rule":"knock"}
    @boss matrix-publish 1
    @boss matrix-alias lobby 1
    @boss create-room hall public members=ada,ben,bot
    @boss create-room team group members=ada,ben
    @boss update-room team slow=1000 hide_history=1
    @boss create-room busy group members=ada
    @boss update-room busy keep=20
    @boss update-room hall keep_ms={year}
    @boss update-room team keep_ms={year}
    @boss update-room matrix:1 keep_ms={year}
    @boss update-room matrix:2 keep_ms={year}
    @ada matrix-member 1 @ada:x join
    @ben matrix-member 1 @ben:x join
    bus-hook all https://a.example
    bus-add-incoming hall builds token=1
    put-check words https://a.example room=team
    SetInvitePolicy true 0 0
    set-policy messages=100000
"#;

const ARRIVAL: &str = r#"
    @boss CreateInviteLink 1 {new}@a.test 0 0 86400000 None
    create-user {new} password_hash=hash display_name=New email={new}@b.test
    MarkImported {new} {new}@b.test
    @boss allow-password {new} {reset}
    @boss open-session {new} {granted}
    link {new} idp {new}
    sign-in {new} {token} device="Matrix PHONE" ttl=31000000000
    @!{token} matrix-upload-keys identity={"user_id":"@{new}:x","device_id":"PHONE"} one_time=k:a,k:b fallback=k:f
    @!{token} matrix-signing-key {"user_id":"@{new}:x","usage":["master"],"keys":{"a":"a"}}
    @ada matrix-sign {id} {"user_id":"@{new}:x","usage":["master"],"keys":{"a":"a"},"signatures":{"@ada:x":{"k":"s"}}}
    @!{token} matrix-new-backup 1
    @!{token} matrix-back-up {backup} session {"k":1}
    @!{token} matrix-pusher {new}
    @!{token} push-register phone url=https://push.test/{new} exclusive=1 at_least_once=1
    @!{token} push-level all
    @!{token} add-passkey laptop {token} codes=1
    @!{token} put-data theme value=1
    @!{token} block bot
    @{new} put-member hall {new}
    @boss invite team {new}
    @{new} put-member team {new}
    @{new} matrix-member 1 @{new}:x join
    @{new} matrix-state 1 m.room.member {"membership":"join","displayname":"Otter"} state_key=@{new}:x
    @{new} matrix-member 2 @{new}:x knock
    @boss matrix-member 2 @{new}:x invite
    @{new} matrix-member 2 @{new}:x join
    @boss put-member matrix:1 {new} role=moderator
    @boss put-member hall {new} role=moderator
    @{new} send team hello
    @{new} OpenNotes
    @{new} update-room direct:{id}:{id} keep_ms={year}
    @{new} send direct:{id}:{id} milk
    @ada direct {new}
    @ada update-room direct:2:{id} keep_ms={year}
    @ada send direct:2:{id} welcome
    @!{token} matrix-upload-keys identity={"user_id":"@{new}:x","device_id":"PHONE","more":1}
    @{new} update-user {new} name={new}x
    @{new}x update-user {new}x name={new}
"#;

/// Half of the people are deleted, and half are erased.
const DEPARTURE: &str = r#"
    @boss ban team {old} until={soon}
    @boss suspend {old} left until={soon}
    @ada delete-room direct:2:{id}
    @boss {removal} {old}
"#;

const WEEK: &str = r#"
    sign-in ada {session} ttl=2000000
    @{a} upload {n} content{n}
    @{a} send hall https://a.example/ files={n} mentions=ada,bot client_id=c{n} key=k{n}
    StoreLinkPreview 3 {seq:hall} https://a.example/ Title None None None
    @{a} edit hall {seq:hall} edited mentions=ben
    @{a} update hall {seq:hall} attributes={"votes":1}
    @{b} react hall {seq:hall} yes
    @{b} report hall {seq:hall} spam
    @boss close-report {rev}
    @boss pin hall {seq:hall}
    @boss unpin hall {seq:hall}
    @bot send hall question
    @{b} send hall reply thread={seq:hall} mentions=ben,bot
    @ada send hall another
    @ben send hall reply thread={seq:hall} mentions=ada
    @ada read-thread hall {root:hall} {seq:hall}
    @{b} send hall mistake
    @{b} redact hall {seq:hall}
    @{b} redact-all hall {b} after={seq:hall}
    @!{b_token} redact hall 0 key=refused{n} refused
    send hall imported sender=ben sent_at=1
    send hall imported sender=ben sent_at=1 thread={seq:hall}
    @bot start hall ""
    @bot finish hall {seq:hall} text=answer
    @ada receipts hall read={seq:hall}
    @bot edit hall {seq:hall} answers mentions=ada
    @ada MarkUnread hall Some {seq:hall}
    @ada MarkUnread hall None
    @ada call hall peer{n}
    @ada PutScheduled later hall Some {soon} text None None None None 0 0
    @ada CancelScheduled later
    @{a} DelayEvent {n} 1000 None 1 org.example.custom None {} None None None None None
    @{a} UpdateDelayed {n} 1
    @ada batch busy hello times=10
    @boss update-room hall title=Week{n}
    @{a} update-user {a} display_name=Name{n}
    @ben update-user ben display_name=Name{n}
    @{a} matrix-send 1 m.room.message {"msgtype":"m.text","body":"hi"} txn=t{n}
    @{b} matrix-receipt 1 {event}
    @{b} matrix-send 1 m.reaction {"m.relates_to":{"rel_type":"m.annotation","event_id":"{event}","key":"a"}}
    @{a} matrix-send 1 org.example.custom {"n":1}
    @{b} matrix-send 1 org.example.custom {"m.relates_to":{"rel_type":"m.reference","event_id":"{event}"}}
    @{b} matrix-redact 1 {event}
    @boss matrix-state 1 m.room.topic {"topic":"week{n}"}
    @boss matrix-state 1 m.call.member state_key=call{n} {"n":1}
    @boss matrix-state 1 m.call.member state_key=call{n} {}
    @boss matrix-state 1 org.matrix.msc3401.call.member state_key=_@boss:x_{n} {"application":"m.call"}
    @boss matrix-state 1 org.example.status state_key=job{n} {"n":1}
    @boss matrix-redact 1 {event}
    @boss ban matrix:2 bot
    @boss unban matrix:2 bot
    @boss ban matrix:2 bot
    @boss unban matrix:2 bot
    @boss matrix-member 2 @bot:x invite
    @boss matrix-member 2 @bot:x leave
    @{a} matrix-data 1 m.tag {"n":{n1}}
    @!{a_token} matrix-to-device t{n} {b_id} PHONE {"n":1}
    @!{b_token} matrix-note-sync {rev}
    @!{a_token} lock lock{n} me
    @!{b_token} lock lock{n} me wait=1000
    @!{a_token} stand election{n} me
    share shared{n} me
    put-record jobs job{n} 1 ttl=1000
    register orders instance{n} h:1
    PutUserGroup design Some 3 ada ben {a}
"#;

/// A project has a native room and a Matrix room, which is upgraded once.
const PROJECT: &str = r#"
    @ada create-room project{n} group members=ben,{a}
    @ada update-room project{n} keep_ms={year}
    @ada upload 1{n} plan{n}
    @ada upload 2{n} draft{n}
    @ada send project{n} hello files=1{n},2{n}
    @ada delete-file 2{n}
    @boss bus-hook hook{n} https://a.example room=project{n}
    bus-pause hook{n} rev={rev}
    bus-group group{n} attempts=1 position=start room=hall
    bus-take group{n} taker=1 max=1
    login idp {a} {login} gives=project{n} login={login}
    @ada EndRoomAccess project{n} 21 0 0
    @ada matrix-create {"users":{"@ada:x":100}}
    @ada matrix-data {room} m.tag {"tags":{}}
    @ada matrix-state {room} m.room.history_visibility {"history_visibility":"joined"}
    @ada matrix-state {room} m.room.power_levels {"users":{"@ada:x":100},"events":{"{long}":1}}
    @ada matrix-state {room} m.room.avatar {"url":"mxc://x/{file}"}
    @ada matrix-member {room} @ben:x ban
    @ada matrix-upgrade {room} 11
"#;
const PROJECT_END: &str = r#"
    bus-take group{n} taker=2 max=1
    bus-delete group{n}
    @ada delete-room project{n}
    @ada delete-room matrix:{first}
    @ada delete-room matrix:{second}
    @ada matrix-forget {first}
"#;

struct Person {
    name: String,
    id: u64,
    token: String,
}

pub(super) struct Company {
    pub(super) world: World,
    pub(super) now_ms: u64,
    /// The kinds of rows that any command has written.
    pub(super) written: BTreeSet<&'static str>,
    /// Those who come and go, and the projects with their first Matrix rooms. The oldest is first.
    people: VecDeque<Person>,
    projects: VecDeque<(u64, u64)>,
    event: String,
    room: u64,
    rev: Revision,
}

fn token(kind: u64, number: u64) -> String {
    format!("{kind:032x}{number:032x}")
}

impl Company {
    pub(super) fn found() -> Self {
        let mut company = Self {
            world: World::default(),
            now_ms: 0,
            written: BTreeSet::new(),
            people: VecDeque::new(),
            projects: VecDeque::new(),
            event: String::new(),
            room: 0,
            rev: Revision(0),
        };
        company.play(FOUNDING, &[]);
        company
    }

    /// Plays one round, in which one person comes and one goes. People and projects stay for `stay` rounds.
    pub(super) fn round(&mut self, number: u64, stay: usize, random: &mut Random) {
        let (name, own) = (format!("p{number:04}"), token(1, number));
        let (before, after) = ARRIVAL.split_at(ARRIVAL.find("link {new}").unwrap());
        self.play(
            before,
            &[
                ("new", name.clone()),
                ("reset", token(4, number)),
                ("granted", token(5, number)),
            ],
        );
        let id = self
            .world
            .query(Caller::Root, GetUser { user: name.clone() })
            .answer
            .unwrap()
            .id
            .0;
        self.play(
            after,
            &[("new", name.clone()), ("token", own.clone()), ("id", id.to_string())],
        );
        self.people.push_back(Person { name, id, token: own });

        if self.people.len() >= 2 {
            let first = random.below(self.people.len());
            let second = (first + 1 + random.below(self.people.len() - 1)) % self.people.len();
            let (a, b) = (&self.people[first], &self.people[second]);
            let names = [
                ("a", a.name.clone()),
                ("b", b.name.clone()),
                ("a_token", a.token.clone()),
                ("b_token", b.token.clone()),
                ("b_id", b.id.to_string()),
                ("n", format!("{number:04}")),
                ("n1", (1000 + number).to_string()),
                ("session", token(2, number)),
                ("login", token(3, number)),
                ("long", "a".repeat(3000)),
                ("file", format!("{:032x}", 10_000 + number)),
            ];
            self.play(WEEK, &names);
            self.play(PROJECT, &names);
            self.projects.push_back((number, self.room - 1));
        }
        if self.people.len() > stay {
            let Person { name, id, .. } = self.people.pop_front().unwrap();
            let removal = ["delete-user", "erase-user"][number as usize % 2].to_owned();
            self.play(
                DEPARTURE,
                &[("old", name), ("id", id.to_string()), ("removal", removal)],
            );
            let (begun, room) = self.projects.pop_front().unwrap();
            let names = [
                ("n", format!("{begun:04}")),
                ("first", room.to_string()),
                ("second", (room + 1).to_string()),
            ];
            self.play(PROJECT_END, &names);
        }
    }

    /// Runs the lines. Each must succeed, unless it ends with the word `refused`.
    fn play(&mut self, script: &str, names: &[(&str, String)]) {
        let mut wrong = Vec::new();
        for line in script.lines().map(str::trim).filter(|line| !line.is_empty()) {
            let mut line = names.iter().fold(line.to_owned(), |line, (name, value)| {
                line.replace(&format!("{{{name}}}"), value)
            });
            if line.contains(":hall}") {
                let seq = self.room_named("hall").last_seq.0;
                line = line
                    .replace("{seq:hall}", &seq.to_string())
                    .replace("{root:hall}", &seq.saturating_sub(1).to_string());
            }
            let line = line
                .replace("{year}", &YEAR_MS.to_string())
                .replace("{soon}", &(self.now_ms + 1000).to_string())
                .replace("{backup}", &(self.rev.0 + 1).to_string())
                .replace("{event}", &self.event)
                .replace("{room}", &self.room.to_string())
                .replace("{rev}", &self.rev.to_string());
            let (line, is_refused) = line
                .strip_suffix(" refused")
                .map_or((&*line, false), |line| (line, true));
            let outcome = leader::apply(self, &envelope(line));
            if outcome.response.is_err() != is_refused {
                wrong.push(format!("{line}: {:?}", outcome.response.as_ref().err()));
            }
            self.rev = outcome.revision;
            if let Ok(Ok(event)) = outcome.response.map(EventId::try_from) {
                (self.event, self.room) = (event.to_string(), event.room.0);
            }
        }
        assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    }

    fn room_named(&self, room: &str) -> Room {
        let room = room.to_owned();
        self.world.query(Caller::Root, GetRoom { room }).answer.unwrap()
    }

    pub(super) fn meta(&self) -> EntryMeta {
        EntryMeta {
            elapsed_ms: self.now_ms,
            wall_ms: self.now_ms,
        }
    }
}

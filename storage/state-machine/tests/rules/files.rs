//! Tests files in quantities that are too large for a script.

use std::ops::Range;

use quorate_state_machine::chat::contents::{self, Content, Digest};
use quorate_state_machine::chat::files::deleted::{self, FreeFileSpace, QUEUED_MS};
use quorate_state_machine::chat::files::{File, LinkKey, UNREFERENCED_TTL_MS};
use quorate_state_machine::chat::messages::scheduled::{Draft, PutScheduled};
use quorate_state_machine::engine::apply::{Response, Swept};
use quorate_state_machine::engine::codec::Since;
use quorate_state_machine::{
    AddFile, Caller, Code, Command, CreateRoom, DeleteRoom, EntryMeta, Envelope, FileId, GetFile, NewEpoch, NewMessage,
    RaiseVersion, Revision, RoomKind, SendMessages, SpaceId, SweepFiles, VERSION_MAX, disk_erasure,
};

use crate::world::{World, create_user, root};

pub(crate) fn id(number: u128) -> FileId {
    FileId(number.to_be_bytes())
}

/// The digest is just the text, padded to 32 bytes.
pub(crate) fn content(text: &str) -> Content {
    Content {
        digest: Digest(format!("{text:32}").into_bytes().try_into().unwrap()),
        bytes: text.len() as u64,
    }
}

/// Returns a command that adds a file.
pub(crate) fn upload(number: u128, text: &str, quota_bytes: u64) -> Command {
    let file = File {
        id: id(number),
        content: content(text),
        media_type: "text/plain".to_owned(),
        name: None,
        pixels: None,
    };
    Command::AddFile(AddFile {
        file,
        link_key: LinkKey([7; 32]),
        quota_bytes,
        is_stored: true,
    })
}

pub(crate) fn get(number: u128) -> GetFile {
    GetFile {
        file: id(number),
        on_behalf_of: None,
    }
}

/// Returns the stored contents. Reads them one at a time, like a node that resumes from a cursor.
pub(crate) fn stored_contents(world: &World) -> Vec<String> {
    let (mut all, mut after) = (Vec::new(), Revision(0));
    while let Some((since, content)) = contents::after(&world.memory, SpaceId::MAIN, after, 1).unwrap().pop() {
        assert!(contents::is_referenced(&world.memory, SpaceId::MAIN, content.digest).unwrap());
        all.push(String::from_utf8_lossy(&content.digest.0).trim().to_owned());
        after = since;
    }
    all
}

fn run(world: &mut World, elapsed_ms: u64, envelope: &Envelope) -> Result<Response, Code> {
    let outcome = world.apply(EntryMeta { elapsed_ms, wall_ms: 0 }, envelope);
    outcome.response.map_err(|rejection| rejection.code)
}

fn send(room: u32, files: Range<u128>) -> Envelope {
    let message = |file| NewMessage {
        files: Since(vec![id(file)]),
        ..NewMessage::default()
    };
    root(Command::SendMessages(SendMessages {
        room: room.to_string(),
        messages: files.map(message).collect(),
        batch: true,
    }))
}

/// Returns a store whose rooms and files are named by number. Every file is attached to a message in room 0.
fn furnished(rooms: u32, files: u128) -> World {
    let room = |room: u32| {
        Command::CreateRoom(CreateRoom {
            room: room.to_string(),
            kind: RoomKind::Public,
            title: None,
            members: Vec::new(),
            attributes: None,
        })
    };
    let mut all = vec![root(RaiseVersion { to: VERSION_MAX }.into()), create_user("ann")];
    all.extend((0..rooms).map(room).map(root));
    all.extend((0..files).map(|file| root(upload(file, &file.to_string(), 0))));
    all.push(send(0, 0..files));
    let mut world = World::default();
    let outcomes = world.entry(EntryMeta::default(), &all);
    assert!(outcomes.iter().all(|outcome| outcome.response.is_ok()));
    world
}

#[test]
fn the_files_of_a_deleted_room_are_swept_in_steps_even_in_a_new_epoch() {
    let mut world = furnished(1, 600);
    run(&mut world, 0, &crate::scripts::envelope("set-undo 0")).unwrap();
    run(&mut world, 0, &root(DeleteRoom { room: "0".to_owned() }.into())).unwrap();
    let free = FreeFileSpace {
        is_disk_low: false,
        backup_age_ms: 0,
    };
    for (at_ms, stored, command) in [
        (0, 600, root(SweepFiles.into())),
        (UNREFERENCED_TTL_MS, 600, root(SweepFiles.into())),
        (UNREFERENCED_TTL_MS + QUEUED_MS, 0, root(free.into())),
    ] {
        let mut new_epoch = NewEpoch::at(1_800_000_000_000_000);
        while let Some(changes) = new_epoch.next(&world.memory).unwrap() {
            world.memory.write(changes);
        }
        assert_eq!(stored_contents(&world).len(), stored);
        for more in [true, true, false] {
            assert_eq!(run(&mut world, at_ms, &command), Ok(Swept { more }.into()));
        }
    }
    let of_files = 0x70..=0x7f;
    assert!(
        !world
            .memory
            .snapshot()
            .iter()
            .any(|(key, _)| of_files.contains(&key[4]))
    );
}

#[test]
fn an_erasure_passes_the_files_that_stay_for_the_backups_in_steps() {
    fn line(world: &mut World, text: &str) -> Response {
        run(world, 0, &crate::scripts::envelope(text)).unwrap()
    }
    let request = |world: &mut World| {
        line(world, "erase-disks");
        let requested = disk_erasure::current(&world.memory, SpaceId::MAIN).unwrap().requested;
        format!("prepare-erasure {requested}")
    };
    let queued = |world: &World| {
        let (mut count, mut next) = (0, Some(Revision(0)));
        while let Some(after) = next {
            let page;
            (page, next) = deleted::contents_after(&world.memory, SpaceId::MAIN, after).unwrap();
            count += page.len();
        }
        count
    };
    let mut world = furnished(1, 1);
    line(&mut world, "schedule-backups /backup");
    let first = request(&mut world);
    for file in 1..=600 {
        line(&mut world, &format!("upload {file} text{file}"));
        line(&mut world, &format!("delete-file {file}"));
    }
    line(&mut world, "delete-file 0");
    let mut overtaken = World::from_memory(world.memory.clone());
    for more in [true, true, false] {
        assert_eq!(line(&mut world, &first), Swept { more }.into());
    }
    assert_eq!(queued(&world), 600, "only the file from before the request goes");

    // A later request covers the files that the first one has passed.
    line(&mut overtaken, &first);
    let second = request(&mut overtaken);
    while line(&mut overtaken, &second) == (Swept { more: true }).into() {}
    assert_eq!(queued(&overtaken), 0);
}

#[test]
fn a_scheduled_message_keeps_a_file_whose_other_message_is_redacted() {
    let mut world = furnished(1, 1);
    let line = crate::scripts::envelope;
    run(&mut world, 0, &line("@ann upload 7 cat")).unwrap();
    let caller = Caller::User("ann".to_owned());
    let by_ann = |envelope| Envelope {
        caller: caller.clone(),
        ..envelope
    };
    run(&mut world, 0, &by_ann(send(0, 7..8))).unwrap();
    let message = NewMessage {
        files: Since(vec![id(7)]),
        ..NewMessage::default()
    };
    let scheduled = PutScheduled {
        name: "later".to_owned(),
        room: "0".to_owned(),
        send_at_ms: Some(3 * UNREFERENCED_TTL_MS),
        draft: Box::new(Draft::of(message)),
    };
    run(&mut world, 0, &by_ann(root(scheduled.into()))).unwrap();
    run(&mut world, 0, &line("@ann redact 0 2")).unwrap();
    let free = FreeFileSpace {
        is_disk_low: true,
        backup_age_ms: 0,
    };
    run(&mut world, 0, &root(free.into())).unwrap();
    run(&mut world, 3 * UNREFERENCED_TTL_MS, &line("sweep-files")).unwrap();
    run(&mut world, 3 * UNREFERENCED_TTL_MS, &by_ann(send(0, 7..8))).unwrap();
}

#[test]
fn rooms_of_a_file_and_forwarded_files_of_a_batch_are_bounded() {
    let mut world = furnished(201, 21);
    let by_ann = |envelope| Envelope {
        caller: Caller::User("ann".to_owned()),
        ..envelope
    };
    assert_eq!(run(&mut world, 0, &by_ann(send(1, 0..21))), Err(Code::Invalid));
    run(&mut world, 0, &by_ann(send(1, 0..20))).unwrap();
    for room in 0..200 {
        run(&mut world, 0, &send(room, 0..1)).unwrap();
    }
    assert_eq!(run(&mut world, 0, &send(200, 0..1)), Err(Code::Invalid));
}

#[test]
fn a_deleted_file_counts_against_the_quota_until_it_leaves_the_bucket() {
    let mut world = World::default();
    for (now_ms, line, is_accepted) in [
        (0, "raise-version 6", true),
        (0, "create-user ada", true),
        (0, "set-location s3://one", true),
        (0, "begin-object cat 1 s3://one", true),
        (0, "wrote-object cat 1 s3://one", true),
        (0, "@ada upload 1 cat", true),
        (0, "@ada upload 2 cat", true),
        (0, "@ada delete-file 1", true),
        (0, "@ada delete-file 2", true),
        (QUEUED_MS, "free-files roomy 0", true),
        // The two files had one object, which counts once.
        (QUEUED_MS, "@ada upload 3 dog quota=6", true),
        (QUEUED_MS, "@ada upload 4 owl quota=6", false),
        // A repeated step frees nothing more.
        (QUEUED_MS, "deleted-object cat 1 s3://one", true),
        (QUEUED_MS, "deleted-object cat 1 s3://one", true),
        (QUEUED_MS, "@ada upload 4 owl quota=6", true),
        (QUEUED_MS, "@ada upload 5 elk quota=6", false),
    ] {
        let response = crate::bus::run(&mut world, now_ms, line).response;
        assert_eq!(response.is_ok(), is_accepted, "{line}: {response:?}");
    }
}

#[test]
fn a_sticker_in_very_many_rooms_opens_only_for_their_members() {
    let mut world = World::default();
    let mut script = "raise-version 6;create-user ada;create-user ben;create-user cyd;matrix-enable x;".to_owned();
    script += "@ada upload 1 cat;@ada matrix-keep 1";
    for room in 1..=205 {
        script += &format!(";@ada create-room r{room} group");
        if room != 202 {
            script += &format!(r#";@ada matrix-send {room} org.example {{"url":"mxc://x/{}"}}"#, id(1));
        }
    }
    script += ";put-member r202 ben;put-member r202 cyd;put-member r204 ben";
    for line in script.split(';') {
        crate::bus::run(&mut world, 0, line).response.expect(line);
    }
    let opens = |user: &str| world.query(Caller::User(user.to_owned()), get(1)).answer.is_ok();
    assert_eq!(["ben", "cyd"].map(opens), [true, false]);
}

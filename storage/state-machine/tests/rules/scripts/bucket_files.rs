//! Script verbs for the place of files and for their objects in a bucket.

use quorate_state_machine::bucket_files::{
    self, Bucket, FinishFileMove, GetFileLocation, Object, ObjectStep, RecordObject, SetFileLocation,
};
use quorate_state_machine::{Caller, Command, Revision, SpaceId};

use super::word;
use crate::line::Part;
use crate::world::World;
use crate::{files, show};

pub(super) fn command(verb: &str, part: &mut Part) -> Option<Command> {
    let step = match verb {
        "set-location" => {
            let mut command = SetFileLocation::default();
            command.bucket = Some(word(part)).filter(|location| location != "nodes").map(bucket);
            return Some(command.into());
        }
        "finish-move" => return Some(FinishFileMove::new(Revision(word(part).parse().unwrap())).into()),
        "begin-object" => ObjectStep::Begin,
        "wrote-object" => ObjectStep::Written,
        "give-up-object" => ObjectStep::GiveUp,
        "deleted-object" => ObjectStep::Deleted,
        _ => return None,
    };
    let (content, id) = (files::content(&word(part)), word(part).parse().unwrap());
    Some(RecordObject::new(Object::new(content, id, bucket(word(part))), step).into())
}

fn bucket(url: String) -> Bucket {
    Bucket::new(url, "cluster".to_owned())
}

pub(super) fn query(world: &World, caller: Caller, verb: &str, part: &mut Part) -> Option<Vec<String>> {
    let (view, space) = (&world.memory, SpaceId::MAIN);
    Some(match verb {
        "file-location" => show::answer(&world.query(caller, GetFileLocation::default()), |found| {
            let location = &found.location;
            let url = location.bucket.as_ref().map_or("nodes", |bucket| &bucket.url);
            vec![format!(
                "{url} moving={} since={}",
                location.is_moving, location.since.0
            )]
        }),
        "object-of" => {
            let digest = files::content(&word(part)).digest;
            let id = |object: Option<Object>| object.map(|object| object.id);
            let used = id(bucket_files::object(view, space, digest).unwrap());
            let readable = id(bucket_files::readable_object(view, space, digest).unwrap());
            vec![format!("used={used:?} readable={readable:?}")]
        }
        "unused-objects" => {
            let unused = bucket_files::unused_after(view, space, None).unwrap().into_iter();
            let lines = unused.map(|it| format!("object {} {:?} due={}", it.object.id, it.state, it.due_ms));
            lines.chain(["end".to_owned()]).collect()
        }
        _ => return None,
    })
}

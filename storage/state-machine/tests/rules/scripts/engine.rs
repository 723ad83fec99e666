//! Script verbs for the cluster version, the clock and the stored keys.

use quorate_state_machine::engine::keys::Key;
use quorate_state_machine::engine::query::progress;
use quorate_state_machine::{Caller, Command, GetPosition, RaiseVersion, SpaceId, Tick};

use super::word;
use crate::line::Part;
use crate::show;
use crate::world::World;

pub(super) fn command(verb: &str, part: &mut Part) -> Option<Command> {
    Some(match verb {
        "raise-version" => Command::RaiseVersion(RaiseVersion {
            to: word(part).parse().unwrap(),
        }),
        "tick" => Command::Tick(Tick),
        _ => return None,
    })
}

pub(super) fn query(world: &World, caller: Caller, verb: &str, _: &mut Part) -> Option<Vec<String>> {
    Some(match verb {
        "position" => {
            let answered = world.query(caller, GetPosition);
            let position = format!("epoch {} revision {}", answered.epoch, answered.revision);
            show::answer(&answered, |()| vec![position])
        }
        "standing" => {
            let current = progress(&world.memory.snapshot(), SpaceId::MAIN).unwrap();
            vec![format!("revision={} version={}", current.revision, current.version)]
        }
        "keys" => {
            let view = world.memory.snapshot();
            view.iter()
                .map(|(key, _)| format!("{:?}", Key::decode(key).unwrap().1))
                .collect()
        }
        _ => return None,
    })
}

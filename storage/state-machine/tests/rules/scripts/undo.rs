//! Script verbs for undoing deletions.

use quorate_state_machine::undo::{ExpireDeletions, ListDeletions, SetUndo};
use quorate_state_machine::{Caller, Command};

use super::{limit, word};
use crate::line::Part;
use crate::show;
use crate::world::World;

pub(super) fn command(verb: &str, part: &mut Part) -> Option<Command> {
    Some(match verb {
        "set-undo" => SetUndo {
            within_ms: word(part).parse().unwrap(),
        }
        .into(),
        "expire-deletions" => ExpireDeletions {
            within_ms_max: part.number("max").unwrap_or(86_400_000),
            is_disk_low: part.take("low").is_some(),
        }
        .into(),
        _ => return None,
    })
}

pub(super) fn query(world: &World, caller: Caller, verb: &str, part: &mut Part) -> Option<Vec<String>> {
    (verb == "deletions").then(|| {
        let asked = ListDeletions {
            after: None,
            limit: limit(part),
        };
        show::answer(&world.query(caller, asked), |list| {
            show::list(list, |it| {
                format!(
                    "{:?} {} {:?} by={:?} until={}",
                    it.subject, it.name, it.title, it.by, it.until_ms
                )
            })
        })
    })
}

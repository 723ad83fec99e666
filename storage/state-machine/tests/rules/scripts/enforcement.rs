//! Script verbs for whether the cluster requires accounts.

use quorate_state_machine::enforcement::{GetEnforcement, NoteAccounts, WaiveAccounts};
use quorate_state_machine::{Caller, Command};

use super::word;
use crate::line::Part;
use crate::show;
use crate::world::World;

pub(super) fn command(verb: &str, part: &mut Part) -> Option<Command> {
    Some(match verb {
        "note-accounts" => NoteAccounts {
            are_all_on: word(part) == "all",
        }
        .into(),
        "auth" => WaiveAccounts {
            is_waived: word(part) == "off",
        }
        .into(),
        _ => return None,
    })
}

pub(super) fn query(world: &World, caller: Caller, verb: &str, _: &mut Part) -> Option<Vec<String>> {
    (verb == "enforcement").then(|| show::answer(&world.query(caller, GetEnforcement), |row| vec![format!("{row:?}")]))
}

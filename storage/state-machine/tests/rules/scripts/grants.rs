//! Script verbs that show what is done for a user who makes no request.

use quorate_state_machine::chat::messages::scheduled::ListScheduled;
use quorate_state_machine::chat::push::content::Text;
use quorate_state_machine::chat::push::missed::GetMissed;
use quorate_state_machine::{Caller, UserId};

use super::word;
use crate::line::Part;
use crate::show;
use crate::world::World;

pub(super) fn query(world: &World, caller: Caller, verb: &str, part: &mut Part) -> Option<Vec<String>> {
    Some(match verb {
        "digest-texts" => {
            let user = UserId(word(part).parse().unwrap());
            let answered = world.query(caller, GetMissed { user, wall_ms: 0 });
            show::answer(&answered, |(missed, _)| {
                let messages = missed.entries.iter().filter(|it| it.seq.0 > 0);
                let texts = messages.map(|it| match &it.content.body.text {
                    Text::Plain(text) => text.as_str(),
                    _ => "",
                });
                vec![format!("{:?}", Vec::from_iter(texts))]
            })
        }
        "unsent-messages" => show::answer(&world.query(caller, ListScheduled), |all| {
            let all = all.iter().map(|it| (&it.name, it.failure));
            vec![format!("{:?}", Vec::from_iter(all))]
        }),
        _ => return None,
    })
}

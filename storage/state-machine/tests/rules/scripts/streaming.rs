//! Script verbs for streaming messages, for edits of attributes and files, and for signals.

use quorate_state_machine::chat::edits::UpdateMessage;
use quorate_state_machine::chat::signals::RouteSignal;
use quorate_state_machine::chat::streaming::{Checkpoint, Chunk, GetProgress, RequestStop, StartStreaming};
use quorate_state_machine::{Caller, Command, SendMessages, Seq};

use super::{chat, patch, word};
use crate::line::Part;
use crate::world::World;
use crate::{files, show};

fn seq(part: &mut Part) -> Seq {
    Seq(word(part).parse().unwrap())
}

pub(super) fn command(verb: &str, part: &mut Part) -> Option<Command> {
    Some(match verb {
        "start" => StartStreaming::new(SendMessages {
            room: word(part),
            messages: vec![chat::message(part)],
            batch: false,
        })
        .into(),
        "checkpoint" => {
            let (room, seq) = (word(part), seq(part));
            Checkpoint::new(room, seq, Chunk::new(word(part).parse().unwrap(), word(part))).into()
        }
        "stop" => RequestStop::new(word(part), seq(part)).into(),
        "update" | "finish" => {
            let mut update = UpdateMessage::new(word(part), seq(part));
            (update.text, update.finishes) = (part.take("text"), verb == "finish");
            (update.mentions, update.attributes) = (chat::mentions(part), patch(part, "attributes"));
            let ids = |ids: String| ids.split(',').flat_map(str::parse).map(files::id).collect();
            update.files = part.take("files").map(ids);
            update.into()
        }
        _ => return None,
    })
}

pub(super) fn query(world: &World, caller: Caller, verb: &str, part: &mut Part) -> Option<Vec<String>> {
    Some(match verb {
        "progress" => {
            let (length, now_ms) = (part.number("length").unwrap_or(0), part.number("now").unwrap_or(0));
            let question = GetProgress::new(word(part), seq(part), length, now_ms);
            show::answer(&world.query(caller, question), |it| {
                let (committed, due, stop, checked) = (it.committed, it.due_in_ms, it.is_stop_requested, it.is_checked);
                vec![format!(
                    "committed={committed} due_in={due} stop={stop} checked={checked}"
                )]
            })
        }
        "signal" => {
            let question = RouteSignal::new(word(part), part.take("to"));
            show::answer(&world.query(caller, question), |it| {
                vec![format!("to={:?} except={:?}", it.to, it.blockers)]
            })
        }
        _ => return None,
    })
}

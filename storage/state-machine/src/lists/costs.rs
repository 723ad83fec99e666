//! What each command costs to apply, in rows.

use crate::lists::commands::Command;

/// A command that changes one thing, with its caller, its idempotency key, the journal and the audit.
const PLAIN: usize = 50;
/// A command that may do a step of larger work.
const STEP: usize = 1000;

impl Command {
    /// Estimates how many rows the command reads and writes, without looking at the state. A row takes about 2 µs.
    /// No rule depends on the estimate, so it may change in any release.
    #[doc(hidden)]
    pub fn cost(&self) -> u32 {
        u32::try_from(self.rows()).unwrap_or(u32::MAX)
    }

    fn rows(&self) -> usize {
        match self {
            Command::Transact(it) => {
                let sum = |branch: &[Command]| branch.iter().map(Command::rows).sum::<usize>();
                PLAIN + 5 * it.conditions.len() + sum(&it.then).max(sum(&it.otherwise))
            }
            Command::SendMessages(it) => 25 + 5 * it.messages.len(),
            Command::CreateRoom(it) => PLAIN + 30 * it.members.len(),
            Command::PutReceipts(it) => 20 + 15 * it.rooms.len(),
            _ if self.traits().long => STEP,
            _ => PLAIN,
        }
    }
}

//! Sends signals to the command's process group, and checks whether any of its processes remain.

use nix::errno::Errno;
use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;

/// Sends `signal` to the whole group, followed by SIGCONT so that stopped processes handle it too. The group's id
/// cannot be reused until its first process has been reaped.
pub(super) fn signal(group: Pid, signal: Signal) {
    if killpg(group, signal) == Err(Errno::EPERM) {
        eprintln!("quorate: not permitted to send {signal} to the command: it runs as another user");
    }
    let _ = killpg(group, Signal::SIGCONT);
}

/// The processes that remain in a group after SIGKILL.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Left {
    Nobody,
    /// Only processes of other users, which this process may not signal.
    Others,
    /// Processes that have not exited yet.
    Dying,
}

impl Left {
    pub(super) fn of(group: Pid) -> Self {
        Self::by(killpg(group, None))
    }

    /// Interprets the result of sending the null signal. EPERM means that all remaining processes belong to other
    /// users.
    fn by(asked: nix::Result<()>) -> Self {
        match asked {
            Err(Errno::ESRCH) => Left::Nobody,
            Err(Errno::EPERM) => Left::Others,
            Ok(()) | Err(_) => Left::Dying,
        }
    }

    pub(super) fn in_words(self) -> Option<&'static str> {
        match self {
            Left::Nobody => None,
            Left::Others => Some("the command left processes of another user, which cannot be killed"),
            Left::Dying => Some("some of the command's processes were killed but have not exited"),
        }
    }
}

/// Returns whether only zombies remain in the group. In a container, there may be no process that reaps them. Returns
/// false if `/proc` cannot be read.
pub(super) fn is_dead(group: Pid) -> bool {
    let Ok(processes) = std::fs::read_dir("/proc") else {
        return false;
    };
    let mut dead = 0;
    for process in processes.flatten() {
        let stat = std::fs::read(process.path().join("stat")).unwrap_or_default();
        match state_and_group(&String::from_utf8_lossy(&stat)) {
            Some((state, of)) if of == group.as_raw() => match state {
                'Z' | 'X' => dead += 1,
                _ => return false,
            },
            _ => {}
        }
    }
    dead > 0
}

/// Parses a `stat` line, `pid (name) state parent group …` (see proc(5)). The name may contain any character.
fn state_and_group(stat: &str) -> Option<(char, i32)> {
    let (_, rest) = stat.rsplit_once(") ")?;
    let mut fields = rest.split(' ');
    let state = fields.next()?.chars().next()?;
    Some((state, fields.nth(1)?.parse().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_group_that_is_not_there_is_gone() {
        assert_eq!(Left::by(Err(Errno::ESRCH)), Left::Nobody);
        assert_eq!(Left::by(Err(Errno::EPERM)), Left::Others);
        assert_eq!(Left::by(Ok(())), Left::Dying);
        assert_eq!(Left::by(Err(Errno::EINVAL)), Left::Dying);
        assert_eq!(Left::of(nix::unistd::getpgrp()), Left::Dying);
        assert!(Left::Nobody.in_words().is_none() && Left::Others.in_words().is_some());
    }

    #[test]
    fn the_living_are_told_from_the_dead() {
        assert_eq!(state_and_group("7 (a) Z (b) S 1 42 42 0 -1"), Some(('S', 42)));
        assert_eq!(state_and_group("7 (sh) Z 1 -1 42"), Some(('Z', -1)));
        for line in ["", "7 (sh", "7 (sh) Z", "7 (sh) Z 1", "7 (sh) Z 1 x"] {
            assert_eq!(state_and_group(line), None, "{line}");
        }
        assert!(!is_dead(nix::unistd::getpgrp()));
    }
}

//! Simulates an external resource that is guarded by fencing tokens. It keeps the greatest token seen for each lock,
//! and refuses smaller ones.

use std::collections::BTreeMap;
use std::sync::Mutex;

#[derive(Debug, Default)]
pub(super) struct Fence {
    /// For each lock, the greatest token seen and the number of accepted writes. Locked for one comparison.
    seen: Mutex<BTreeMap<String, (u64, u64)>>,
}

impl Fence {
    /// Accepts a write and returns its number, counted from 1. Returns `None` if a greater token has been seen.
    pub(super) fn write(&self, lock: &str, token: u64) -> Option<u64> {
        let mut seen = self.seen.lock().expect("no holder of this lock panics");
        let (greatest, accepted) = seen.entry(lock.to_owned()).or_default();
        if token < *greatest {
            return None;
        }
        *greatest = token;
        *accepted += 1;
        Some(*accepted)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_smaller_token_is_refused() {
        let fence = Fence::default();
        let written: Vec<Option<u64>> = [3, 3, 7, 5, 7].map(|token| fence.write("l", token)).into();
        assert_eq!(written, [Some(1), Some(2), Some(3), None, Some(4)]);
        assert_eq!(fence.write("other", 1), Some(1));
    }
}

//! The caller's delayed events. Those whose grant has ended are left out.

use super::Snapshot;
use crate::engine::prelude::*;
use crate::matrix::send::delayed::{self, Delayed};

impl Snapshot<'_> {
    #[doc(hidden)]
    pub fn delayed_event(&self, id: u64) -> Result<Delayed, Stop> {
        let key = at::Delayed { user: self.who.id, id };
        Ok(delayed::find(&self.read, key)?.view(key))
    }

    #[doc(hidden)]
    pub fn delayed_events(&self) -> Result<Vec<Delayed>, Fatal> {
        let mut all = Vec::new();
        for (key, row) in delayed::of_user(&self.read, self.who.id)? {
            if row.stands(&self.read, key.user)? {
                all.push(row.view(key));
            }
        }
        Ok(all)
    }
}

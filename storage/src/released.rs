//! The names of release c424683, so that programs written against it still compile. New code does not use them.

pub use crate::{block_in_place as aside, block_in_place_if as aside_if, check_consistency as check_agreement};

pub(crate) mod log_names {
    pub use crate::log::{OfflineLog as LogAtRest, inspect_log as look_at_log};
}

pub(crate) mod node_dir_names {
    pub use crate::node_dir::OfflineDir as DirAtRest;
}

pub(crate) mod state_names {
    pub use crate::state::{
        DeferredHash as HashLater, create_from_checkpoint as begin_state, inspect_checkpoint as look_at_copy,
        inspect_state as look_at_state,
    };
}

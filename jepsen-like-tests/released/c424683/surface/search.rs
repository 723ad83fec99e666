//! The public names of `quorate_search`.

use quorate_search::{Options, Order, Part, Rank, Request, Running, Search, Status, Suggested, Wanted};

paths! {
    quorate_search { Busy, Options, Order, Part, Rank, Request, Running, Search, Source, Status, Suggested, Wanted }
}

filled! {
    Options { dir, owner, space, behind_max, behind_changes_max, step_messages, scrub_every }
    Request { wanted, scope, sent_at_ms, order, below, limit }
    Rank { score, sent_at_ms, id }
}

read! {
    Status { is_built, messages, disk_bytes, behind_changes, failures }
    Suggested { ranks, complete }
    Part { text, is_match }
}

matched! {
    Order { Best, Newest }
}

methods! {
    Options { new }
    Running { search }
    Search { status, suggest }
    Wanted { parse, excerpt }
}

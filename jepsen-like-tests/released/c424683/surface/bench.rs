//! The public names of `quorate_bench`.

use quorate_bench::{Percentiles, ReadBack, Times, live, plan, quorate, report, target};

paths! {
    quorate_bench { Call, Done, Fault, Live, Load, Percentiles, Plan, ReadBack, Report, Target, Times, Unheld, run }
    quorate_bench::live { Live }
    quorate_bench::plan { CLIENTS_MAX, DURATION_MAX, Load, Plan, RATE_MAX, SAMPLE_MAX }
    quorate_bench::quorate {
        Batches, Deliveries, Disturber, Door, Failover, FailoverReport, Http, Locks, MEMBERS_MAX, Mixed, OWNERS_MAX,
        PagePlace, Pages, Protocol, ROOMS_MAX, ROUNDS_MAX, Reads, Round, Sends, Sockets, Stage, StreamReport, Streams,
        Texts, Wanted, Wiring, scatter,
    }
    quorate_bench::report { HEADER, KindTimes, OpenLoop, Report, describe }
    quorate_bench::target { Call, Done, Fault, Target, Unheld }
}

filled! {
    plan::Plan { load, warm_up, duration, answer_within, sample }
    target::Call { client, number }
}

read! {
    quorate::Failover { http, stage, rounds, per_second, calm, recover_within, answer_within }
    quorate::Round { leader_before, leader_after, gap_ms, mend_gap_ms, terms }
    quorate::FailoverReport {
        rounds, median_gap_ms, max_gap_ms, calm_gap_ms, acknowledged, errors, not_started, lost, unacknowledged, told,
    }
    quorate::Wiring { nodes, token, user, protocol, connections }
    quorate::Mixed { http, stage, subscribers, level }
    quorate::Wanted { prefix, rooms, members, messages, text_bytes }
    quorate::StreamReport { sends, deliveries }
    quorate::Streams { http, stage, subscribers }
    quorate::Deliveries { subscribers, delivered, delivered_per_second, times, interruptions, missing }
    ReadBack { asked, held, lies, unread, told }
    report::Report {
        clients, seconds, operations, operations_per_second, units, units_per_second, times, errors, open_loop,
        read_back,
    }
    report::KindTimes { kind, percentiles }
    report::OpenLoop { per_second_due, late_starts, not_started }
    Percentiles { count, mean_ms, p50_ms, p90_ms, p99_ms, p99_9_ms, max_ms }
}

matched! {
    plan::Load { Closed, Open }
    quorate::Protocol { Http1, Http2 }
    quorate::PagePlace { Newest, Any }
    quorate::Door { Http, Sockets }
    target::Fault { Code, Wrong }
    target::Unheld { Lie, Unread }
}

methods! {
    live::Live { units, errors }
    plan::Load { clients }
    plan::Plan { check }
    quorate::Http { new, trusting }
    quorate::Locks { new }
    quorate::Mixed { run }
    quorate::Reads { new }
    quorate::Pages { new }
    quorate::Sends { new }
    quorate::Batches { new }
    quorate::Sockets { new }
    quorate::Stage { made_before, empty, tag, rooms, messages, client, room, name, left, clean_up }
    quorate::Streams { run }
    quorate::Texts { new, text, is }
    ReadBack { is_good, add, add_lies }
    report::Report { errors_count, rows, remarks }
    Times { record, count, percentiles }
}

//! The public names of `raft_node`.

use raft_node::{
    audit, clock, compaction, config, disk, failover, gathering, leadership, metrics, newest_backups, peers, proposer,
    read_index, recovery, round_trips, state_hashes, supervisor, versions, watchers, whispers,
};

paths! {
    raft_node::audit { Audit, Output, Stalled, Target }
    raft_node::backups { Backups, give_up_backups }
    raft_node::bootstrap { bootstrap, wiped_message }
    raft_node::changes { Changes, keep_membership }
    raft_node::clock { Clock, Wall, wall_ms }
    raft_node::compaction { Compaction, LogBounds, keep_log_bounded }
    raft_node::config {
        Config, DISK_FREE_MIN, ELECTION_TIMEOUT_MAX_MS, ELECTION_TIMEOUT_MIN_MS, HEARTBEAT_INTERVAL_MS, InitialMember,
        InvalidConfig, JOURNAL_AGE_MAX_S, JOURNAL_CHANGES_MAX, LOG_AGE_MAX_S, LOG_BYTES_MAX, PeerFiles,
        ROUND_TRIP_MS_MAX, Timers, Tls, VERIFY_INTERVAL_S, parse_initial_cluster,
    }
    raft_node::descriptors { make_room, raise }
    raft_node::disk { DiskGuard, FreeBytes, OldestUnsynced, watch_hangs, watch_space }
    raft_node::expiry { sweep_expired }
    raft_node::failover { Cause, Failover, Inbound, Linked, keep_ready, watch_leader }
    raft_node::files::archive { HEAD_BYTES, NAME, parse_head }
    raft_node::founding { Founder, begin_new_life, found }
    raft_node::gathering { Gathering }
    raft_node::join { join }
    raft_node::journal { JournalBounds, keep_journal_bounded }
    raft_node::leadership { LeaderContact }
    raft_node::metrics {
        ApplyMetrics, ElectionMetrics, FsyncMetrics, InFlight, Metrics, PeerMetrics, ProposalMetrics, Renamed,
        VerifyMetrics,
    }
    raft_node::moves { say_who_is_missing }
    raft_node::newest_backups { Newest, Shown, key_of, newest_backups }
    raft_node::node { NodeCore }
    raft_node::peers { PeerBook, Pool, Purpose }
    raft_node::peers::admin {
        AdminRefusal, AdminReply, AdminRequest, Change, ChangeKind, ChangeStep, NodeHash, Verification,
    }
    raft_node::peers::append_stream { APPEND_STALL, AppendLink, Broken, Exchange, IN_FLIGHT_APPENDS_MAX }
    raft_node::peers::book { PeerBook, Stranger }
    raft_node::peers::connection { CallError, Connection, DialError }
    raft_node::peers::files { FileReply, FileRequest }
    raft_node::peers::followed { Followed, Sent }
    raft_node::peers::frame {
        Append, AppendOutcome, Blob, ForwardError, Frame, LostAnswer, NodeState, PROTOCOL_FAILOVER, PROTOCOL_MAX,
        PROTOCOL_MIN, Purpose, Reply, Request, StatusAnswer, StreamOutcome, VoteAnswer, VoteAsk, decode, decode_frame,
        encode, encode_frame,
    }
    raft_node::peers::framing { Framing }
    raft_node::peers::handshake {
        Greeted, HANDSHAKE_TIMEOUT, HandshakeError, Hello, Welcome, Wiped, Wire, greet, welcome,
    }
    raft_node::peers::network { Network, PeerClient }
    raft_node::peers::pool { DIAL_TIMEOUT, Hooks, Pool, Probe }
    raft_node::peers::refusals { Refusals }
    raft_node::peers::server { serve }
    raft_node::peers::snapshot { Receiver, SendError, Transfers }
    raft_node::peers::tls { Tls, check_node, host_of }
    raft_node::peers::transport {
        BoxLink, BoxListener, Link, Listener, Opened, Proof, SharedTransport, Tcp, Transport, USER_TIMEOUT,
    }
    raft_node::proposer { ProposeError, Proposer }
    raft_node::quorum { each_has_quorum, has_quorum }
    raft_node::read_index { ROUND_ROUND_TRIPS, ROUND_TIMEOUT, ReadIndex, ReadIndexError }
    raft_node::recovery { Recovered, Survivor, recover }
    raft_node::round_trips { RoundTrips }
    raft_node::serve { run }
    raft_node::snapshots { Snapshots }
    raft_node::start { OnClusterId, Parts, start }
    raft_node::state_hashes { HashResult, StateHash, StateHashes }
    raft_node::supervisor { Supervisor }
    raft_node::survey { survey_members }
    raft_node::tasks { run_blocking, spawn_vital, start_blocking, tell_last, wait_at_most }
    raft_node::trust { trust }
    raft_node::verify { verify_now_and_then }
    raft_node::versions { Supported, Unsupported }
    raft_node::waits { give_up_earlier_runs }
    raft_node::watchers { Watchers }
    raft_node::whispers { Whispers }
}

filled! {
    config::Config {
        id, data_dir, client_addr, peer_addr, advertise_client_url, advertise_peer_addr, initial_cluster, join,
        log_bytes_max, log_age_max_s, journal_age_max_s, journal_changes_max, disk_free_min, block_cache_bytes,
        verify_interval_s, user_rate_limit, user_rate_burst, file_bytes_max, file_quota, search, cluster_version_max,
        heartbeat_interval_ms, election_timeout_min_ms, election_timeout_max_ms, insecure_listen, accounts, tls, audit,
    }
    config::Tls { client, peer, optional, ca_file }
    config::PeerFiles { own, ca }
    config::Timers { heartbeat_interval_ms, election_timeout_min_ms, election_timeout_max_ms }
    config::InitialMember { id, peer_addr, client_url }
}

matched! {
    audit::Target { StandardOutput, File }
}

methods! {
    audit::Audit { finish }
    audit::Stalled { seconds }
    audit::Output { open, stalled }
    clock::Clock { new, elapsed_ms, stamp }
    compaction::Compaction { ask, make_room }
    config::Timers { of_round_trip }
    config::Config { check, advice }
    disk::DiskGuard { is_low, has_room_for, refuses }
    failover::Failover { new, misses_leader, begin, is_failover }
    failover::Inbound { enter }
    gathering::Gathering { goes_on }
    leadership::LeaderContact { new, lease }
    metrics::Renamed { set }
    metrics::Metrics { new }
    metrics::ApplyMetrics { observe }
    metrics::PeerMetrics { round_trip, in_flight_to }
    metrics::InFlight { new, set }
    metrics::VerifyMetrics { forget }
    metrics::ElectionMetrics { won, lost }
    metrics::FsyncMetrics { observe }
    newest_backups::Shown { new, set }
    peers::admin::AdminRefusal { into_api }
    peers::admin::Change { into_api }
    peers::admin::Verification { into_api }
    peers::append_stream::AppendLink { new, is_open }
    peers::book::PeerBook {
        new, cluster_id, set_cluster_id, adopt_cluster_id, set_hints, set_removed, set_candidate, news, members,
        has_members, was_removed, peer_addrs, client_url, known_store, may_be_peer, check,
    }
    peers::connection::Connection { dial, silent_for, hang_up, is_closed, closed, call }
    peers::followed::Followed { answered }
    peers::network::Network { new }
    peers::pool::Pool {
        new, set_hooks, leads_with_majority, is_failover, probe, unreached, is_connected, prepare, connection,
        dial_for_appends, call,
    }
    peers::refusals::Refusals { say }
    peers::snapshot::Transfers { sending }
    peers::snapshot::Receiver { new, chunk }
    peers::tls::Tls { open }
    proposer::Proposer { propose }
    read_index::ReadIndex { start, get }
    recovery::Survivor { hold, led, quorum }
    round_trips::RoundTrips { new, expected, measured, advice }
    state_hashes::StateHashes { open, get }
    supervisor::Supervisor { from_environment, say_stopping, keep_waiting }
    versions::Supported { up_to, check }
    versions::Unsupported { of_node }
    watchers::Watchers { watch, notify_all }
    whispers::Whispers { tell, hear, subscribe }
}

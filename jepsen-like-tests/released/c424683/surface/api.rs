//! The public names of `quorate_api`.

use quorate_api::{Accounts, Issuer, KeySource, RootToken, config, file_store, replica, tls};

paths! {
    quorate_api {
        Accounts, ApiConfig, Issuer, JwtAlgorithm, KeySource, Limits, ROOT_TOKEN_CHARS_MIN, Replica, RootToken,
        SESSION_TTL_MS, SharedReplica, check_keys_url, code_name, origin_of, router, serve, serve_tls,
    }
    quorate_api::address { NODE_ID_MAX, authority, check_client_url, check_peer_addr, is_encrypted }
    quorate_api::config {
        ApiConfig, FILE_BYTES_MAX, FILE_QUOTA_BYTES, Limits, REQUEST_TIMEOUT_MAX_MS, WRITTEN_BYTES_MIN,
    }
    quorate_api::file_store { FileStore, Pieces, PutError, SharedFileStore }
    quorate_api::new_name { refusal }
    quorate_api::replica {
        AdminError, Backup, BackupFile, Change, ChangeKind, ChangeStep, ClusterNode, ClusterStatus, Level, NewNode,
        NodeHash, NodeStatus, RaftState, ReadOptions, Replica, ReplicaError, SharedReplica, Verification, WriteOptions,
        Written,
    }
    quorate_api::server { serve, serve_tls }
    quorate_api::tls {
        FIRST_BYTE, Facts, KeyFiles, Live, Made, ServerTls, TlsMetrics, certified, facts, facts_of_chain, part,
    }
    quorate_api::unseen { characters }
}

filled! {
    Accounts {
        enforced, root_token, sign_up_open, session_ttl_ms, issuers, cors_origins, trusted_proxies, outgoing_allowed,
        push_contact,
    }
    config::ApiConfig { limits, accounts, registry }
    config::Limits {
        connections_max, reads_max, writes_max, admin_max, waits_max, streams_max, sockets_max, socket_in_flight_max,
        bodies_max, bodies_bytes_max, answers_bytes_max, uploads_max, downloads_max, file_bytes_max, file_quota_bytes,
        user_requests_per_s, user_requests_burst, header_bytes_max, header_count_max, body_bytes_max,
        header_read_timeout, keep_alive_timeout, body_read_timeout, body_window, body_window_bytes_min,
        write_stall_timeout, slow_consumer_after, socket_ping_interval, bookmark_interval, shutdown_grace,
        request_timeout,
    }
    Issuer {
        issuer, audience, keys, algorithms, user_claim, display_name_claim, picture_claim, create_users, session_ttl_ms,
    }
    replica::NewNode { id, client_url, peer_addr, replaces }
    replica::Change { kind, node, replaces, step, detail }
    replica::Verification { index, revision, nodes }
    replica::NodeHash { id, hash, differs }
    replica::Backup { id, node, taken_at_ms, cluster_id, version, position, piece_bytes, pieces, files }
    replica::BackupFile { name, bytes }
    replica::WriteOptions { deadline, redirect }
    replica::Written { outcome, position }
    replica::ReadOptions { deadline, level, min_position }
    replica::NodeStatus { node, leader, term, state, position, elapsed_ms, home }
    replica::ClusterStatus { cluster_id, version, nodes, leader, term, failures_tolerated, changes }
    replica::ClusterNode { id, client_url, peer_addr, voter, state, last_log, applied, lag }
    tls::KeyFiles { cert, key }
}

read! {
    tls::Facts { begins_s, expires_s, hosts }
}

matched! {
    file_store::PutError { Source, Replica }
    KeySource { Url, File, Secret }
    replica::ChangeKind { Add, Replace, Remove }
    replica::ChangeStep { Contacting, CatchingUp, Promoting, Done, Failed }
    replica::AdminError { NotFound, AlreadyExists, Conflict, Invalid, Replica }
    replica::Level { Linearizable, Local, Present }
    replica::ReplicaError {
        Redirect, NoLeader, NotReady, ShuttingDown, Overloaded, DiskFull, PositionExpired, CommitUnknown,
    }
    replica::RaftState { Leader, Follower, Candidate, Learner, Unreachable }
}

methods! {
    tls::TlsMetrics { new, count_plain }
    tls::ServerTls { open }
    RootToken { new, text }
}

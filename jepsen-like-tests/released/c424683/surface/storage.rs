//! The public names of `quorate_storage`.

use quorate_storage::{OpenError, files, log, node_dir, state, transfer};

paths! {
    quorate_storage { FatalHook, OpenError, aside, aside_if, check_agreement }
    quorate_storage::files { BLOCK_BYTES, ContentWriter, FileDir, blocks }
    quorate_storage::log {
        DiskLog, Done, LogAtRest, LogId, LogOptions, LogState, LogStats, LogStore, MemoryLog, OnSync, Record, RocksLog,
        Vote, look_at_log,
    }
    quorate_storage::node_dir { DirAtRest, Identity, NodeDir, SeedDir }
    quorate_storage::state {
        Applied, BLOCK_CACHE_BYTES, HashLater, MemoryState, RocksState, StateOptions, StateStats, StateStore,
        begin_state, copy_state, look_at_copy, look_at_state,
    }
    quorate_storage::transfer {
        CHUNK_BYTES, Chunk, FileEntry, Manifest, PieceReader, PieceWriter, Pieces, SnapshotDir, SnapshotReader,
        SnapshotWriter,
    }
}

filled! {
    log::LogId { term, leader, index }
    log::Vote { term, leader, committed }
    log::Record { id, payload }
    log::LogState { purged, last, committed, vote }
    log::LogOptions {
        group, cache_bytes_max, queue_bytes_max, batch_bytes_max, segment_bytes, format_1, write_buffer_bytes, on_sync,
    }
    state::Applied { last, membership }
    state::StateOptions { block_cache_bytes, write_buffer_bytes, background_jobs }
    transfer::Chunk { file, offset, bytes, crc32 }
    transfer::Manifest { files }
    transfer::FileEntry { name, bytes }
}

read! {
    log::LogAtRest { state, last, lost, entries }
    log::LogStats {
        syncs, sync_nanos, changes, entries, queued_bytes, cache_bytes, oldest_unsynced, queue_full, first_index,
        retained_entries, retained_bytes, disk_bytes,
    }
    node_dir::Identity { node_id, store_id, cluster_id }
    node_dir::DirAtRest { identity }
    state::StateStats { disk_bytes, keys, memtable_bytes, block_cache_bytes, writes }
}

matched! {
    OpenError {
        Locked, OtherNode, OtherCluster, Occupied, Unfinished, TooNew, LostAcknowledgedData, StateBehindLog, Corrupt,
        Io,
    }
}

methods! {
    files::FileDir { open, at_rest, begin, has, hold, read, adopt, list, spare }
    files::ContentWriter { write, content, finish }
    log::Record { cost_bytes }
    log::LogAtRest { read }
    log::DiskLog { open, close, oldest_unsynced, stats }
    log::MemoryLog { new, new_manual, flush, crash, crash_keeping, waiting, durable_state, durable_id, id }
    node_dir::NodeDir {
        open, identity, set_cluster_id, is_format_1, leave_format_1, path, log_dir, search_dir, state_dir, files_dir,
        tmp_dir, free_bytes, unshared_tmp_bytes, seed, clear_log_of_seed, leave_seed,
    }
    node_dir::SeedDir { begin, is_resumed, state_dir, files_dir, incoming_dir, finish }
    node_dir::DirAtRest { hold, files_dir, log_dir, state_dir }
    state::MemoryState { new, crash, unsynced, crash_keeping }
    state::RocksState { open, stats }
    transfer::SnapshotDir { path }
    transfer::Manifest { of, total_bytes }
    transfer::Pieces { new, files, total_bytes, piece_bytes, count, bytes_of }
    transfer::PieceReader { open, pieces, read }
    transfer::PieceWriter { begin, stored, write, finish }
    transfer::SnapshotReader { open, manifest, next_chunk }
    transfer::SnapshotWriter { begin, write, received_bytes, finish }
}

//! Makes jemalloc the global allocator. Requests allocate and free on all threads. With the C library's allocator that
//! takes about 15 % of a node's time, and memory from a peak of clients is kept until it is trimmed explicitly.
//!
//! jemalloc's background threads return freed pages within 10 s. Allocations of 1 MiB or more are returned immediately
//! (`.cargo/config.toml`). Otherwise a flood of large bodies would leave about 150 MiB of freed pages in the process.
//!
//! RocksDB's C++ code still uses the C library's allocator. A process-wide `malloc` replacement would be called before
//! `main` by preloaded libraries (libfaketime hangs there), and RocksDB allocates in large pieces anyway.

use tikv_jemallocator::Jemalloc;

#[global_allocator]
static ALLOCATOR: Jemalloc = Jemalloc;

/// Makes glibc return RocksDB's large allocations to the system as soon as they are freed.
///
/// By default glibc raises both thresholds to the largest block that was freed. After a few large write batches, each of
/// its arenas then keeps tens of MiB. A memtable's blocks of 1 MiB stay below the fixed threshold and are reused.
pub(crate) fn limit_glibc_retention() {
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    #[expect(unsafe_code, reason = "glibc's allocator has no safe interface")]
    // SAFETY: `mallopt` takes two integers, and changes the allocator's settings under the allocator's own lock.
    unsafe {
        use nix::libc::{M_MMAP_THRESHOLD, M_TRIM_THRESHOLD, mallopt};
        mallopt(M_MMAP_THRESHOLD, 2 << 20);
        mallopt(M_TRIM_THRESHOLD, 4 << 20);
    }
}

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

//! The cluster backs itself up, by the schedule in its state (docs/adr/0036-scheduled-backups.md).
//!
//! One voter is the *worker*. It copies the log into a [repository](super::repository) every few seconds, and a base
//! from time to time. The other voters watch it.
//!
//! | file | purpose |
//! |---|---|
//! | `duty` | which node works, and when another takes over |
//! | `checks` | checks that the nodes share the place and the key |
//! | `succession` | when a restored cluster may write to the place |
//! | `idle`, `retries` | when fewer requests go to a bucket |
//! | `progress`, `peers`, `metrics` | how far the work is, and who asks for that |
//! | `worker` | what the following tasks share |
//! | `log`, `uploads`, `head` | copy the log, the uploaded files and the list of erased users |
//! | `deleted_files` | keeps deleted files on the nodes until they are copied |
//! | `bases` | decides when the following are due |
//! | `new_base`, `proof`, `removal` | make a base, restore it as a trial, and remove what is too old |
//! | `request`, `damage` | further reasons for a base: `backup now`, and a failed proof or `backup verify` |

mod bases;
mod checks;
mod damage;
mod deleted_files;
pub(crate) mod duty;
mod head;
mod idle;
mod log;
mod metrics;
mod new_base;
mod peers;
pub(crate) mod progress;
mod proof;
mod removal;
mod request;
mod retries;
mod succession;
mod uploads;
pub(crate) mod worker;

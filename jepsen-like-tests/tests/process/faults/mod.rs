//! Tests the fault injection, the workloads and the program `torture`.

mod every_fault;
mod fault_effects;
mod hold_points;
mod killed_run;
mod torture;
mod workloads;

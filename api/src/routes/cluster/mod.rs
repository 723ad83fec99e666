//! Routes for operators: the cluster, its nodes, backups, health checks and metrics.

mod app_services;
mod backup;
mod backup_schedule;
mod disk_erasure;
mod enforcement;
mod file_store;
mod health;
mod matrix;
mod matrix_apps;
mod metrics;
mod node_list;
mod nodes;
mod settings;
pub(crate) mod status;

use super::Table;

pub(super) fn routes(mut table: Table) -> Table {
    table = matrix::routes(table);
    table = app_services::routes(table);
    table = matrix_apps::routes(table);
    table = status::routes(table);
    table = node_list::routes(table);
    table = nodes::routes(table);
    table = settings::routes(table);
    table = enforcement::routes(table);
    table = disk_erasure::routes(table);
    table = file_store::routes(table);
    table = backup_schedule::routes(table);
    table = backup::routes(table);
    table = health::routes(table);
    metrics::routes(table)
}

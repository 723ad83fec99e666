//! `quorate service …`: manages the service registry, and exports it to files for programs that cannot query it.

mod files;
mod formats;
mod register;
mod shell;
mod watch;

use clap::Subcommand;
use quorate_client::Client;
use quorate_client::wire::{self, Instance, ServiceList, ServiceQuery, ServiceSummary};
use serde_json::json;

use super::record::abridged;
use crate::pagination;
use crate::terminal::exit::Failure;
use crate::terminal::output::{Output, escape_name};

const EXAMPLES: &str = "\
Examples:
  quorate service register orders 10.0.0.5:8080 &      # stays registered while this command runs
  quorate service list
  quorate service show orders --healthy
  quorate service watch orders --haproxy /etc/haproxy/conf.d/orders.cfg --reload 'systemctl reload haproxy'

Only admins and users with the role `service` may use these commands. An instance is removed if it sends
no heartbeat within its time to live (--ttl).";

#[derive(Debug, Subcommand)]
#[command(after_help = EXAMPLES)]
pub enum Service {
    /// Register an instance of a service, and keep it registered by sending heartbeats, until ctrl-c
    Register(register::Register),
    /// Remove an instance of a service immediately; it reappears if it is still sending heartbeats
    Deregister { service: String, instance: String },
    /// List services, sorted by name, with the number of instances of each
    List {
        /// Maximum number of services to list [default: all]
        #[arg(long)]
        limit: Option<u32>,
    },
    /// Show the instances of a service
    Show {
        service: String,
        /// Omit instances whose health is critical
        #[arg(long)]
        healthy: bool,
    },
    /// Watch a service's instances, and keep files for HAProxy and Prometheus up to date
    Watch(watch::Watch),
}

impl Service {
    pub async fn run(self, client: Client, output: &Output) -> Result<(), Failure> {
        match self {
            Service::Register(register) => Box::pin(register.run(&client, output)).await,
            Service::Deregister { service, instance } => {
                client.delete_instance(&service, &instance).await?;
                output.value(&json!({ "service": service, "deleted": instance }), || {
                    format!("instance {} removed", escape_name(&instance))
                })
            }
            Service::List { limit } => {
                let page = async |limit, cursor: Option<String>| {
                    let page = client.services(limit, cursor.as_deref()).await?;
                    Ok((page.services, page.next_cursor))
                };
                let list = ServiceList {
                    services: pagination::all(limit, page).await?,
                    next_cursor: None,
                };
                let row = |one: &ServiceSummary| {
                    vec![one.service.clone(), one.instances.to_string(), one.healthy.to_string()]
                };
                output.table(&list, &["service", "instances", "healthy"], || {
                    list.services.iter().map(row).collect()
                })
            }
            Service::Show { service, healthy } => {
                let query = ServiceQuery {
                    healthy,
                    ..ServiceQuery::default()
                };
                show(&client.service(&service, &query).await?, output)
            }
            Service::Watch(watch) => watch.run(&client, output).await,
        }
    }
}

fn show(service: &wire::Service, output: &Output) -> Result<(), Failure> {
    let row = |instance: &Instance| {
        let attributes = instance
            .attributes
            .clone()
            .map(|attributes| abridged(&attributes.into()));
        vec![
            instance.instance.clone(),
            instance.address.clone(),
            instance.health.as_str().to_owned(),
            attributes.unwrap_or_default(),
        ]
    };
    let header = ["instance", "address", "health", "attributes"];
    output.table(service, &header, || service.instances.iter().map(row).collect())
}

//! `quorate service register`: heartbeats for a program that sends none itself.

use std::time::Duration;

use quorate_client::wire::{Attributes, InstanceHealth, PutInstance};
use quorate_client::{Client, Registration};
use serde_json::json;

use super::shell;
use crate::cli::exit::Failure;
use crate::cli::lock::run::RELEASE_WITHIN;
use crate::cli::lock::{ms, parse_ttl};
use crate::cli::output::{Output, visible_name};
use crate::cli::printer::Printer;
use crate::cli::signals::Signals;

const EXAMPLES: &str = "\
Examples:
  quorate service register orders 10.0.0.5:8080
  quorate service register orders 10.0.0.5:8080 --instance host-1 --attributes '{\"zone\": \"a\"}'
  quorate service register orders 10.0.0.5:8080 --check 'curl -fs http://10.0.0.5:8080/health'

Sends a heartbeat every third of the ttl, and goes on when nodes fail. On INT, TERM or HUP it removes the instance and
ends with 0. Without --check, the instance stays registered even if its program is dead.";

/// A check gets at least this time, however short the ttl is.
const CHECK_MIN: Duration = Duration::from_secs(1);

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Register {
    service: String,
    /// Where others reach the instance: host:port
    address: String,
    /// Its name within the service [default: the address]
    #[arg(long, value_name = "NAME")]
    instance: Option<String>,
    /// It is removed after so long without a heartbeat: 100ms to 60m
    #[arg(long, value_name = "TIME", default_value = "10s", value_parser = parse_ttl)]
    ttl: Duration,
    /// passing, warning or critical; critical instances get no traffic
    #[arg(long, default_value = "passing", value_parser = |word: &str| InstanceHealth::try_from(word.to_owned()))]
    health: InstanceHealth,
    /// Run by sh every third of the ttl; unless it ends with 0 in that time (at least 1 s), the instance is critical
    #[arg(long, value_name = "COMMAND")]
    check: Option<String>,
    /// A JSON object for others to see
    #[arg(long, value_name = "JSON", value_parser = parse_attributes)]
    attributes: Option<Attributes>,
}

impl Register {
    pub(crate) async fn run(self, client: &Client, output: &Output) -> Result<(), Failure> {
        let printer = Printer::start(output);
        let ended = self.keep(client, &printer).await;
        printer.flush().await;
        ended
    }

    async fn keep(&self, client: &Client, printer: &Printer) -> Result<(), Failure> {
        let mut signals = Signals::listen().map_err(Failure::local)?;
        let start = async {
            let health = self.health(None, printer).await;
            let said = PutInstance {
                address: self.address.clone(),
                ttl_ms: ms(self.ttl),
                health: Some(health),
                attributes: self.attributes.clone(),
            };
            let registration = Registration::start(client, &self.service, self.instance(), said).await;
            registration.map(|registration| (registration, health))
        };
        let (registration, health) = tokio::select! {
            started = start => started?,
            _ = signals.next() => return Ok(()),
        };
        tokio::select! {
            _ = signals.next() => {}
            refusal = registration.refused() => return Err(refusal.into()),
            never = self.attend(&registration, health, printer) => match never {},
        }
        match tokio::time::timeout(RELEASE_WITHIN, registration.deregister()).await {
            Ok(Ok(())) => {}
            Ok(Err(error)) => printer.warn(
                "unavailable",
                format!("failed to remove the instance, its ttl will: {error}"),
            ),
            Err(_) => printer.warn(
                "unavailable",
                "failed to remove the instance in time, its ttl will".to_owned(),
            ),
        }
        Ok(())
    }

    fn instance(&self) -> &str {
        self.instance.as_deref().unwrap_or(&self.address)
    }

    /// Checks the health, and tells of each change and each outage.
    async fn attend(
        &self,
        registration: &Registration,
        mut health: InstanceHealth,
        printer: &Printer,
    ) -> std::convert::Infallible {
        let (mut told, mut failing) = (None, false);
        loop {
            if told.replace(health) != Some(health) {
                let state = json!({ "service": self.service, "instance": self.instance(), "health": health });
                // A log that nobody reads is no reason to take the instance out of service.
                let text = format!("{} of {} is {}", self.instance(), self.service, health.as_str());
                printer.log(move |output| output.value(&state, || visible_name(&text)));
            }
            tokio::time::sleep(self.ttl / 3).await;
            health = self.health(Some(health), printer).await;
            registration.set_health(health);
            let failure = registration.failure();
            if let Some(error) = failure.as_ref().filter(|_| !failing) {
                printer.warn("unavailable", format!("a heartbeat failed: {error}; still trying"));
            }
            failing = failure.is_some();
        }
    }

    async fn health(&self, before: Option<InstanceHealth>, printer: &Printer) -> InstanceHealth {
        let Some(check) = &self.check else { return self.health };
        let Err(why) = shell::run(check, (self.ttl / 3).max(CHECK_MIN), true).await else {
            return self.health;
        };
        if before != Some(InstanceHealth::Critical) {
            printer.warn("check_failed", format!("the check failed: {why}"));
        }
        InstanceHealth::Critical
    }
}

fn parse_attributes(text: &str) -> Result<Attributes, String> {
    serde_json::from_str(text).map_err(|error| format!("expected a JSON object: {error}"))
}

//! `quorate service register`: registers an instance and sends heartbeats on behalf of a program that cannot.

use std::time::Duration;

use quorate_client::wire::{Attributes, InstanceHealth, PutInstance};
use quorate_client::{Client, Registration};
use serde_json::json;

use super::shell;
use crate::bus::lock::run::RELEASE_TIMEOUT;
use crate::bus::lock::{ms, parse_ttl};
use crate::terminal::exit::Failure;
use crate::terminal::output::{Output, escape_name};
use crate::terminal::printer::Printer;
use crate::terminal::signals::Signals;

const EXAMPLES: &str = "\
Examples:
  quorate service register orders 10.0.0.5:8080
  quorate service register orders 10.0.0.5:8080 --instance host-1 --attributes '{\"zone\": \"a\"}'
  quorate service register orders 10.0.0.5:8080 --check 'curl -fs http://10.0.0.5:8080/health'

Sends a heartbeat every third of the ttl, and keeps running when nodes fail. On SIGINT, SIGTERM or SIGHUP it removes
the instance and exits with 0. Without --check, the instance stays registered even if its program has crashed.";

/// The minimum time-out of a health check, however short the ttl is.
const CHECK_MIN: Duration = Duration::from_secs(1);

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct Register {
    service: String,
    /// Address at which clients reach the instance, as host:port
    address: String,
    /// Name of the instance within the service [default: its address]
    #[arg(long, value_name = "NAME")]
    instance: Option<String>,
    /// Time to live: the instance is removed after this time without a heartbeat; 100ms to 60m
    #[arg(long, value_name = "TIME", default_value = "10s", value_parser = parse_ttl)]
    ttl: Duration,
    /// Health to report: passing, warning or critical. Critical instances get no traffic
    #[arg(long, default_value = "passing", value_parser = |word: &str| InstanceHealth::try_from(word.to_owned()))]
    health: InstanceHealth,
    /// Shell command to run as a health check, three times per --ttl. The instance is reported as critical unless the
    /// command exits with 0 within a third of --ttl (but at least 1 s)
    #[arg(long, value_name = "COMMAND")]
    check: Option<String>,
    /// Custom attributes to publish with the instance, as a JSON object
    #[arg(long, value_name = "JSON", value_parser = parse_attributes)]
    attributes: Option<Attributes>,
}

impl Register {
    pub(crate) async fn run(self, client: &Client, output: &Output) -> Result<(), Failure> {
        let printer = Printer::start(output);
        let ended = self.keep_registered(client, &printer).await;
        printer.flush().await;
        ended
    }

    async fn keep_registered(&self, client: &Client, printer: &Printer) -> Result<(), Failure> {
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
            never = self.monitor_health(&registration, health, printer) => match never {},
        }
        match tokio::time::timeout(RELEASE_TIMEOUT, registration.deregister()).await {
            Ok(Ok(())) => {}
            Ok(Err(error)) => printer.warn(
                "unavailable",
                format!("failed to remove the instance, which will expire after its ttl: {error}"),
            ),
            Err(_) => printer.warn(
                "unavailable",
                "timed out removing the instance, which will expire after its ttl".to_owned(),
            ),
        }
        Ok(())
    }

    fn instance(&self) -> &str {
        self.instance.as_deref().unwrap_or(&self.address)
    }

    /// Runs the health check periodically, and reports each change of health and the start of each outage.
    async fn monitor_health(
        &self,
        registration: &Registration,
        mut health: InstanceHealth,
        printer: &Printer,
    ) -> std::convert::Infallible {
        let (mut reported, mut failing) = (None, false);
        loop {
            if reported.replace(health) != Some(health) {
                let state = json!({ "service": self.service, "instance": self.instance(), "health": health });
                // Print without waiting, so that blocked output cannot take the instance out of service.
                let text = format!("{} of {} is {}", self.instance(), self.service, health.as_str());
                printer.log(move |output| output.value(&state, || escape_name(&text)));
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

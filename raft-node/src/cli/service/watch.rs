//! `quorate service watch`: follows a service, and writes what `formats` makes of it.

use std::path::PathBuf;
use std::time::Duration;

use quorate_client::Client;
use quorate_client::wire::Service;

use super::formats::{self, Backend, HAPROXY_HEAD, Target};
use super::{files, shell, show};
use crate::cli::exit::Failure;
use crate::cli::following::Outage;
use crate::cli::output::Output;
use crate::cli::printer::Printer;
use crate::cli::signals::{Signals, exit_by};

const EXAMPLES: &str = "\
Examples:
  quorate service watch orders                          print the instances after each change
  quorate service watch orders --prometheus /etc/prometheus/orders.json
  quorate service watch orders --haproxy /etc/haproxy/conf.d/orders.cfg --reload 'systemctl reload haproxy'

--haproxy writes one backend with the healthy instances. Load it beside your own configuration, which says
`default_backend orders`:  haproxy -f haproxy.cfg -f conf.d
--prometheus writes all instances for file_sd_configs, with the labels __meta_quorate_service, _instance, _health and
_attribute_NAME. Prometheus notices a new file by itself.

A file is replaced in one step, and only if it changes. While no node answers, the files stay as they are. An instance
whose address is not a plain host and port is left out, with a warning.";

/// Between two rounds. Many instances that start at once then cause few reloads.
const ROUND_MIN: Duration = Duration::from_secs(1);
/// Before a write or a reload that has failed is tried again.
const AGAIN_AFTER: Duration = Duration::from_secs(2);
/// A reload that takes longer is killed, and counts as failed.
const RELOAD_WITHIN: Duration = Duration::from_secs(60);

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Watch {
    service: String,
    /// Keep a backend of HAProxy in this file
    #[arg(long, value_name = "FILE")]
    haproxy: Option<PathBuf>,
    /// The backend's name [default: the service's]
    #[arg(long, value_name = "NAME", requires = "haproxy")]
    backend: Option<String>,
    /// A line of your own in the backend, such as 'default-server check'; give it again for more
    #[arg(long, value_name = "LINE", requires = "haproxy")]
    backend_line: Vec<String>,
    /// Run by sh at the start and when the HAProxy file has changed; repeated until it ends with 0
    #[arg(long, value_name = "COMMAND", requires = "haproxy")]
    reload: Option<String>,
    /// Keep targets of Prometheus in this file, whose name ends with .json
    #[arg(long, value_name = "FILE")]
    prometheus: Option<PathBuf>,
    /// Write and reload once, then end; 1 if that fails
    #[arg(long)]
    once: bool,
}

impl Watch {
    pub(crate) async fn run(self, client: &Client, output: &Output) -> Result<(), Failure> {
        let backend = self.check()?;
        let mut signals = Signals::listen().map_err(Failure::local)?;
        let printer = Printer::start(output);
        let ended = tokio::select! {
            ended = Box::pin(self.follow(client, backend.as_ref(), Outage::new(output), &printer)) => ended,
            // A file is written without an await, so none is half done.
            signal = signals.next() => if self.once { Err(exit_by(signal)) } else { Ok(()) },
        };
        printer.flush().await;
        ended
    }

    /// Refuses a line that would replace somebody's main configuration.
    fn check(&self) -> Result<Option<Backend>, Failure> {
        if let Some(path) = &self.prometheus
            && (path.extension().is_none_or(|end| end != "json") || self.prometheus == self.haproxy)
        {
            return Err(Failure::Usage(
                "--prometheus needs a file of its own whose name ends with .json".into(),
            ));
        }
        let Some(path) = &self.haproxy else { return Ok(None) };
        let wrong = |why: &dyn std::fmt::Display| Failure::Usage(format!("--haproxy {}: {why}", path.display()));
        let present = files::read(path).map_err(|error| wrong(&error))?.unwrap_or_default();
        if !present.trim_ascii().is_empty() && !present.starts_with(HAPROXY_HEAD.as_bytes()) {
            return Err(wrong(
                &"this command did not write that file, and would replace all of it; name another",
            ));
        }
        let name = self.backend.as_ref().unwrap_or(&self.service);
        Backend::new(name, &self.backend_line).map(Some).map_err(Failure::Usage)
    }

    async fn follow(
        &self,
        client: &Client,
        backend: Option<&Backend>,
        mut outage: Outage,
        printer: &Printer,
    ) -> Result<(), Failure> {
        let mut discovery = client.discover(&self.service, false);
        let mut outlast = |answer| outage.outlast_telling(answer, |text| printer.warn("unavailable", text));
        let mut service = loop {
            match discovery.next().await {
                first if self.once => break first?,
                first => {
                    if let Some(first) = outlast(first)? {
                        break first;
                    }
                }
            }
        };
        // An earlier run may have ended between its write and its reload.
        let mut reload_due = true;
        // A file that cannot be written at the start is a mistake in the line; later it may be a full disk.
        self.write(&service, backend, &mut reload_due, printer)?;
        self.tell(&service, printer).await?;
        let mut done = self.reload(&mut reload_due).await;
        if self.once {
            return done;
        }
        loop {
            let failed = done.is_err();
            if let Err(Failure::Local(error)) = &done {
                printer.warn("local", format!("{error:#}; trying again"));
            }
            if backend.is_some() {
                tokio::time::sleep(ROUND_MIN).await;
            }
            let mut changed = false;
            while !changed {
                tokio::select! {
                    next = discovery.next() => if let Some(next) = outlast(next)? {
                        (service, changed) = (next, true);
                    },
                    () = tokio::time::sleep(AGAIN_AFTER), if failed => break,
                }
            }
            done = self.write(&service, backend, &mut reload_due, printer);
            if changed {
                self.tell(&service, printer).await?;
            }
            done = done.and(self.reload(&mut reload_due).await);
        }
    }

    fn write(
        &self,
        service: &Service,
        backend: Option<&Backend>,
        reload_due: &mut bool,
        printer: &Printer,
    ) -> Result<(), Failure> {
        if self.haproxy.is_none() && self.prometheus.is_none() {
            return Ok(());
        }
        let mut targets = Vec::new();
        for instance in &service.instances {
            match Target::of(instance) {
                Some(target) => targets.push(target),
                None => {
                    let (name, address) = (&instance.instance, &instance.address);
                    printer.warn(
                        "left_out",
                        format!("{name} is left out: {address:?} is not a plain host and port"),
                    );
                }
            }
        }
        // Trouble with one file does not keep the other from being written.
        let mut written = Ok(());
        if let Some((path, backend)) = self.haproxy.as_ref().zip(backend) {
            written = files::replace(path, &backend.text(&targets)).map(|changed| *reload_due |= changed);
        }
        if let Some(path) = &self.prometheus {
            written = written.and(files::replace(path, &formats::prometheus(&self.service, &targets)).map(drop));
        }
        written.map_err(Failure::Local)
    }

    /// Where files are kept, printing is only a log, and the files matter more.
    async fn tell(&self, service: &Service, printer: &Printer) -> Result<(), Failure> {
        let service = service.clone();
        let print = move |output: &Output| show(&service, output);
        if self.haproxy.is_none() && self.prometheus.is_none() {
            return printer.print(print).await;
        }
        printer.log(print);
        Ok(())
    }

    async fn reload(&self, due: &mut bool) -> Result<(), Failure> {
        if let Some(line) = self.reload.as_ref().filter(|_| *due) {
            let reloaded = shell::run(line, RELOAD_WITHIN, false).await;
            reloaded.map_err(|why| Failure::Local(anyhow::anyhow!("the reload failed: {why}")))?;
        }
        *due = false;
        Ok(())
    }
}

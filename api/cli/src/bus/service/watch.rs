//! `quorate service watch`: watches a service, and writes its instances to files for HAProxy and Prometheus.

use std::path::PathBuf;
use std::time::Duration;

use quorate_client::Client;
use quorate_client::wire::Service;

use super::formats::{self, Backend, HAPROXY_HEAD, Target};
use super::{files, shell, show};
use crate::follow::Outage;
use crate::terminal::exit::Failure;
use crate::terminal::output::Output;
use crate::terminal::printer::Printer;
use crate::terminal::signals::{Signals, signal_exit_code};

const EXAMPLES: &str = "\
Examples:
  quorate service watch orders                          # print the instances after each change
  quorate service watch orders --prometheus /etc/prometheus/orders.json
  quorate service watch orders --haproxy /etc/haproxy/conf.d/orders.cfg --reload 'systemctl reload haproxy'

--haproxy writes one backend with the healthy instances. Refer to it in your own configuration, for example with
`default_backend orders`, and load both:  haproxy -f haproxy.cfg -f conf.d

--prometheus writes all instances for file_sd_configs, with the labels __meta_quorate_service, _instance, _health and
_attribute_NAME. Prometheus reloads the file automatically.

Files are replaced atomically, and only when their content changes. While no node is reachable, they are left
unchanged. An instance whose address is not a plain host and port is skipped with a warning.";

/// The minimum time between updates of the HAProxy file, so that many instances starting at once cause few reloads.
const UPDATE_INTERVAL_MIN: Duration = Duration::from_secs(1);
/// The delay before a failed write or reload is retried.
const RETRY_DELAY: Duration = Duration::from_secs(2);
/// A reload that takes longer is killed, and counts as failed.
const RELOAD_TIMEOUT: Duration = Duration::from_secs(60);

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct Watch {
    service: String,
    /// Write an HAProxy backend with the healthy instances to this file, and keep it up to date
    #[arg(long, value_name = "FILE")]
    haproxy: Option<PathBuf>,
    /// Name of the HAProxy backend [default: the service's name]
    #[arg(long, value_name = "NAME", requires = "haproxy")]
    backend: Option<String>,
    /// Extra line for the HAProxy backend, such as 'default-server check'; may be repeated
    #[arg(long, value_name = "LINE", requires = "haproxy")]
    backend_line: Vec<String>,
    /// Shell command that reloads HAProxy. It runs at the start and after each change of the file, and is retried until
    /// it exits with 0
    #[arg(long, value_name = "COMMAND", requires = "haproxy")]
    reload: Option<String>,
    /// Write Prometheus targets to this file, and keep it up to date; the name must end in .json
    #[arg(long, value_name = "FILE")]
    prometheus: Option<PathBuf>,
    /// Write the files and run the --reload command once, then exit; the exit code is 1 if that fails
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
            // Files are written without an await, so a signal cannot interrupt a write.
            signal = signals.next() => if self.once { Err(signal_exit_code(signal)) } else { Ok(()) },
        };
        printer.flush().await;
        ended
    }

    /// Validates the options. Refuses to overwrite a file that may be the main configuration of HAProxy or Prometheus.
    fn check(&self) -> Result<Option<Backend>, Failure> {
        if let Some(path) = &self.prometheus
            && (path.extension().is_none_or(|end| end != "json") || self.prometheus == self.haproxy)
        {
            return Err(Failure::Usage(
                "--prometheus needs a file whose name ends with .json, and not the same file as --haproxy".into(),
            ));
        }
        let Some(path) = &self.haproxy else { return Ok(None) };
        let wrong = |why: &dyn std::fmt::Display| Failure::Usage(format!("--haproxy {}: {why}", path.display()));
        let present = files::read(path).map_err(|error| wrong(&error))?.unwrap_or_default();
        if !present.trim_ascii().is_empty() && !present.starts_with(HAPROXY_HEAD.as_bytes()) {
            return Err(wrong(
                &"refusing to overwrite a file that this command did not create; choose another path",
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
        let mut outlast = |answer| outage.tolerate_with(answer, |text| printer.warn("unavailable", text));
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
        // Always reload HAProxy at the start, because an earlier run may have exited after writing the file but before
        // reloading.
        let mut reload_due = true;
        // A failed first write is fatal, as the path is probably wrong. Later failures, such as a full disk, are
        // retried.
        self.write(&service, backend, &mut reload_due, printer)?;
        self.print(&service, printer).await?;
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
                tokio::time::sleep(UPDATE_INTERVAL_MIN).await;
            }
            let mut changed = false;
            while !changed {
                tokio::select! {
                    next = discovery.next() => if let Some(next) = outlast(next)? {
                        (service, changed) = (next, true);
                    },
                    () = tokio::time::sleep(RETRY_DELAY), if failed => break,
                }
            }
            done = self.write(&service, backend, &mut reload_due, printer);
            if changed {
                self.print(&service, printer).await?;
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
        // An error with one file does not keep the other from being written.
        let mut written = Ok(());
        if let Some((path, backend)) = self.haproxy.as_ref().zip(backend) {
            written = files::replace(path, &backend.text(&targets)).map(|changed| *reload_due |= changed);
        }
        if let Some(path) = &self.prometheus {
            written = written.and(files::replace(path, &formats::prometheus(&self.service, &targets)).map(drop));
        }
        written.map_err(Failure::Local)
    }

    /// Prints the instances. If files are being written, printing is best-effort, so that it cannot delay them.
    async fn print(&self, service: &Service, printer: &Printer) -> Result<(), Failure> {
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
            let reloaded = shell::run(line, RELOAD_TIMEOUT, false).await;
            reloaded.map_err(|why| {
                Failure::Local(anyhow::anyhow!(
                    "the reload failed (the command given with --reload): {why}"
                ))
            })?;
        }
        *due = false;
        Ok(())
    }
}

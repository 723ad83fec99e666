//! Drives the node with the load generator, through a target of the program's own.

use std::sync::Arc;
use std::time::Duration;

use quorate_bench::{Call, Done, Fault, Live, Load, Plan, Target, Unheld};
use quorate_client::wire::Post;
use quorate_client::{Client, Level};

pub(super) async fn run(client: Client) {
    let plan = Plan {
        load: Load::Closed { clients: 1 },
        warm_up: Duration::ZERO,
        duration: Duration::from_secs(1),
        answer_within: Duration::from_secs(20),
        sample: 5,
    };
    let report = quorate_bench::run(Arc::new(Sends(client)), plan, Arc::new(Live::default())).await;
    assert!(report.operations > 0 && report.errors_count() == 0, "{report:?}");
}

struct Sends(Client);

impl Target for Sends {
    type Receipt = u64;

    fn kinds(&self) -> &'static [&'static str] {
        &["send"]
    }

    async fn perform(&self, call: Call) -> Result<Done<u64>, Fault> {
        let sent = self.0.post("shop", &Post::new(format!("number {}", call.number))).await;
        let sent = sent.map_err(|error| Fault::Wrong(error.to_string()))?;
        Ok(Done { kind: 0, units: 1, receipt: Some(sent.seq), took: None })
    }

    async fn read_back(&self, seq: &u64) -> Result<(), Unheld> {
        let message = self.0.message("shop", *seq, Level::Linearizable).await;
        message.map(drop).map_err(|error| Unheld::Unread(error.to_string()))
    }
}

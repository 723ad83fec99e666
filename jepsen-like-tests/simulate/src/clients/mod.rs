//! The clients of a simulated node. They call the node through `Replica`, as the HTTP API does, and record their
//! operations in the format that the checkers of `quorate_torture` read.

mod locks;
pub(crate) mod probes;
mod rooms;
mod stage;
mod streams;

use std::sync::Arc;
use std::time::Duration;

use quorate_service::replica::{Level, ReadOptions, Replica, ReplicaError, WriteOptions};
use quorate_state_machine::{
    Caller, Code, Command, Conditions, CreateRoom, Envelope, Idempotency, Outcome, Rejection, RoomKind, SpaceId,
    TypedQuery,
};
use rand::RngExt;
use rand_chacha::ChaCha8Rng;

pub(crate) use self::rooms::{ROOMS, all_messages};
pub(crate) use self::stage::ClientState;
pub(crate) use self::streams::ROOM as STREAM_ROOM;
use crate::node::Core;

/// The longest pause between two operations of a client.
const THINK_MS_MAX: u64 = 40;
/// The time-out of a read or write. A write that times out may or may not have been applied.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(2);

/// Runs one client until its node crashes or the clients are stopped. `number` selects the workload.
pub(crate) async fn run_client(stage: Arc<ClientState>, core: Core, mut rng: ChaCha8Rng, number: u64) {
    if number == 0 {
        create_rooms(&stage, &core).await;
    }
    while !stage.is_stopping() {
        tokio::time::sleep(Duration::from_millis(rng.random_range(1..=THINK_MS_MAX))).await;
        match number {
            0 | 1 => rooms::step(&stage, &core, &mut rng).await,
            2 => locks::step(&stage, &core, &mut rng).await,
            _ => streams::step(&stage, &core, &mut rng).await,
        }
    }
}

/// The number of clients on each node, enough to run every workload at least once.
pub(crate) const CLIENTS: u64 = 4;

/// Creates the rooms. Every node tries this, and only the first attempt has an effect.
async fn create_rooms(stage: &ClientState, core: &Core) {
    for room in ROOMS.into_iter().chain([STREAM_ROOM]) {
        while write(stage, core, create_room(room, None), None).await.is_err() {
            tokio::time::sleep(Duration::from_millis(THINK_MS_MAX)).await;
        }
    }
}

fn create_room(room: &str, title: Option<String>) -> Command {
    Command::CreateRoom(CreateRoom {
        room: room.to_owned(),
        kind: RoomKind::Public,
        title,
        members: Vec::new(),
        attributes: None,
    })
}

/// Sends a command that panics at node `at`, or at all nodes. Only in the second case it must be skipped.
pub(crate) async fn cause_panic(stage: &ClientState, core: &Core, at: Option<u64>) {
    let nodes = at.map_or("all nodes".to_owned(), |id| format!("node {id}."));
    let command = create_room(&stage.new_name(), Some(format!("planted panic at {nodes}")));
    if let Ok(Outcome { response, .. }) = write(stage, core, command, None).await
        && matches!(&response, Err(rejection) if rejection.code == Code::Internal) != at.is_none()
    {
        stage.report_violation(format!("a panic at {nodes} gave {response:?}"));
    }
}

async fn write(
    stage: &ClientState,
    core: &Core,
    command: Command,
    idempotency: Option<Idempotency>,
) -> Result<Outcome, ReplicaError> {
    let envelope = Envelope {
        space: SpaceId::MAIN,
        caller: Caller::Root,
        request_id: "simulation".to_owned(),
        idempotency,
        conditions: Conditions::default(),
        command,
    };
    let options = WriteOptions {
        deadline: deadline(),
        redirect: false,
    };
    let written = core.write(envelope, options).await?;
    stage.count_write();
    Ok(written.outcome)
}

async fn read<Q: TypedQuery>(
    stage: &ClientState,
    core: &Core,
    question: Q,
    level: Level,
) -> Result<Result<Q::Answer, Rejection>, ReplicaError> {
    let options = ReadOptions {
        deadline: deadline(),
        level,
        min_position: None,
    };
    let core: &dyn Replica = &**core;
    let answered = core.ask(Caller::Root, question, options).await?;
    stage.count_read();
    Ok(answered.answer)
}

fn deadline() -> std::time::Instant {
    (tokio::time::Instant::now() + REQUEST_TIMEOUT).into_std()
}

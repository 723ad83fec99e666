//! Keeps the node's index of rooms up to date, from the node's start. So a user's first request finds it filled.

use std::sync::Weak;
use std::time::Duration;

use quorate_service::push::query_at_least;
use quorate_service::replica::Level;
use quorate_state_machine::matrix::ReadMatrix;

use crate::app::App;

/// The index leaves out users with fewer rooms, because reading those costs less than the first screen.
pub(crate) const INDEXED_ROOMS_MIN: usize = 32;
/// The time between two updates. Readers take the later changes from the journal.
const INTERVAL: Duration = Duration::from_millis(100);
const LOADING_PAUSE: Duration = Duration::from_millis(2);
/// The pause while the node cannot read, or the API is not enabled.
const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// Runs until the node shuts down.
pub(crate) async fn run(app: Weak<App>) {
    let (mut pause, mut reached) = (INTERVAL, None);
    loop {
        tokio::time::sleep(pause).await;
        let Some(app) = app.upgrade().filter(|app| !app.service.closing.is_cancelled()) else {
            return;
        };
        let (replica, index) = (&app.service.replica, &app.room_index);
        if !app.service.accounts.enforced || reached == Some(replica.status().position) {
            continue;
        }
        let question = ReadMatrix::new(true, |state| Ok((index.update(state)?, state.position)));
        (pause, reached) = match query_at_least(replica, question, Level::Local, None).await {
            Ok((true, position)) => (INTERVAL, Some(position)),
            Ok((false, _)) => (LOADING_PAUSE, None),
            Err(_) => (RETRY_PAUSE, None),
        };
    }
}

//! Validates the names of new users and rooms. A new name must be usable in a URL and must not contain invisible
//! characters, which could make it look like another name.
//!
//! Existing users and rooms keep their names, so the state machine's rules are more permissive. Lock names are not
//! checked: an unused lock is deleted after a while, so a new lock name cannot be distinguished from an old one.

pub mod invisible;

use quorate_state_machine::{Caller, Code, TypedQuery};

use crate::http::dispatch::deadline_with_slack;
use crate::http::problem::Problem;
use crate::http::request::{Call, WriteIntent};
use crate::replica::{Level, ReadOptions, ReplicaError};

/// Returns the reason why a new user or room cannot have this name, or `None` if it can.
pub fn refusal(name: &str) -> Option<String> {
    if matches!(name, "." | "..") {
        return Some(format!("{name:?} cannot be a name: in a URL it means a folder"));
    }
    let (c, _) = invisible::characters(name).find(|(_, unseen)| *unseen)?;
    Some(format!(
        "the name contains the invisible character U+{:04X}",
        u32::from(c)
    ))
}

impl Call {
    /// Refuses an unsuitable name in the field `what`, unless the query `existing` finds that the name is already in
    /// use. Earlier releases allowed such names.
    pub(crate) async fn check_new_name<Q: TypedQuery>(
        &self,
        intent: &WriteIntent,
        what: &str,
        name: &str,
        existing: Q,
    ) -> Result<(), Problem> {
        let Some(why) = refusal(name) else {
            return Ok(());
        };
        let refused = Problem::bad_request(format!("{what}: {why}"));
        let deadline = intent.deadline();
        // An unauthenticated caller only learns that the name is invalid, not whether it exists.
        let Ok(caller) = intent.caller() else {
            return Err(refused);
        };
        if let Err(problem) = self.authenticate(&caller, deadline).await {
            return Err(if problem.is_unauthenticated() { refused } else { problem });
        }
        let options = ReadOptions {
            deadline,
            level: Level::Linearizable,
            min_position: None,
        };
        let answered = tokio::time::timeout_at(
            deadline_with_slack(deadline),
            self.app.replica.ask(Caller::Root, existing, options),
        )
        .await
        .unwrap_or_else(|_| Err(ReplicaError::NotReady("no answer in time".to_owned())))
        .map_err(|error| Problem::from_replica(error, true, self.path_and_query()))?;
        match answered.answer {
            Err(rejection) if rejection.code == Code::NotFound => Err(refused),
            _ => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_refusal_names_what_is_wrong() {
        assert_eq!(refusal("kim"), None);
        assert_eq!(refusal("..."), None);
        assert_eq!(
            refusal("..").unwrap(),
            r#"".." cannot be a name: in a URL it means a folder"#
        );
        assert_eq!(
            refusal("kim\u{ad}").unwrap(),
            "the name contains the invisible character U+00AD"
        );
    }
}

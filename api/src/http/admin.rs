//! Shared handling of admin requests, which change the cluster's membership or run an action on every node. They are
//! not commands in the log, so conditions and idempotency keys do not apply to them.

use std::time::Instant;

use quorate_service::audit::AuditEvent;
use quorate_service::error::Error;
use quorate_service::replica::{AdminError, Level, ReplicaError, deadline_with_slack};
use quorate_state_machine::feeds::audit::AuditAction;
use quorate_state_machine::{Caller, Code, Rejection, UserRole, WhoAmI};

use crate::http::params::Params;
use crate::http::problem::Problem;
use crate::http::request::Call;
use crate::http::{credentials, headers};

/// The parameters of an admin request that come from its headers and query.
pub(crate) struct AdminIntent {
    caller: Result<Caller, Problem>,
    pub(crate) deadline: Instant,
    redirect: bool,
}

impl Call {
    /// Parses the headers and query. The route parses `params` itself, because not every route accepts `redirect`.
    pub(crate) fn admin_intent(&self, params: &Params) -> Result<AdminIntent, Problem> {
        let headers = &self.parts.headers;
        headers::no_conditions(headers)?;
        // The idempotency key is not used, because repeating the request gives the same membership. It is parsed only
        // to refuse a malformed key.
        headers::idempotency_key(headers)?;
        headers::check_read_headers(headers)?;
        Ok(AdminIntent {
            caller: credentials::caller(&self.app.accounts, headers)?,
            deadline: self.deadline()?,
            redirect: params.flag("redirect")?,
        })
    }

    /// Fails with 401 or 403 unless the caller is root or an admin. `node` is the node in the path: if it does not
    /// exist, 404 takes precedence over 403.
    pub(crate) async fn check_admin(&self, intent: &AdminIntent, node: Option<u64>) -> Result<(), Problem> {
        // The local state may still show a role that was revoked.
        self.check_admin_at(Level::Linearizable, intent, node).await
    }

    /// Like [`Self::check_admin`], but reads the caller's role at this level.
    pub(crate) async fn check_admin_at(
        &self,
        level: Level,
        intent: &AdminIntent,
        node: Option<u64>,
    ) -> Result<(), Problem> {
        let caller = intent.caller.clone()?;
        if caller == Caller::Root {
            return Ok(());
        }
        let me = self
            .app
            .query(self.path_and_query(), &caller, WhoAmI, level, intent.deadline);
        if me.await?.map_err(Problem::refused)?.role == UserRole::Admin {
            return Ok(());
        }
        if let Some(id) = node {
            let cluster = self.app.replica.cluster(intent.deadline).await;
            if !cluster.nodes.iter().any(|node| node.id == id) {
                return Err(Problem::refused(Rejection::new(
                    Code::NotFound,
                    format!("there is no node {id}"),
                )));
            }
        }
        Err(Problem::forbidden("only root and admins may do this"))
    }

    /// Fails with 401 or 403 unless the caller is root.
    pub(crate) async fn check_root(&self, intent: &AdminIntent) -> Result<(), Problem> {
        let caller = intent.caller.clone()?;
        if caller == Caller::Root {
            return Ok(());
        }
        self.authenticate(&caller, intent.deadline).await?;
        Err(Problem::forbidden("only root may do this"))
    }

    /// Like [`Self::check_root`], and records a refusal in the audit.
    pub(crate) async fn check_root_for(&self, intent: &AdminIntent, event: &AuditEvent) -> Result<(), Problem> {
        let caller = intent.caller.clone()?;
        self.check_root(intent).await.inspect_err(|problem| {
            self.app
                .audit
                .note_refused(self, Some(caller), event.clone(), problem.refusal_code());
        })
    }

    /// Redirects to the leader with 307 if the request has `?redirect=true` and this node is not the leader. If the
    /// leader or its URL is unknown, the request is handled as usual.
    pub(crate) async fn check_redirect(&self, intent: &AdminIntent) -> Result<(), Problem> {
        if !intent.redirect {
            return Ok(());
        }
        let status = self.app.replica.status();
        let Some(leader) = status.leader.filter(|leader| *leader != status.node) else {
            return Ok(());
        };
        let cluster = self.app.replica.cluster(intent.deadline).await;
        match cluster.nodes.into_iter().find(|node| node.id == leader) {
            Some(node) => Err(Problem::from_replica(
                ReplicaError::Redirect {
                    client_url: node.client_url,
                },
                false,
                self.path_and_query(),
            )),
            None => Ok(()),
        }
    }

    /// Changes the cluster if the caller is allowed to, and records that in the audit. `node` is the node in the path.
    pub(crate) async fn change_cluster<T>(
        &self,
        intent: &AdminIntent,
        node: Option<u64>,
        event: AuditEvent,
        asked: impl Future<Output = Result<T, AdminError>>,
    ) -> Result<T, Problem> {
        let caller = intent.caller.clone()?;
        let changed = async {
            self.check_admin(intent, node).await?;
            self.check_redirect(intent).await?;
            // A joining node repeats its request many times, so audit it only once, after it has succeeded.
            let is_repeated = matches!(event.0, AuditAction::AddNode | AuditAction::AddReplica);
            if !is_repeated {
                self.app
                    .audit
                    .note_begun(self, caller.clone(), event.clone(), intent.deadline)
                    .await;
            }
            let changed = self.administer(intent.deadline, asked).await?;
            if is_repeated {
                self.app.audit.note_once(self, caller.clone(), event.clone());
            }
            Ok::<_, Problem>(changed)
        };
        let changed = changed.await;
        if let Err(problem) = &changed {
            // Record the failure in the audit log, even if the start of the action is already recorded there.
            self.app
                .audit
                .note_failed(self, Some(caller), event, problem.refusal_code());
        }
        changed
    }

    /// Waits for the replica's result. The replica enforces the deadline itself; the time-out here is a safety net.
    pub(crate) async fn administer<T>(
        &self,
        deadline: Instant,
        asked: impl Future<Output = Result<T, AdminError>>,
    ) -> Result<T, Problem> {
        let is_read = self.parts.method.is_safe();
        tokio::time::timeout_at(deadline_with_slack(deadline), asked)
            .await
            .unwrap_or_else(|_| Err(ReplicaError::CommitUnknown("no answer in time".to_owned()).into()))
            .map_err(|error| Error::from_admin(error, is_read, self.path_and_query()).into())
    }
}

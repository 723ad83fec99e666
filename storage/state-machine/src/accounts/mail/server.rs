//! The SMTP server, which is one setting for the whole cluster.

use std::fmt;

use super::refusal::MailRefusal;
use super::{DAY_MS, MAIL};
use crate::engine::prelude::*;
use crate::fields;

const SETTING_BYTES_MAX: usize = 512;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub enum Security {
    Tls,
    StartTls,
    Plain,
}

/// `Debug` does not show the password.
#[derive(Clone, PartialEq, Eq, Encode, Decode)]
pub struct Login {
    pub user: String,
    pub password: String,
}

impl fmt::Debug for Login {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Login(..)")
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Server {
    pub host: String,
    pub port: u16,
    pub security: Security,
    pub login: Option<Login>,
    pub from: String,
    /// The page to which links lead, without a slash at its end.
    pub base_url: String,
    /// How long a message stays unread before it causes a digest. 0 turns digests off.
    pub digest_after_ms: u64,
}

impl Server {
    pub fn check(&self) -> Result<(), Rejection> {
        let refused = |detail: &str| Err(Rejection::new(Code::BadRequest, detail.to_owned()));
        let mut texts = vec![
            ("host", &self.host),
            ("sender", &self.from),
            ("base_url", &self.base_url),
        ];
        if let Some(Login { user, password }) = &self.login {
            if self.security == Security::Plain {
                return refused("a password needs the security tls or starttls");
            }
            texts.extend([("user", user), ("password", password)]);
        }
        if self.digest_after_ms > DAY_MS {
            return refused("digest_after_ms must be at most a day");
        }
        texts
            .into_iter()
            .try_for_each(|(what, text)| fields::label(what, text, SETTING_BYTES_MAX))
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct MailServerRow {
    pub server: Server,
    /// The number of unsent mails.
    pub unsent: u64,
    /// Digests have only messages after this revision.
    pub(crate) since: Revision,
    /// Starts at the wall time, so that numbers are not reused after the server is removed and set again.
    pub(super) last_mail: u64,
}

/// Sets the server. `None` removes it, with all unsent mails and the links of the sent ones. Admins only.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct SetMailServer(pub Option<Box<Server>>);

impl Rules for SetMailServer {
    const PROPERTIES: Properties = Properties::new(MAIL, Guests::Refused);
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        let host = self.0.as_ref().map(|server| AuditDetail::Name(server.host.clone()));
        Audit::of(AuditAction::SetMailServer).with(host)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        self.0.as_deref().map_or(Ok(()), Server::check)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        PrivilegedAction::Mail.only_if(context.caller.is_admin())?;
        let before = context.read().row(at::MailServer {})?;
        match (self.0.map(|server| *server), before) {
            (None, None) => return Ok(Applied::new(Changed)),
            (None, Some(_)) => super::groups()
                .iter()
                .try_for_each(|group| context.delete_if_any(group))?,
            (Some(server), Some(row)) => context.put(at::MailServer {}, &MailServerRow { server, ..row }),
            (Some(server), None) => {
                let row = MailServerRow {
                    server,
                    unsent: 0,
                    since: context.rev,
                    last_mail: context.wall_ms,
                };
                context.put(at::MailServer {}, &row);
            }
        }
        context.touch(Touched::Policy);
        Ok(Applied::new(Changed))
    }
}

/// Reads the setting. Admins only. The answer has the password, which must not leave the node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct GetMailServer;

impl TypedQuery for GetMailServer {
    type Answer = Option<MailServerRow>;

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Self::Answer, Stop> {
        PrivilegedAction::Mail.only_if(who.is_admin())?;
        Ok(read.row(at::MailServer {})?)
    }
}

pub fn has_mail<V: View + ?Sized>(view: &V, space: SpaceId) -> Result<bool, Fatal> {
    Ok(Reader { view, space }.row(at::MailServer {})?.is_some())
}

pub(crate) fn require<V: View + ?Sized>(read: &Reader<'_, V>) -> Result<MailServerRow, Stop> {
    Ok(read.row(at::MailServer {})?.ok_or(MailRefusal::NoServer)?)
}

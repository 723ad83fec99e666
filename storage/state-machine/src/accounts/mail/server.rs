//! The SMTP server, which is one setting for the whole cluster.

use std::fmt;

use super::pauses::{self, MailPauseRow};
use super::refusal::MailRefusal;
use super::{DAY_MS, MAIL, OUTCOMES};
use crate::engine::prelude::*;
use crate::fields;

const SETTING_BYTES_MAX: usize = 512;
const SECRET_BYTES_MAX: usize = 8 << 10;
const CERTIFICATE_BYTES_MAX: usize = 16 << 10;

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

/// `Debug` does not show it.
#[derive(Clone, PartialEq, Eq, Encode, Decode)]
pub struct Secret(pub String);

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Secret(..)")
    }
}

/// What an access token is asked for with.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub enum OauthGrant {
    ClientCredentials {
        secret: Secret,
    },
    RefreshToken {
        secret: Secret,
        token: Secret,
    },
    /// Google's service account, with its private key in base64.
    ServiceAccount {
        key_id: String,
        key: Secret,
    },
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Oauth {
    /// The mailbox to sign in to.
    pub user: String,
    pub token_url: String,
    pub client_id: String,
    pub scope: Option<String>,
    pub grant: OauthGrant,
}

/// The large parts of the setting. They have their own row, because each queued mail writes the server's row.
#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
pub struct MailAccessRow {
    pub oauth: Option<Oauth>,
    /// Certificates in PEM that are trusted beside the system's.
    pub certificate: Option<String>,
}

impl MailAccessRow {
    pub fn check(&self, server: &Server) -> Result<(), Rejection> {
        let refused = |detail: &str| Err(Rejection::new(Code::BadRequest, detail.to_owned()));
        if server.security == Security::Plain && *self != Self::default() {
            return refused("oauth and a certificate need the security tls or starttls");
        }
        let bytes = self.certificate.as_ref().map_or(0, String::len) as u64;
        fields::range("the bytes of certificate", bytes, 0, CERTIFICATE_BYTES_MAX as u64)?;
        let Some(oauth) = &self.oauth else {
            return Ok(());
        };
        if server.login.is_some() {
            return refused("give a password or oauth, not both");
        }
        let mut texts = vec![
            ("user", &oauth.user, SETTING_BYTES_MAX),
            ("token_url", &oauth.token_url, SETTING_BYTES_MAX),
            ("client_id", &oauth.client_id, SETTING_BYTES_MAX),
        ];
        texts.extend(oauth.scope.iter().map(|scope| ("scope", scope, SETTING_BYTES_MAX)));
        match &oauth.grant {
            OauthGrant::ClientCredentials { secret } => texts.push(("client_secret", &secret.0, SECRET_BYTES_MAX)),
            OauthGrant::RefreshToken { secret, token } => texts.extend([
                ("client_secret", &secret.0, SECRET_BYTES_MAX),
                ("refresh_token", &token.0, SECRET_BYTES_MAX),
            ]),
            OauthGrant::ServiceAccount { key_id, key } => texts.extend([
                ("private_key_id", key_id, SETTING_BYTES_MAX),
                ("private_key", &key.0, SECRET_BYTES_MAX),
            ]),
        }
        texts
            .into_iter()
            .try_for_each(|(what, text, bytes_max)| fields::label(what, text, bytes_max))
    }
}

/// The whole setting. It has secrets, which must not leave the node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Setting {
    pub server: Server,
    pub access: MailAccessRow,
}

impl Setting {
    pub(super) fn of<V: View + ?Sized>(read: &Reader<'_, V>, server: Server) -> Result<Self, Fatal> {
        let access = read.row(at::MailAccess {})?.unwrap_or_default();
        Ok(Self { server, access })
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

/// Sets the server, and ends all pauses. `None` removes it, with all unsent mails and the links of the sent ones. Admins only.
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
            (Some(server), Some(row)) => {
                // The former server may have been the wrong one to ask.
                if server.host != row.server.host {
                    context.delete_if_any(&KeyGroup::all::<at::DeadAddress>())?;
                }
                context.put(at::MailServer {}, &MailServerRow { server, ..row });
            }
            (Some(server), None) => {
                let row = MailServerRow {
                    server,
                    unsent: 0,
                    since: context.rev,
                    last_mail: context.wall_ms,
                };
                context.put(at::MailServer {}, &row);
                super::addresses::ask_admins(context)?;
            }
        }
        if context.version >= OUTCOMES && context.read().row(at::MailServer {})?.is_some() {
            context.delete(at::MailAccess {});
            pauses::end_all(context, false);
        }
        context.touch(Touched::Policy);
        Ok(Applied::new(Changed))
    }
}

/// Like [`SetMailServer`], with OAuth or a certificate.
///
/// ```script
/// raise-version 7
/// SetMailAccess smtp.test 25 2 None chat@a.test https://a.test 0 None Some pem
/// SetMailAccess smtp.test 587 1 None chat@a.test https://a.test 0 Some chat https://a.test/token id None 0 secret None
/// SetMailServer None
/// ---
/// 1 @0 version=7
/// 2 @0 refused BadRequest: oauth and a certificate need the security tls or starttls
/// 3 @1 changed
/// 4 @2 changed
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct SetMailAccess(pub Box<Server>, pub Box<MailAccessRow>);

impl Rules for SetMailAccess {
    const PROPERTIES: Properties = Properties::new(OUTCOMES, Guests::Refused);
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::of(AuditAction::SetMailServer).with(Some(AuditDetail::Name(self.0.host.clone())))
    }

    fn check(&mut self) -> Result<(), Rejection> {
        self.0.check().and_then(|()| self.1.check(&self.0))
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        let applied = SetMailServer(Some(self.0)).apply(context)?;
        context.put(at::MailAccess {}, &self.1);
        Ok(applied)
    }
}

/// Reads the setting, and what waits. Admins only.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct GetMailServer;

pub struct MailStatus {
    pub setting: Setting,
    pub unsent: u64,
    pub pauses: MailPauseRow,
}

impl TypedQuery for GetMailServer {
    type Answer = Option<MailStatus>;

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Self::Answer, Stop> {
        PrivilegedAction::Mail.only_if(who.is_admin())?;
        let Some(row) = read.row(at::MailServer {})? else {
            return Ok(None);
        };
        Ok(Some(MailStatus {
            setting: Setting::of(read, row.server)?,
            unsent: row.unsent,
            pauses: pauses::current(read)?,
        }))
    }
}

pub fn has_mail<V: View + ?Sized>(view: &V, space: SpaceId) -> Result<bool, Fatal> {
    Ok(Reader { view, space }.row(at::MailServer {})?.is_some())
}

pub(crate) fn require<V: View + ?Sized>(read: &Reader<'_, V>) -> Result<MailServerRow, Stop> {
    Ok(read.row(at::MailServer {})?.ok_or(MailRefusal::NoServer)?)
}

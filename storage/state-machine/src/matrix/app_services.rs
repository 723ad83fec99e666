//! Application services, such as bridges: their registrations, their users, and how far each has got its events.
//!
//! The nodes match a service's regular expressions. The rules only keep the plain prefixes of its exclusive ids free.

pub(crate) mod bridges;
pub(crate) mod sessions;

use std::fmt;

use self::bridges::{BRIDGES, BridgeOptions};
use super::{content, run_native, users};
use crate::access::event_ids::{EventId, Point};
use crate::access::room_state;
use crate::accounts::factors;
use crate::accounts::users::CreateUser;
use crate::engine::prelude::*;
use crate::engine::version::MATRIX;
use crate::entity::UserRole;
use crate::ids::Epoch;
use crate::limits::NAME_BYTES_MAX;
use crate::lists::refusals::matrix::MatrixRefusal;
use crate::names;

/// The maximum number of services, and of the namespaces of one.
pub(crate) const SERVICES_MAX: usize = 32;
const NAMESPACES_MAX: usize = 32;

/// What a service's registration file says. `Debug` hides the tokens.
#[derive(Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct Registration {
    /// `None` if the service wants no events.
    pub url: Option<String>,
    /// The hash of the token with which the service calls the nodes.
    pub as_token: TokenHash,
    /// The token with which the nodes call the service.
    pub hs_token: String,
    pub sender_localpart: String,
    pub namespaces: Vec<Namespace>,
    pub is_rate_limited: bool,
}

impl Registration {
    pub fn new(as_token: TokenHash, hs_token: String, sender_localpart: String) -> Self {
        Self {
            url: None,
            as_token,
            hs_token,
            sender_localpart,
            namespaces: Vec::new(),
            is_rate_limited: true,
        }
    }
}

impl fmt::Debug for Registration {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Registration({})", self.sender_localpart)
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct Namespace {
    /// `@` for users, `#` for aliases and `!` for rooms.
    pub sigil: char,
    pub regex: String,
    pub is_exclusive: bool,
}

impl Namespace {
    pub fn new(sigil: char, regex: String, is_exclusive: bool) -> Self {
        Self {
            sigil,
            regex,
            is_exclusive,
        }
    }

    fn reserves(&self, localpart: &str, version: u32) -> bool {
        let may_match = |regex: &str| Self::may_match(regex, localpart);
        self.sigil == '@'
            && self.is_exclusive
            && (may_match(&self.regex)
                || (version >= BRIDGES && self.alternatives().iter().any(|regex| may_match(regex))))
    }

    /// Splits the expression at each `|`. Also spells out its first group, unless that is nested, optional or repeated.
    fn alternatives(&self) -> Vec<String> {
        let mut found: Vec<String> = self.regex.split('|').map(str::to_owned).collect();
        if let Some((before, rest)) = self.regex.split_once('(')
            && let Some((group, after)) = rest.split_once(')')
            && !group.contains('(')
            && !after.starts_with(['?', '*', '+', '{'])
        {
            let choices = group.trim_start_matches("?:").split('|');
            found.extend(choices.map(|choice| format!("{before}{choice}{after}")));
        }
        found
    }

    /// Returns whether the expression may match a user with this local part, judging by the plain characters with which
    /// it begins. It is false if there are none.
    fn may_match(regex: &str, localpart: &str) -> bool {
        match Self::plain_beginning(regex) {
            (prefix, true) => localpart == prefix,
            (prefix, false) => !prefix.is_empty() && localpart.starts_with(prefix),
        }
    }

    /// Returns whether the expression is exclusive, and may match a user whose id the rules cannot keep out of it.
    #[doc(hidden)]
    pub fn may_take_people(&self) -> bool {
        let is_plain = |regex: &str| !Self::plain_beginning(regex).0.is_empty();
        let alternatives = self.alternatives();
        let (parts, spelled_out) = alternatives.split_at(self.regex.split('|').count());
        let mut depth = 0;
        let has_outer_choice = self.regex.split('\\').enumerate().any(|(index, piece)| {
            piece.chars().skip(usize::from(index > 0)).any(|c| {
                depth += i32::from(c == '(') - i32::from(c == ')');
                c == '|' && depth <= 0
            })
        });
        let is_reserved = match has_outer_choice {
            true => parts.iter().all(|part| is_plain(part)),
            false => is_plain(&self.regex) || !spelled_out.is_empty() && spelled_out.iter().all(|it| is_plain(it)),
        };
        self.sigil == '@' && self.is_exclusive && !is_reserved
    }

    /// Returns the plain characters with which a matching local part begins, and whether they are all of it.
    fn plain_beginning(regex: &str) -> (&str, bool) {
        let after_sigil = regex.trim_start_matches('^').strip_prefix('@');
        let text = after_sigil.unwrap_or_default();
        let end = text.find(|c: char| !c.is_ascii_alphanumeric() && !"_-".contains(c));
        let (plain, rest) = text.split_at(end.unwrap_or(text.len()));
        let is_last_optional = rest.starts_with(['?', '*', '{']);
        let prefix = &plain[..plain.len().saturating_sub(is_last_optional.into())];
        (prefix, rest.starts_with(':'))
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct AppService {
    pub id: String,
    pub registration: Registration,
    /// The epoch and the revision of the registration. A service of an earlier epoch gets no events, so that a restored
    /// copy of the cluster does not call it. Its token is refused, because it may have been revoked after the backup.
    pub epoch: Epoch,
    pub rev: Revision,
    /// Who last put it. The service belongs to the cluster, and outlives this user.
    pub(crate) maker: Since<7, Option<UserId>>,
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
pub(crate) struct AppServicesRow(pub(crate) Vec<AppService>);

/// A place in the order of the events of all rooms.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
#[non_exhaustive]
pub struct EventCursor {
    pub rev: Revision,
    pub room: RoomId,
    pub point: Point,
}

impl EventCursor {
    /// Returns the place after all events of the revision.
    pub fn after(rev: Revision) -> Self {
        let (room, point) = (RoomId(u64::MAX), Point::END);
        Self { rev, room, point }
    }

    pub fn at(EventId { room, point }: EventId) -> Self {
        let rev = point.rev;
        Self { rev, room, point }
    }
}

/// The events of a service's current transaction. It has acknowledged the earlier ones.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct EventRange {
    pub after: EventCursor,
    pub through: EventCursor,
}

impl EventRange {
    pub fn new(after: EventCursor, through: EventCursor) -> Self {
        Self { after, through }
    }

    pub fn is_empty(&self) -> bool {
        self.after == self.through
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct ServiceProgress {
    pub range: EventRange,
    /// When the range was set, on the wall clock.
    pub since_ms: u64,
}

/// Registers a service, or removes it. Its users and rooms stay. Admins only.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct PutAppService {
    pub id: String,
    pub registration: Option<Registration>,
}

impl PutAppService {
    pub fn new(id: String, registration: Option<Registration>) -> Self {
        Self { id, registration }
    }
}

impl Rules for PutAppService {
    const PROPERTIES: Properties = Properties::new(MATRIX, Guests::Refused);
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        let action = match self.registration.is_some() {
            true => AuditAction::PutAppService,
            false => AuditAction::DeleteAppService,
        };
        Audit::of(action).name(&self.id)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("service", &self.id)?;
        let Some(registration) = &self.registration else {
            return Ok(());
        };
        if registration.namespaces.len() > NAMESPACES_MAX {
            let detail = format!("a service may have at most {NAMESPACES_MAX} namespaces");
            return Err(Rejection::new(Code::BadRequest, detail));
        }
        let mut regexes = registration.namespaces.iter().map(|namespace| &namespace.regex);
        regexes.try_for_each(|regex| content::check_id("a namespace", regex))?;
        check_localpart("sender_localpart", &registration.sender_localpart)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        self.apply_with(context, BridgeOptions::default())
    }
}

impl PutAppService {
    fn apply_with<V: View>(
        self,
        context: &mut Context<'_, V>,
        options: BridgeOptions,
    ) -> Result<Applied<Changed>, Stop> {
        MatrixRefusal::OnlyAdmins.unless(context.caller.is_admin())?;
        let (read, id) = (context.read(), self.id.as_str());
        let mut services = read.row(at::AppServices {})?.unwrap_or_default();
        let known = services.0.extract_if(.., |service| service.id == id).last();
        MatrixRefusal::NoService.unless(known.is_some() || self.registration.is_some())?;
        context.check_conditions(known.as_ref().map(|known| known.rev))?;
        let old_token = known.as_ref().map(|known| known.registration.as_token);
        if let Some(registration) = self.registration {
            MatrixRefusal::Disabled.unless(super::is_ready(&read)?)?;
            MatrixRefusal::TooManyServices.unless(services.0.len() < SERVICES_MAX)?;
            let is_unique = |other: &AppService| other.registration.as_token != registration.as_token;
            MatrixRefusal::ServiceTokenTaken.unless(services.0.iter().all(is_unique))?;
            context.drop_conditions();
            ensure_sender(context, &registration.sender_localpart)?;
            context.next_revision();
            let (epoch, rev) = (context.system.epoch, context.rev);
            if known.is_none_or(|known| known.epoch != epoch || known.registration.url.is_none()) {
                let now = EventCursor::after(context.system.revision);
                store_progress(context, id, EventRange::new(now, now));
            }
            bridges::store(context, id, Some(options))?;
            services.0.push(AppService {
                id: id.to_owned(),
                registration,
                epoch,
                rev,
                maker: context.since(Some(context.caller.id)),
            });
        } else {
            context.delete(at::ServiceProgress { id });
            bridges::store(context, id, None)?;
        }
        if let Some(token) = old_token.filter(|old| services.0.iter().all(|it| it.registration.as_token != *old)) {
            sessions::end(context, token, context.rev)?;
        }
        context.put(at::AppServices {}, &services);
        context.touch(Touched::Policy);
        Ok(Applied::new(Changed))
    }
}

/// Creates the service's own user. An existing user must not be a person, whose account the service would get.
fn ensure_sender<V: View>(context: &mut Context<'_, V>, localpart: &str) -> Result<(), Stop> {
    let read = context.read();
    let Some(user) = users::owner_of(&read, localpart)? else {
        return add_user(context, localpart);
    };
    MatrixRefusal::SenderTaken.unless(!is_person(&read, user)?)
}

/// Returns whether the user has a role or an own way to sign in, or is deleted.
pub(super) fn is_person<V: View + ?Sized>(read: &Reader<'_, V>, user: UserId) -> Result<bool, Fatal> {
    let row = read.row(at::User { user })?;
    Ok(
        row.is_none_or(|row| row.password_hash.is_some() || row.role.0 != UserRole::User)
            || read.first(&KeyGroup::of::<at::UserIdentity>(user))?.is_some()
            || factors::of_user(read, user)?.is_some(),
    )
}

fn check_localpart(field: &str, localpart: &str) -> Result<(), Rejection> {
    let is_allowed = |byte: u8| byte.is_ascii_graphic() && !b":@".contains(&byte);
    let is_valid = (1..=NAME_BYTES_MAX).contains(&localpart.len()) && localpart.bytes().all(is_allowed);
    if is_valid && !localpart.starts_with(room_state::DELETED) {
        return Ok(());
    }
    let detail = format!("{field}: must have 1 to {NAME_BYTES_MAX} visible ASCII characters, without `@` and `:`");
    Err(Rejection::new(Code::BadRequest, detail))
}

/// Creates a user without a password who has exactly this local part. The native name is the same, if it is free.
fn add_user<V: View>(context: &mut Context<'_, V>, localpart: &str) -> Result<(), Stop> {
    let (user, base) = (context.system.next_user, localpart.replace('/', "_"));
    let mut name = base.clone();
    for number in user.0.. {
        if name != names::ROOT && context.read().row(at::UserName { name: &name })?.is_none() {
            break;
        }
        name = format!("{}.{number}", &base[..base.len().min(NAME_BYTES_MAX / 2)]);
    }
    users::give(context, user, localpart.to_owned());
    let account = CreateUser {
        user: name,
        display_name: None,
        email: None,
        password_hash: None,
        attributes: None,
    };
    run_native(context, account).map(drop)
}

/// Returns whether the local part may belong to an exclusive namespace, and so must not go to another user.
pub(super) fn is_reserved<V: View + ?Sized>(
    read: &Reader<'_, V>,
    localpart: &str,
    version: u32,
) -> Result<bool, Fatal> {
    let services = read.row(at::AppServices {})?.unwrap_or_default().0;
    let mut namespaces = services.iter().flat_map(|service| &service.registration.namespaces);
    Ok(namespaces.any(|it| it.reserves(localpart, version)))
}

/// Creates a user for a service. Root only: the node proposes it after matching the service's namespaces.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct AddServiceUser {
    pub localpart: String,
}

impl AddServiceUser {
    pub fn new(localpart: String) -> Self {
        Self { localpart }
    }
}

impl Rules for AddServiceUser {
    const PROPERTIES: Properties = Properties::new(MATRIX, Guests::Refused);
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        check_localpart("username", &self.localpart)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        MatrixRefusal::OnlyAdmins.unless(context.caller.is_root())?;
        MatrixRefusal::Disabled.unless(super::is_ready(&context.read())?)?;
        MatrixRefusal::UserIdTaken.unless(users::owner_of(&context.read(), &self.localpart)?.is_none())?;
        add_user(context, &self.localpart)?;
        Ok(Applied::new(Changed))
    }
}

/// Sets a service's next transaction, if its current one is still `from`. Root only: the leader proposes it before it
/// sends the events, so that a later leader repeats exactly these.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct AdvanceAppService {
    id: String,
    from: EventRange,
    to: EventRange,
}

impl AdvanceAppService {
    pub fn new(id: String, from: EventRange, to: EventRange) -> Self {
        Self { id, from, to }
    }
}

impl Rules for AdvanceAppService {
    const PROPERTIES: Properties = Properties::new(MATRIX, Guests::Refused).frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        MatrixRefusal::OnlyAdmins.unless(context.caller.is_root())?;
        let stored = context.read().row(at::ServiceProgress { id: &self.id })?;
        MatrixRefusal::ServiceMovedOn.unless(stored.is_some_and(|stored| stored.range == self.from))?;
        store_progress(context, &self.id, self.to);
        Ok(Applied::new(Changed))
    }
}

fn store_progress<V: View>(context: &mut Context<'_, V>, id: &str, range: EventRange) {
    let since_ms = context.wall_ms;
    context.put_invisible(at::ServiceProgress { id }, &ServiceProgress { range, since_ms });
}

/// Lists the services, each with its progress. Admins only.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
#[non_exhaustive]
pub struct ListAppServices {}

impl TypedQuery for ListAppServices {
    type Answer = Vec<(AppService, ServiceProgress)>;

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Self::Answer, Stop> {
        MatrixRefusal::OnlyAdmins.unless(who.is_admin())?;
        let mut listed = Vec::new();
        for mut service in read.row(at::AppServices {})?.unwrap_or_default().0 {
            if service.epoch != read.system()?.epoch {
                service.registration.as_token = TokenHash([0; 32]);
            }
            let progress = read.require(at::ServiceProgress { id: &service.id })?;
            listed.push((service, progress));
        }
        Ok(listed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_namespace_reserves_what_its_plain_beginning_matches() {
        for (regex, localpart, expected) in [
            ("@irc_.*", "irc_bob", true),
            ("@irc_.*", "irc", false),
            (r"^@bot:example\.com$", "bot", true),
            (r"^@bot:example\.com$", "botany", false),
            ("@irc_?.*", "irc", true),
            ("@a*", "a", false),
            ("@.*", "bob", false),
            (".*bot", "bot", false),
        ] {
            let namespace = Namespace::new('@', regex.to_owned(), true);
            for version in [MATRIX, BRIDGES] {
                assert_eq!(namespace.reserves(localpart, version), expected, "{regex} {localpart}");
            }
        }
    }

    #[test]
    fn an_exclusive_namespace_may_take_people_unless_each_choice_has_a_plain_beginning() {
        let may_take =
            |regex: &str, is_exclusive| Namespace::new('@', regex.to_owned(), is_exclusive).may_take_people();
        for regex in [
            "@_irc_.*",
            r"^@bot:a\.b$",
            "@irc_(a|b)",
            "@(irc|xmpp)_.*",
            "(@a_.*|@b_.*)",
            "@a_.*|@b_.*",
        ] {
            assert!(!may_take(regex, true), "{regex}");
        }
        for regex in [
            "@.*_irc:.*",
            ".*",
            "@[ab]_.*",
            "@(irc)?_.*",
            "@(irc|.*)_x",
            "@a_.*|@.*_b",
            r"@a\(|.*",
        ] {
            assert!(may_take(regex, true) && !may_take(regex, false), "{regex}");
        }
    }

    #[test]
    fn a_namespace_reserves_its_alternatives_from_version_6() {
        for (regex, localpart, expected) in [
            ("@(irc|xmpp)_.*", "xmpp_bob", true),
            ("@(irc|xmpp)_.*", "xmppa", false),
            ("^@(?:irc|xmpp)_.*", "irc_bob", true),
            ("(@irc_.*|@xmpp_.*)", "irc_bob", true),
            ("@irc_.*|@xmpp_.*", "xmpp_bob", true),
            ("@(irc)?_.*", "iris", false),
        ] {
            let namespace = Namespace::new('@', regex.to_owned(), true);
            assert_eq!(namespace.reserves(localpart, BRIDGES), expected, "{regex} {localpart}");
            assert!(!namespace.reserves(localpart, MATRIX), "{regex} {localpart}");
        }
    }
}

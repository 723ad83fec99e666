//! Script verbs for second factors, keys, and issuers that decide roles.

use quorate_state_machine::accounts::bot_keys::{AddKey, ListKeys, NoteKeyUse, RevokeKey};
use quorate_state_machine::accounts::confirmation::{ChangePassword, ChangePasswordKeepingDevices, ConfirmSession};
use quorate_state_machine::accounts::factors::{AddFactor, Factor, GetFactors, NewFactor, Passkey, RemoveFactor, Totp};
use quorate_state_machine::accounts::issuers::login::SignInWithLogin;
use quorate_state_machine::accounts::issuers::logout::EndLogins;
use quorate_state_machine::accounts::issuers::renewal::{
    ListDueRenewals, NewRenewal, RefreshToken, RenewLogin, RenewalStep,
};
use quorate_state_machine::accounts::issuers::{ConfirmWithIssuer, SignInWithIssuer, Statement};
use quorate_state_machine::accounts::one_time::{GetSignInKey, KeepSignInKey};
use quorate_state_machine::accounts::proofs::{CountGuess, Proof, SignInWithFactor};
use quorate_state_machine::accounts::sessions::apps::App;
use quorate_state_machine::accounts::sessions::login_token::RedeemLoginToken;
use quorate_state_machine::accounts::sessions::refresh::{NewPair, NoteAccessToken, RefreshSession};
use quorate_state_machine::engine::codec::Since;
use quorate_state_machine::matrix::{Approve, EndReplayedSession, ListApps, RedeemCode, ShownToken};
use quorate_state_machine::{Caller, Command, CreateSession, Identity, Revision, UserId, WhoAmI};

use super::accounts::{identity, token_hash};
use super::{comma_list, word};
use crate::line::Part;
use crate::show;
use crate::world::World;

const TTL_MS: u64 = 100_000_000;

pub(super) fn command(verb: &str, part: &mut Part) -> Option<Command> {
    Some(match verb {
        "add-totp" => {
            let mut totp = Totp::default();
            totp.step = number(part);
            add(NewFactor::Totp(totp), part)
        }
        "add-passkey" => {
            let mut passkey = Passkey::default();
            passkey.name = word(part);
            passkey.credential_id = passkey.name.clone().into();
            let challenge = token_hash(&word(part));
            add(NewFactor::Passkey { passkey, challenge }, part)
        }
        "new-codes" => add(NewFactor::RecoveryCodes, part),
        "remove-factor" => {
            let factor = match word(part).as_str() {
                "totp" => Factor::Totp,
                "all" => Factor::All,
                id => Factor::Passkey(Revision(id.parse().unwrap())),
            };
            RemoveFactor::new(part.take("user"), factor).into()
        }
        "sign-in-with" => {
            let (user, token) = (word(part), token_hash(&word(part)));
            let mut command = SignInWithFactor::new(user, proof(part), token, TTL_MS);
            command.password_hash = part.take("password_hash");
            command.into()
        }
        "confirm" => match part.take("password_hash") {
            Some(hash) => ConfirmSession::Password(hash).into(),
            None => ConfirmSession::Factor(proof(part)).into(),
        },
        "guess" => CountGuess::new(UserId(number(part))).into(),
        "change-password" => ChangePassword::new(word(part), word(part)).into(),
        "change-password-keeping-devices" => {
            ChangePasswordKeepingDevices(ChangePassword::new(word(part), word(part))).into()
        }
        "refresh" => Command::from(RefreshSession {
            session: token_hash(&word(part)),
            shown: part.take("shown").as_deref().map(token_hash),
            client: part.take("client").as_deref().map(token_hash),
            pair: NewPair {
                access: token_hash(&word(part)),
                refresh: token_hash(&word(part)),
                ttl_ms: 1000,
            },
            family: Since(part.take("family").as_deref().map(token_hash)),
            app: app(part),
        }),
        "replay" => {
            let [session, token, family] = [(); 3].map(|()| token_hash(&word(part)));
            EndReplayedSession(ShownToken { session, token, family }).into()
        }
        "approve" => Approve::Code(token_hash(&word(part))).into(),
        // The code is also the key of the new session. The client is 9.
        "redeem-code" => {
            let (user, code) = (UserId(number(part)), token_hash(&word(part)));
            Command::from(RedeemCode {
                user,
                code,
                client: token_hash("9"),
                device: word(part),
                session: code,
                pair: NewPair {
                    access: token_hash(&word(part)),
                    refresh: token_hash(&word(part)),
                    ttl_ms: 1000,
                },
                ttl_ms: TTL_MS,
                app: app(part),
            })
        }
        "use-access-token" => NoteAccessToken(token_hash(&word(part))).into(),
        "redeem-login-token" => Command::from(RedeemLoginToken {
            login_token: token_hash(&word(part)),
            asker: token_hash(&part.take("asker").unwrap()),
            session: Box::new(CreateSession {
                user: word(part),
                password_hash: "hash".to_owned(),
                token: token_hash(&word(part)),
                device: None,
                ttl_ms: TTL_MS,
            }),
        }),
        "keep-sign-in-key" => KeepSignInKey::new([number(part) as u8; 32]).into(),
        "add-key" => AddKey::new(word(part), word(part), token_hash(&word(part)), part.number("ttl")).into(),
        "revoke-key" => RevokeKey::new(word(part), Revision(number(part))).into(),
        "use-key" => NoteKeyUse::default().into(),
        "issuer" => with_issuer(part).into(),
        "login" => with_login(part).into(),
        "renew-login" => Command::from(RenewLogin {
            user: UserId(number(part)),
            number: Revision(number(part)),
            token: RefreshToken(word(part)).hash(),
            step: match word(part).as_str() {
                "begin" => RenewalStep::Begin,
                "keep" => RenewalStep::Keep(RefreshToken(word(part))),
                "vouch" => RenewalStep::Vouch(Box::new(with_login(part))),
                "refuse" => RenewalStep::Refuse,
                "stop" => RenewalStep::Stop(number(part)),
                "pause" => RenewalStep::Pause,
                other => panic!("{other} is no step of a renewal"),
            },
        }),
        "end-login" => Command::from(EndLogins {
            token: token_hash(&word(part)),
            logins: vec![token_hash(&word(part))],
        }),
        "confirm-with-issuer" => {
            ConfirmWithIssuer::new(identity(part), Revision(number(part)), token_hash(&word(part))).into()
        }
        _ => return None,
    })
}

pub(super) fn query(world: &World, caller: Caller, verb: &str, part: &mut Part) -> Option<Vec<String>> {
    Some(match verb {
        "due-renewals" => match world.query(caller, ListDueRenewals { now_ms: number(part) }).answer {
            Ok(due) => {
                let lines = due
                    .iter()
                    .map(|it| format!("{}@{} {}", it.person.subject, it.number, it.token.0));
                vec![format!("due [{}]", lines.collect::<Vec<_>>().join(", "))]
            }
            Err(rejection) => vec![rejection.detail],
        },
        "factors" => show::answer(&world.query(caller, GetFactors::new(part.take("user"))), |it| {
            let passkeys: Vec<_> = it.passkeys.iter().map(|one| (one.id.0, &one.name)).collect();
            let (totp, codes, may_add) = (it.has_totp, it.recovery_codes, it.may_add);
            vec![format!(
                "totp={totp} passkeys={passkeys:?} codes={codes} may_add={may_add}"
            )]
        }),
        "bot-keys" => show::answer(&world.query(caller, ListKeys::new(word(part))), |keys| {
            let keys = keys.iter().map(|it| (it.key.0, &it.name, it.expires_ms, it.used_at_ms));
            vec![format!("{:?}", keys.collect::<Vec<_>>())]
        }),
        "role" => show::answer(&world.query(caller, WhoAmI), |me| {
            vec![format!("{} {:?} guest={}", me.user, me.role, me.guest)]
        }),
        "apps" => show::answer(&world.query(caller, ListApps { after: None, limit: 3 }), |list| {
            let sessions = list.sessions.items.iter();
            let sessions: Vec<_> = sessions.map(|it| (&it.app.address, &it.user, it.used_at_ms)).collect();
            vec![format!("{sessions:?} blocked={:?}", list.blocked)]
        }),
        "sign-in-key" => show::answer(&world.query(caller, GetSignInKey::default()), |key| {
            vec![format!("{:?}", key.map(|key| key.0[0]))]
        }),
        _ => return None,
    })
}

fn app(part: &mut Part) -> Since<7, Option<App>> {
    Since(part.take("app").map(|address| App { address, name: None }))
}

fn number(part: &mut Part) -> u64 {
    word(part).parse().unwrap()
}

fn add(factor: NewFactor, part: &mut Part) -> Command {
    let codes = comma_list(part, "codes");
    AddFactor::new(factor, codes.iter().map(|code| token_hash(code)).collect()).into()
}

/// Parses `totp STEP`, `code NUMBER` or `passkey NAME CHALLENGE`.
fn proof(part: &mut Part) -> Proof {
    match word(part).as_str() {
        "totp" => Proof::Totp { step: number(part) },
        "code" => Proof::RecoveryCode(token_hash(&word(part))),
        "passkey" => Proof::Passkey {
            credential_id: word(part).into(),
            counter: 0,
            challenge: token_hash(&word(part)),
        },
        other => panic!("{other} is no proof"),
    }
}

fn with_login(part: &mut Part) -> SignInWithLogin {
    let rooms = [("gives", true), ("takes", false)].map(|(name, is_given)| Some((part.take(name)?, is_given)));
    let sign_in = Box::new(with_issuer(part));
    let renewal = part.take("refresh").map(|token| NewRenewal {
        token: RefreshToken(token),
        sub: sign_in.identity.subject.clone(),
        idle_ms: part.number("idle"),
        is_only_token: part.take("only_token").is_some(),
    });
    SignInWithLogin {
        rooms: rooms.into_iter().flatten().collect(),
        address: part.take("address"),
        logins: part.take("login").iter().map(|login| token_hash(login)).collect(),
        app: app(part),
        trusted_address: Since(part.take("trusted")),
        invitation: Since(part.take("invitation").as_deref().map(token_hash)),
        renewal: Since(renewal.map(Box::new)),
        sign_in,
    }
}

fn with_issuer(part: &mut Part) -> SignInWithIssuer {
    let (identity, token) = (identity(part), token_hash(&word(part)));
    let mut flag = |name| part.take(name).map(|value| value == "true");
    let mut statement = Statement::default();
    (statement.is_admin, statement.is_guest) = (flag("admin"), flag("guest"));
    (statement.creates_user, statement.passwords) = (true, flag("passwords").unwrap_or(true));
    statement.syncs_profile = flag("sync").is_some();
    let prolongs = flag("prolongs").is_some();
    statement.profile.user.clone_from(&identity.subject);
    statement.profile.display_name = part.take("display_name");
    let earlier = part.take("earlier").map(|subject| Identity {
        issuer: part.take("alias").unwrap_or_else(|| identity.issuer.clone()),
        subject,
    });
    let mut command = SignInWithIssuer::new(identity, statement, token, part.number("ttl").unwrap_or(TTL_MS));
    (command.earlier, command.prolongs) = (earlier.into_iter().collect(), prolongs);
    command.push_ttl_ms = part.number("push_ttl").unwrap_or(0);
    command.flow = part.take("flow").map(|flow| token_hash(&flow));
    command.device = part.take("device");
    command
}

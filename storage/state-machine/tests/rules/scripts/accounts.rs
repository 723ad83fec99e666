//! Script verbs for users, sessions, identities, private data and blocked users.

use quorate_state_machine::accounts::cleanup::ContinueCleanup;
use quorate_state_machine::accounts::presence::FindWatchable;
use quorate_state_machine::accounts::users::UpdateUserFlags;
use quorate_state_machine::engine::codec::Since;
use quorate_state_machine::policy::erasure_and_logins::{SelfErasure, UpdateWholePolicy};
use quorate_state_machine::policy::look_alikes::CheckSignUpNames;
use quorate_state_machine::policy::strict::UpdateStrictPolicy;
use quorate_state_machine::policy::{GetPolicy, Preset, UpdatePolicy, UserSearch};
use quorate_state_machine::{
    AllowPassword, BlockUser, Caller, CheckPasswordToken, Command, CreateSession, CreateUser, DeleteUser,
    EndOneSession, EndSession, FindUsers, GetData, GetPasswordHash, GetUser, Identity, LinkIdentity, ListBlocked,
    ListData, ListIdentities, ListSessions, ListUsers, NewUser, OpenSession, ProlongSession, PutData, Revision,
    SetPassword, SignInAs, TokenHash, UnlinkIdentity, UpdateUser, UserId, UserRole, WhoAmI,
};

use super::{comma_list, debug, limit, patch, word};
use crate::line::Part;
use crate::show;
use crate::world::World;

pub(super) fn command(verb: &str, part: &mut Part) -> Option<Command> {
    Some(match verb {
        "create-user" => Command::CreateUser(CreateUser {
            user: word(part),
            display_name: part.take("display_name"),
            email: part.take("email"),
            password_hash: part.take("password_hash"),
            attributes: part.take("attributes"),
        }),
        "update-user" => Command::UpdateUser(update_user(part)),
        "make-guest" | "unmake-guest" => {
            UpdateUserFlags::new(update_user(part), Some(verb == "make-guest"), None).into()
        }
        "make-bot" | "unmake-bot" => UpdateUserFlags::new(update_user(part), None, Some(verb == "make-bot")).into(),
        "set-policy" => update_policy(part).into(),
        "strict-grants" => Command::UpdateStrictPolicy(UpdateStrictPolicy {
            update: update_policy(part),
            strict_grants: Some(word(part) == "true"),
            require_leader: None,
            strict_deletion: part.take("deletion").map(|it| it == "true"),
        }),
        "self-erasure" => UpdateWholePolicy {
            self_erasure: Some(match word(part).as_str() {
                "off" => SelfErasure::Off,
                "ask_admin" => SelfErasure::AskAdmin,
                "allowed" => SelfErasure::Allowed,
                other => panic!("{other} is no value of self-erasure"),
            }),
            ..unchanged_policy()
        }
        .into(),
        "login-vouches" => UpdateWholePolicy {
            login_vouches_s: Some(word(part).parse().ok()),
            ..unchanged_policy()
        }
        .into(),
        "refuse-clear-text" => UpdateWholePolicy {
            refuse_clear_text: Some(word(part) == "true"),
            ..unchanged_policy()
        }
        .into(),
        "delete-user" => Command::DeleteUser(DeleteUser { user: word(part) }),
        "continue-cleanup" => ContinueCleanup::default().into(),
        "sign-in" => Command::CreateSession(CreateSession {
            user: word(part),
            token: token_hash(&word(part)),
            password_hash: part.take("password_hash").unwrap_or_else(|| "hash".to_owned()),
            device: part.take("device"),
            ttl_ms: part.number("ttl").unwrap_or(10_000),
        }),
        "open-session" => Command::OpenSession(OpenSession {
            user: word(part),
            token: token_hash(&word(part)),
            device: part.take("device"),
            ttl_ms: part.number("ttl").unwrap_or(10_000),
        }),
        "allow-password" => Command::AllowPassword(AllowPassword {
            user: word(part),
            token: token_hash(&word(part)),
            ttl_ms: part.number("ttl").unwrap_or(10_000),
        }),
        "set-password" => Command::SetPassword(SetPassword {
            user: word(part),
            token: token_hash(&word(part)),
            password_hash: word(part),
        }),
        "sign-in-as" => Command::SignInAs(SignInAs {
            identity: identity(part),
            token: token_hash(&word(part)),
            new: part.take("new").map(|user| NewUser {
                user,
                display_name: part.take("display_name"),
                avatar: part.take("avatar"),
            }),
            device: part.take("device"),
            ttl_ms: part.number("ttl").unwrap_or(10_000),
        }),
        "prolong" => Command::ProlongSession(ProlongSession {
            identity: identity(part),
            token: token_hash(&word(part)),
            ttl_ms: part.number("ttl").unwrap_or(10_000),
        }),
        "link" => Command::LinkIdentity(LinkIdentity {
            user: word(part),
            identity: identity(part),
            proven: part.take("proven").is_some(),
        }),
        "unlink" => Command::UnlinkIdentity(UnlinkIdentity {
            user: word(part),
            identity: identity(part),
        }),
        "sign-out" => Command::EndSession(EndSession),
        "end-session" => Command::EndOneSession(EndOneSession {
            session: Revision(word(part).parse().unwrap()),
            user: part.take("user"),
        }),
        "put-data" => Command::PutData(PutData {
            key: word(part),
            value: part.take("value"),
        }),
        "block" | "unblock" => Command::BlockUser(BlockUser {
            user: word(part),
            blocked: verb == "block",
        }),
        _ => return None,
    })
}

pub(super) fn query(world: &World, caller: Caller, verb: &str, part: &mut Part) -> Option<Vec<String>> {
    Some(match verb {
        "users" => {
            let (limit, after) = (limit(part), part.take("after"));
            let answered = world.query(caller, ListUsers { after, limit });
            show::answer(&answered, |users| show::list(users, show::user))
        }
        "find-users" => {
            let names = comma_list(part, "name");
            let ids = comma_list(part, "id")
                .iter()
                .map(|id| UserId(id.parse().unwrap()))
                .collect();
            let answered = world.query(caller, FindUsers { names, ids });
            show::answer(&answered, |users| users.iter().map(show::user).collect())
        }
        "presence" => {
            let answered = world.query(caller, FindWatchable::new(comma_list(part, "name")));
            show::answer(&answered, |users| users.iter().map(|user| user.user.clone()).collect())
        }
        "get-user" => {
            let answered = world.query(caller, GetUser { user: word(part) });
            show::answer(&answered, |user| vec![show::user(user)])
        }
        "policy" => show::answer(&world.query(caller, GetPolicy::default()), |policy| {
            vec![show::policy(policy)]
        }),
        "sign-up-names" => {
            let asked = CheckSignUpNames::new(word(part), part.take("display_name"));
            show::answer(&world.query(caller, asked), |()| vec!["allowed".to_owned()])
        }
        "who-am-i" => show::answer(&world.query(caller, WhoAmI), |me| vec![me.user.clone()]),
        "sessions" => {
            let answered = world.query(
                caller,
                ListSessions {
                    user: part.take("user"),
                },
            );
            show::answer(&answered, |sessions| {
                sessions.iter().map(|one| format!("{one:?}")).collect()
            })
        }
        "may-set-password" => {
            let asked = CheckPasswordToken {
                user: word(part),
                token: token_hash(&word(part)),
            };
            show::answer(&world.query(caller, asked), |may| vec![may.to_string()])
        }
        "credentials" => {
            let answered = world.query(caller, GetPasswordHash { user: word(part) });
            show::answer(&answered, |hash| vec![format!("{hash:?}")])
        }
        "identities" => show::answer(&world.query(caller, ListIdentities { user: word(part) }), debug),
        "data-keys" => show::answer(&world.query(caller, ListData), |keys| {
            keys.iter().map(|key| format!("{key:?}")).collect()
        }),
        "data" => show::answer(&world.query(caller, GetData { key: word(part) }), |data| {
            vec![format!("{data:?}")]
        }),
        "blocked" => show::answer(&world.query(caller, ListBlocked), debug),
        _ => return None,
    })
}

fn update_user(part: &mut Part) -> UpdateUser {
    UpdateUser {
        user: word(part),
        display_name: patch(part, "display_name"),
        email: patch(part, "email"),
        password_hash: patch(part, "password_hash"),
        attributes: patch(part, "attributes"),
        name: Since(part.take("name")),
        avatar: Since(patch(part, "avatar")),
        role: Since(part.take("role").map(|role| match role.as_str() {
            "user" => UserRole::User,
            "service" => UserRole::Service,
            "admin" => UserRole::Admin,
            other => panic!("{other} is no role"),
        })),
    }
}

fn unchanged_policy() -> UpdateWholePolicy {
    UpdateWholePolicy {
        strict: UpdateStrictPolicy {
            update: UpdatePolicy::default(),
            strict_grants: None,
            require_leader: None,
            strict_deletion: None,
        },
        self_erasure: None,
        login_vouches_s: None,
        refuse_clear_text: None,
    }
}

/// The limits are those of users.
fn update_policy(part: &mut Part) -> UpdatePolicy {
    let mut update = UpdatePolicy::default();
    update.preset = part.take("preset").map(|preset| match preset.as_str() {
        "team" => Preset::Team,
        "community" => Preset::Community,
        other => panic!("{other} is no preset"),
    });
    update.users.rooms_per_day = part.number("rooms").map(Some);
    update.users.direct_rooms_per_day = part.number("direct_rooms").map(Some);
    update.users.invitations_per_day = part.number("invitations").map(Some);
    update.users.messages_per_minute = part.number("messages").map(Some);
    update.users.bytes_per_day = part.number("bytes").map(Some);
    update.users.passwords = part.take("passwords").map(|it| it == "true");
    update.users.find_users = part.take("shared_rooms").map(|_| UserSearch::SharedRooms);
    update.admin_second_factor = part.take("admin_second_factor").map(|_| true);
    update.guest_issuers = part.take("guest_issuer").map(|issuer| vec![issuer]);
    update
}

pub(super) fn identity(part: &mut Part) -> Identity {
    Identity {
        issuer: word(part),
        subject: word(part),
    }
}

/// Parses a token hash, given either as its last byte in decimal or as 64 hex digits.
pub(super) fn token_hash(text: &str) -> TokenHash {
    if text.len() == 64 {
        return TokenHash(hex::decode(text).unwrap().try_into().unwrap());
    }
    let mut hash = [0; 32];
    hash[31] = text.parse().unwrap();
    TokenHash(hash)
}

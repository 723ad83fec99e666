//! The refusals of second factors, confirmations, keys and invite links.

use crate::accounts::identities::Identity;
use crate::accounts::mail::refusal::MailRefusal;
use crate::engine::prelude::*;
use crate::engine::rejection::Cause;
use crate::lists::refusals::apps::AppRefusal;

/// One kind of refusal. It is stored, so tags are never reused.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub enum AccountRefusal {
    SecondFactorNeeded,
    WrongProof,
    TooManyGuesses {
        wait_s: u64,
    },
    AlreadyUsed,
    ConfirmationNeeded {
        has_factor: bool,
    },
    PasswordIsNoFactor,
    AdminNeedsFactor,
    PasskeyNeedsPassword,
    OldPasswordNeeded,
    OnlyThroughIssuer,
    AskedWithKey,
    RootHasToken,
    NoFactor,
    PasskeyExists,
    TooManyPasskeys {
        passkeys_max: u64,
    },
    NoKey {
        key: Revision,
    },
    TooManyKeys {
        keys_max: u64,
    },
    #[doc(hidden)]
    MayNotInvite,
    #[doc(hidden)]
    NoInviteLink,
    #[doc(hidden)]
    InviteToDirectRoom,
    #[doc(hidden)]
    TooManyInviteLinks,
    #[doc(hidden)]
    InviteeHasAccount,
    #[doc(hidden)]
    SessionLacksRole,
    #[doc(hidden)]
    Mail(MailRefusal),
    #[doc(hidden)]
    OnlyInPage,
    #[doc(hidden)]
    SignInInDoubt,
    #[doc(hidden)]
    RoleInDoubt,
    #[doc(hidden)]
    App(AppRefusal),
    #[doc(hidden)]
    KeyRests,
    #[doc(hidden)]
    NoSuchAccess,
    #[doc(hidden)]
    LoginHasAccount(Identity),
    #[doc(hidden)]
    RoleFromLeavingAdmin,
}

impl AccountRefusal {
    pub(crate) fn code(&self) -> Code {
        match self {
            Self::SecondFactorNeeded | Self::WrongProof | Self::AlreadyUsed | Self::PasskeyNeedsPassword => {
                Code::Unauthenticated
            }
            Self::TooManyGuesses { .. } => Code::RateLimited,
            Self::KeyRests => Code::Unauthenticated,
            Self::Mail(refusal) => refusal.code(),
            Self::App(refusal) => refusal.code(),
            Self::MayNotInvite | Self::SessionLacksRole => Code::Forbidden,
            Self::NoInviteLink => Code::NotFound,
            Self::NoSuchAccess => Code::NotFound,
            Self::InviteToDirectRoom | Self::TooManyInviteLinks => Code::Conflict,
            Self::InviteeHasAccount | Self::LoginHasAccount(_) => Code::AlreadyExists,
            Self::ConfirmationNeeded { .. }
            | Self::PasswordIsNoFactor
            | Self::AdminNeedsFactor
            | Self::OldPasswordNeeded
            | Self::OnlyThroughIssuer
            | Self::AskedWithKey
            | Self::OnlyInPage
            | Self::SignInInDoubt
            | Self::RoleInDoubt
            | Self::RootHasToken => Code::Forbidden,
            Self::NoFactor | Self::NoKey { .. } => Code::NotFound,
            Self::RoleFromLeavingAdmin => Code::Conflict,
            Self::PasskeyExists | Self::TooManyPasskeys { .. } | Self::TooManyKeys { .. } => Code::Conflict,
        }
    }

    pub(crate) fn cause(&self) -> Option<Cause> {
        match self {
            Self::SecondFactorNeeded | Self::AdminNeedsFactor => Some(Cause::SecondFactor),
            Self::TooManyGuesses { .. } => Some(Cause::Guesses),
            Self::ConfirmationNeeded { .. } | Self::PasswordIsNoFactor => Some(Cause::Confirmation),
            _ => None,
        }
    }

    pub(crate) fn text(&self) -> String {
        let text = match self {
            Self::SecondFactorNeeded => {
                "this user has a second factor: also give a code from the authenticator app or a recovery code, or use \
                 a passkey"
            }
            Self::WrongProof => "the code or the passkey is wrong, or the code was used before",
            Self::TooManyGuesses { wait_s } => {
                return format!("too many wrong codes: try again in {wait_s} s, or use a recovery code or a passkey");
            }
            Self::AlreadyUsed => "this challenge or sign-in was used before: begin again",
            Self::ConfirmationNeeded { has_factor: true } => {
                "confirm your second factor first, with POST /v1/me/confirmation or `quorate session confirm`"
            }
            Self::ConfirmationNeeded { has_factor: false } => {
                "confirm your password first, with POST /v1/me/confirmation or `quorate session confirm`"
            }
            Self::PasswordIsNoFactor => {
                "you have a second factor, so confirm with a code or a passkey, not the password"
            }
            Self::AdminNeedsFactor => {
                "the policy gives you an admin's rights only with a second factor: add one, or confirm it in this session"
            }
            Self::SessionLacksRole => {
                "this needs a session with your account's role: sign in directly, with your second factor"
            }
            Self::PasskeyNeedsPassword => "an admin has removed this user's password, so no passkey signs in",
            Self::OldPasswordNeeded => {
                "the policy asks for your old password: use PUT /v1/me/password or `quorate user change-password`"
            }
            Self::OnlyThroughIssuer => {
                "you sign in through another system, and may not change how you sign in or make a key: root can make a key for you"
            }
            Self::OnlyInPage => "this session may not do that: sign in on the chat page, and do it there",
            Self::SignInInDoubt => {
                "the password, factor or identity that you have shown was set without a confirmation, so it does not \
                 count here: sign in with another, or ask root or a confirmed admin to set it again"
            }
            Self::RoleInDoubt => {
                "you were made an admin without a confirmation, so you may not do this yet: ask root or a confirmed \
                 admin to run `quorate user update NAME --role admin`"
            }
            Self::AskedWithKey => "a key cannot change how its own user signs in",
            Self::RootHasToken => "root signs in only with its token: make this request as a user",
            Self::MayNotInvite => "the policy does not let you invite people: ask an admin",
            Self::NoInviteLink => "the invite link is unknown, used, expired or revoked",
            Self::InviteToDirectRoom => "new people cannot join a direct room",
            Self::TooManyInviteLinks => "there are too many open invite links: revoke one first",
            Self::InviteeHasAccount => "this address belongs to an account already",
            Self::LoginHasAccount(Identity { issuer, subject }) => {
                return format!(
                    "your e-mail address belongs to an account that does not use this login: sign in to it in another \
                     way, or ask an admin for an invitation by mail, or to link the identity {subject:?} of {issuer:?} \
                     with `quorate user identities`"
                );
            }
            Self::Mail(refusal) => refusal.text(),
            Self::App(refusal) => refusal.text(),
            Self::NoSuchAccess => "the list has no such entry, or the entry cannot be ended",
            Self::RoleFromLeavingAdmin => {
                "your own role comes from an admin who leaves or has left: ask root or another admin to take over"
            }
            Self::NoFactor => "the user has no such second factor",
            Self::PasskeyExists => "this passkey is already registered",
            Self::TooManyPasskeys { passkeys_max } => {
                return format!("a user may have at most {passkeys_max} passkeys: remove one first");
            }
            Self::KeyRests => "this key rests, because its user has no way to sign in or must sign in at their login",
            Self::NoKey { key } => return format!("the user has no key {key}"),
            Self::TooManyKeys { keys_max } => {
                return format!("a user may have at most {keys_max} keys: revoke one first");
            }
        };
        text.to_owned()
    }
}

impl From<AccountRefusal> for Stop {
    fn from(refusal: AccountRefusal) -> Self {
        Stop::Refused(Refusal::Account(refusal))
    }
}

impl From<MailRefusal> for Stop {
    fn from(refusal: MailRefusal) -> Self {
        AccountRefusal::Mail(refusal).into()
    }
}

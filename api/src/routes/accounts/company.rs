//! The values of the policy for a company. `init --company`, `policy company`, `doctor` and the page all get them from
//! the route that serves this list.
//!
//! They only tighten a policy. They leave `find_users`, `add_members` and the quotas alone, because colleagues must be
//! able to find and add each other.

use quorate_client::wire::{self, Attributes};
use quorate_state_machine::policy::Policy;
use quorate_state_machine::policy::advice::AdviceBasis;
use serde_json::{Value, json};

use super::policy::render_self_erasure;

struct Field {
    /// The field's name in the policy's JSON. A right of users begins with `users.`.
    name: &'static str,
    /// The cluster version that brings the field.
    version: u32,
    current: fn(&Policy) -> Value,
    advised: Advised,
    problem: &'static str,
    caution: Option<&'static str>,
}

#[derive(Clone, Copy)]
enum Advised {
    Flag(bool),
    Word(&'static str),
    AtLeast(u64),
    AtMost(u64),
}

const FIELDS: &[Field] = &[
    Field {
        name: "password_chars_min",
        version: 5,
        current: |policy| policy.password_chars_min.into(),
        advised: Advised::AtLeast(10),
        problem: "passwords may be short enough to guess",
        caution: Some("Existing passwords stay valid."),
    },
    Field {
        name: "confirm_password",
        version: 5,
        current: |policy| policy.confirm_password.into(),
        advised: Advised::Flag(true),
        problem: "whoever gets hold of a session can set a new password without the old one",
        caution: None,
    },
    Field {
        name: "issuer_passwords",
        version: 5,
        current: |policy| policy.issuer_passwords.into(),
        advised: Advised::Flag(false),
        problem: "people can add a password that still works after the company's login has removed them",
        caution: Some("Passwords that they have already added stay valid."),
    },
    Field {
        name: "admin_second_factor",
        version: 5,
        current: |policy| policy.admin_second_factor.into(),
        advised: Advised::Flag(true),
        problem: "a password alone gives an admin's rights",
        caution: Some(
            "Admins who signed in with a password alone have only a user's rights until they add or use a second \
             factor. Keys that were created in such a session lose an admin's rights.",
        ),
    },
    Field {
        name: "strict_grants",
        version: 6,
        current: |policy| policy.strict_grants.0.into(),
        advised: Advised::Flag(true),
        problem: "access outlasts the admin, key or app that gave it",
        caution: Some(
            "The passwords, identities and roles that former admins set for others are removed, which can include \
             your own. Devices that share a URL are notified for one user only. Read api/policy.md in the manual first.",
        ),
    },
    Field {
        name: "strict_deletion",
        version: 6,
        current: |policy| policy.strict_deletion.0.into(),
        advised: Advised::Flag(true),
        problem: "edits, events, reports and restores keep or bring back text that was removed",
        caution: Some("A report loses its copy of a message once that message is redacted."),
    },
    Field {
        name: "require_leader",
        version: 6,
        current: |policy| policy.require_leader.0.into(),
        advised: Advised::Flag(true),
        problem: "a node that is cut off from the others still serves suspended users and ended sessions",
        caution: Some("While most nodes are down, only root can read."),
    },
    Field {
        name: "login_vouches_s",
        version: 7,
        current: |policy| policy.login_vouches_s.0.into(),
        advised: Advised::AtMost(7 * 24 * 60 * 60),
        problem: "people whom the company's login has removed keep their hooks, keys and scheduled messages",
        caution: Some(
            "With strict_grants, those of everybody who has only that login rest after 7 days without a sign-in, \
             until the next one.",
        ),
    },
    Field {
        name: "self_erasure",
        version: 7,
        current: |policy| json!(render_self_erasure(policy.self_erasure.0).unwrap_or(wire::SelfErasure::Off)),
        advised: Advised::Word("ask_admin"),
        problem: "people's requests to be erased do not go to an admin",
        caution: None,
    },
    Field {
        name: "refuse_clear_text",
        version: 7,
        current: |policy| policy.refuse_clear_text.0.into(),
        advised: Advised::Flag(true),
        problem: "a program can send unencrypted text into an encrypted room",
        caution: Some("Bots, hooks and bridges that do not encrypt can no longer write in encrypted rooms."),
    },
    Field {
        name: "users.look_alike_names",
        version: 5,
        current: |policy| policy.users.look_alike_names.into(),
        advised: Advised::Flag(false),
        problem: "a user can take a name that looks like an admin's or a colleague's",
        caution: None,
    },
    Field {
        name: "users.system_messages",
        version: 5,
        current: |policy| policy.users.system_messages.into(),
        advised: Advised::Flag(false),
        problem: "a user can send messages that seem to come from the system",
        caution: Some("Programs that send such messages need the role service."),
    },
    Field {
        name: "users.photo_locations",
        version: 5,
        current: |policy| policy.users.photo_locations.into(),
        advised: Advised::Flag(false),
        problem: "uploaded photos show where they were taken",
        caution: None,
    },
    Field {
        name: "users.delete_direct_rooms",
        version: 5,
        current: |policy| policy.users.delete_direct_rooms.into(),
        advised: Advised::Flag(false),
        problem: "one member of a direct room can delete the other's messages with it",
        caution: None,
    },
    Field {
        name: "users.locks",
        version: 5,
        current: |policy| policy.users.locks.into(),
        advised: Advised::Flag(false),
        problem: "any user can take a free lock, or stand in an election",
        caution: Some("Programs that use locks or elections need the role service."),
    },
];

pub(super) fn is_field(name: &str) -> bool {
    FIELDS.iter().any(|field| field.name == name)
}

/// Compares a policy with the values for a company.
pub(super) fn advise(basis: &AdviceBasis) -> wire::PolicyAdvice {
    let mut all = wire::PolicyAdvice::default();
    all.rev = basis.policy.rev.0;
    for field in FIELDS.iter().filter(|field| field.version <= basis.version) {
        let current = (field.current)(&basis.policy);
        if field.advised.is_met_by(&current) {
            continue;
        }
        let mut advice = wire::Advice::default();
        field.name.clone_into(&mut advice.name);
        advice.current = current;
        advice.advised = field.advised.value();
        field.problem.clone_into(&mut advice.problem);
        advice.remedy = field.remedy();
        advice.caution = field.caution.map(str::to_owned);
        field.add_to(&mut advice.patch);
        advice.dismissed = basis.dismissed.contains(field.name);
        if !advice.dismissed {
            field.add_to(&mut all.patch);
        }
        all.advice.push(advice);
    }
    all
}

impl Field {
    fn add_to(&self, patch: &mut Attributes) {
        match self.name.split_once('.') {
            Some((group, right)) => patch.entry(group).or_insert(Value::Null)[right] = self.advised.value(),
            None => drop(patch.insert(self.name.to_owned(), self.advised.value())),
        }
    }

    fn remedy(&self) -> String {
        let value = self.advised.value().to_string().replace('"', "");
        let flag = |name: &str| name.replace('_', "-");
        let option = match (self.name.split_once('.'), self.name.strip_suffix("_s")) {
            (Some((group, right)), _) => format!("--{group} {right}={value}"),
            (None, Some(time)) => format!("--{} {value}s", flag(time)),
            (None, None) => format!("--{} {value}", flag(self.name)),
        };
        format!("quorate policy set {option}")
    }
}

impl Advised {
    fn value(self) -> Value {
        match self {
            Self::Flag(flag) => flag.into(),
            Self::Word(word) => word.into(),
            Self::AtLeast(number) | Self::AtMost(number) => number.into(),
        }
    }

    fn is_met_by(self, current: &Value) -> bool {
        match self {
            Self::Flag(_) | Self::Word(_) => *current == self.value(),
            Self::AtLeast(least) => current.as_u64().is_some_and(|number| number >= least),
            Self::AtMost(most) => current.as_u64().is_some_and(|number| number <= most),
        }
    }
}

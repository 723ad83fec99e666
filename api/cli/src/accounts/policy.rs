//! `quorate policy …`: shows and changes what users and guests may do.

use std::time::Duration;

use clap::Subcommand;
use quorate_client::Client;
use quorate_client::wire::{self, Attributes};
use quorate_names::duration::{self, DAY, SECOND};
use serde_json::Value;

use super::policy_advice;
use super::user::patch;
use crate::terminal::confirmation::Confirmation;
use crate::terminal::exit::Failure;
use crate::terminal::output::Output;

const EXAMPLES: &str = "Examples:
  quorate policy show
  quorate policy company --dry-run
  quorate policy set --preset community
  quorate policy set --users messages_per_minute=30 --users rooms_per_day=none --guests public_rooms=true
  quorate policy set --guest-issuer https://shop.example.org
  quorate user update visitor --guest true";

/// The word for a limit that is not set.
const NO_LIMIT: &str = "none";
/// The rights that are absent from a response if they have no limit.
const LIMITS: [&str; 5] = [
    "rooms_per_day",
    "direct_rooms_per_day",
    "invitations_per_day",
    "messages_per_minute",
    "bytes_per_day",
];

#[derive(Debug, Subcommand)]
#[command(after_help = EXAMPLES)]
pub enum Policy {
    /// Show the rights of users and of guests
    Show,
    /// Set the safe values for a company. Shows what changes, and asks first
    ///
    /// The values only tighten the policy, and colleagues can still find and add each other. Fields whose advice you
    /// have dismissed stay as they are.
    #[command(after_help = policy_advice::EXAMPLES)]
    Company {
        /// Only show what would change
        #[arg(long)]
        dry_run: bool,
        #[command(flatten)]
        confirmation: Confirmation,
    },
    /// List where the policy is laxer than the values for a company, each with the command that changes it
    #[command(after_help = policy_advice::EXAMPLES)]
    Advice,
    /// Keep a lax value on purpose, so that `doctor` and the administration no longer mention it
    #[command(after_help = policy_advice::EXAMPLES)]
    Dismiss {
        /// The names of the fields, as `policy advice` lists them
        #[arg(value_name = "NAME", required_unless_present = "all", conflicts_with = "all")]
        names: Vec<String>,
        /// All fields that `policy advice` lists now
        #[arg(long)]
        all: bool,
        /// Bring the advice back
        #[arg(long)]
        undo: bool,
    },
    /// Choose a preset or change individual settings. Without --preset, settings that you do not give are unchanged
    #[command(after_help = EXAMPLES)]
    Set {
        /// Reset all rights and password rules to this preset, and then apply the other options. `team` is for people
        /// who trust each other. `community` is for a cluster where strangers can get an account
        #[arg(long, value_parser = ["team", "community"])]
        preset: Option<String>,
        /// Change a right of users; may be repeated. `policy show` lists the rights and their values. For a limit, give
        /// a number, or `none` for no limit
        #[arg(long, value_name = "RIGHT=VALUE", value_parser = parse_right)]
        users: Vec<(String, Value)>,
        /// Change a right of guests; may be repeated
        #[arg(long, value_name = "RIGHT=VALUE", value_parser = parse_right)]
        guests: Vec<(String, Value)>,
        /// Minimum number of characters in a new password
        #[arg(long, value_name = "N")]
        password_chars_min: Option<u32>,
        /// With true, users must enter their current password to change it. Users who have no second factor must also
        /// enter their password to add another way to sign in
        #[arg(long, value_name = "true|false", hide_possible_values = true)]
        confirm_password: Option<bool>,
        /// Whether users who have no password and sign in through an issuer (an external identity provider) may add a
        /// password, a second factor or a key
        #[arg(long, value_name = "true|false", hide_possible_values = true)]
        issuer_passwords: Option<bool>,
        /// With true, an admin who signs in with a password alone has only a user's rights, until the admin uses or
        /// adds a second factor in that session
        #[arg(long, value_name = "true|false", hide_possible_values = true)]
        admin_second_factor: Option<bool>,
        /// With true, users who have neither a password nor a passkey cannot add a way to sign in. Also, when an admin
        /// loses the admin role, the passwords, identities and roles that this admin set for others are removed. There
        /// are more effects: read api/policy.md in the manual first
        #[arg(long, value_name = "true|false", hide_possible_values = true)]
        strict_grants: Option<bool>,
        /// With true, a node that has had no leader for 8 s refuses users' reads and closes their streams
        #[arg(long, value_name = "true|false", hide_possible_values = true)]
        require_leader: Option<bool>,
        /// With true, redacting a message also removes its custom `kind` and hashes its `client_id`. Also, refusals are
        /// not stored under idempotency keys, because they may name a room or a user. See api/policy.md in the manual
        /// for the other effects
        #[arg(long, value_name = "true|false", hide_possible_values = true)]
        strict_deletion: Option<bool>,
        /// Whether users may erase their own accounts. With ask_admin, an admin decides on each request
        #[arg(long, value_parser = ["off", "ask_admin", "allowed"])]
        self_erasure: Option<String>,
        /// For how long a sign-in through an issuer shows that the person still belongs there, such as 7d. After that,
        /// e-mails have no texts, and with --strict-grants the person's hooks, links, keys and scheduled messages rest.
        /// With `none`, only the texts of e-mails end, after 7 days
        #[arg(long, value_name = "TIME", value_parser = parse_time_limit)]
        login_vouches: Option<Value>,
        /// Whether an encrypted room refuses every message that is not encrypted, also from bots and hooks
        #[arg(long, value_name = "true|false", hide_possible_values = true)]
        refuse_clear_text: Option<bool>,
        /// New users who sign in through this issuer (the `iss` of its tokens) become guests; may be repeated. Replaces
        /// the earlier list
        #[arg(long, value_name = "ISSUER", conflicts_with = "no_guest_issuers")]
        guest_issuer: Vec<String>,
        /// Empty the list that --guest-issuer has set
        #[arg(long)]
        no_guest_issuers: bool,
    },
}

impl Policy {
    pub async fn run(self, client: Client, output: &Output) -> Result<(), Failure> {
        let policy = match self {
            Policy::Show => client.policy().await?,
            Policy::Company { dry_run, confirmation } => {
                return policy_advice::follow(&client, dry_run, confirmation, output).await;
            }
            Policy::Advice => return policy_advice::list(&client, output).await,
            Policy::Dismiss { names, undo, .. } => return policy_advice::dismiss(&client, names, undo, output).await,
            Policy::Set {
                preset,
                users,
                guests,
                password_chars_min,
                confirm_password,
                issuer_passwords,
                admin_second_factor,
                strict_grants,
                require_leader,
                strict_deletion,
                self_erasure,
                login_vouches,
                refuse_clear_text,
                guest_issuer,
                no_guest_issuers,
            } => {
                let object = |rights: Vec<_>| (!rights.is_empty()).then(|| Attributes::from_iter(rights).into());
                let has_issuers = no_guest_issuers || !guest_issuer.is_empty();
                let patch = patch([
                    ("preset", preset.map(Value::from)),
                    ("users", object(users)),
                    ("guests", object(guests)),
                    ("password_chars_min", password_chars_min.map(Value::from)),
                    ("confirm_password", confirm_password.map(Value::from)),
                    ("issuer_passwords", issuer_passwords.map(Value::from)),
                    ("admin_second_factor", admin_second_factor.map(Value::from)),
                    ("strict_grants", strict_grants.map(Value::from)),
                    ("require_leader", require_leader.map(Value::from)),
                    ("strict_deletion", strict_deletion.map(Value::from)),
                    ("self_erasure", self_erasure.map(Value::from)),
                    ("login_vouches_s", login_vouches),
                    ("refuse_clear_text", refuse_clear_text.map(Value::from)),
                    ("guest_issuers", has_issuers.then(|| guest_issuer.into())),
                ])?;
                if strict_grants == Some(true) {
                    super::dependents::confirm(&client, None, output).await?;
                }
                client.update_policy(&patch).await?
            }
        };
        output.table(&policy, &[], || rows(&policy))
    }
}

/// Parses `RIGHT=VALUE`. The node checks the name and the type of the value.
fn parse_right(text: &str) -> Result<(String, Value), String> {
    let (right, value) = text
        .split_once('=')
        .ok_or("expected RIGHT=VALUE, such as locks=false")?;
    let value = match value.trim() {
        NO_LIMIT => Value::Null,
        value => serde_json::from_str(value).unwrap_or_else(|_| value.into()),
    };
    Ok((right.trim().replace('-', "_"), value))
}

/// Parses a time as a number of seconds, or as null for no limit.
fn parse_time_limit(text: &str) -> Result<Value, String> {
    match text {
        NO_LIMIT => Ok(Value::Null),
        time => Ok(duration::parse_with_unit(time, SECOND..=DAY * 365)?.as_secs().into()),
    }
}

fn rows(policy: &wire::Policy) -> Vec<Vec<String>> {
    let json = serde_json::json!(policy);
    let text = |value: &Value, absent: &str| match value {
        Value::Null => absent.to_owned(),
        Value::String(word) => word.clone(),
        other => other.to_string(),
    };
    let row = |cells: [&str; 3]| cells.map(str::to_owned).to_vec();
    let note = if policy.rev == 0 { "(never chosen)" } else { "" };
    let vouches = policy.login_vouches_s.map(Duration::from_secs).map(duration::format);
    let mut rows = vec![
        row(["preset", &text(&json["preset"], "custom"), note]),
        row(["password_chars_min", &policy.password_chars_min.to_string(), ""]),
        row(["confirm_password", &policy.confirm_password.to_string(), ""]),
        row(["issuer_passwords", &policy.issuer_passwords.to_string(), ""]),
        row(["admin_second_factor", &policy.admin_second_factor.to_string(), ""]),
        row(["strict_grants", &policy.strict_grants.to_string(), ""]),
        row(["require_leader", &policy.require_leader.to_string(), ""]),
        row(["strict_deletion", &policy.strict_deletion.to_string(), ""]),
        row(["self_erasure", &text(&json["self_erasure"], "off"), ""]),
        row(["login_vouches", vouches.as_deref().unwrap_or(NO_LIMIT), ""]),
        row(["refuse_clear_text", &policy.refuse_clear_text.to_string(), ""]),
    ];
    rows.extend(
        policy
            .guest_issuers
            .iter()
            .map(|issuer| row(["guest issuer", issuer, ""])),
    );
    rows.push(row(["RIGHT", "USERS", "GUESTS"]));
    let present = json["users"].as_object().into_iter().flat_map(Attributes::keys);
    let flags = present.map(String::as_str).filter(|right| !LIMITS.contains(right));
    rows.extend(flags.chain(LIMITS).map(|right| {
        let [users, guests] = ["users", "guests"].map(|group| text(&json[group][right], NO_LIMIT));
        row([right, &users, &guests])
    }));
    rows
}

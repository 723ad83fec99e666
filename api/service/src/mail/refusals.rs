//! Decides what a refusal of the SMTP server is about, and makes its words fit to be shown.
//!
//! Servers use permanent codes for limits that end, and one code for several causes. So the table also looks at the
//! step of the conversation, and at the words.

use quorate_state_machine::accounts::mail::pauses::REASON_BYTES_MAX;

use self::Stage::{Content, Opening, Recipient, Sender, SignIn};
use self::Verdict::{Account, Connection, Later, NoRecipient, Reconnect, Refused, Throttled};

/// A word of this length that is part of a secret is hidden too, because a server may quote only the beginning.
const SECRET_PART_BYTES_MIN: usize = 8;

/// What the server has answered to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Stage {
    /// The greeting, `EHLO` and `STARTTLS`.
    Opening,
    SignIn,
    Sender,
    Recipient,
    Content,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Verdict {
    /// The address does not exist.
    NoRecipient,
    /// This recipient takes no mail for the moment.
    Later,
    /// A permanent refusal of this mail for another cause, which may be a wrong setting.
    Refused,
    Account,
    /// Like `Account`, and the server wants few mails a minute.
    Throttled,
    Connection,
    /// The server ends this connection, and would take another.
    Reconnect,
    /// No server has accepted a connection, so another attempt burdens nobody.
    Unreachable,
}

impl Verdict {
    pub(super) fn is_about_one_mail(self) -> bool {
        matches!(self, NoRecipient | Later | Refused)
    }
}

const ALL: &[Stage] = &[Opening, SignIn, Sender, Recipient, Content];
const OF_ALL_MAILS: &[Stage] = &[Opening, SignIn, Sender];
pub(super) const OF_ONE_MAIL: &[Stage] = &[Recipient, Content];
const BUT_RECIPIENT: &[Stage] = &[Opening, SignIn, Sender, Content];

/// A relay that verifies recipients repeats the answer of their server after one of these. Any user can run that server.
const QUOTE_SIGNS: [&str; 4] = [
    "unverified address",
    "undeliverable address",
    "callout verification",
    " said:",
];

/// The first row decides that has the stage, and one of whose signs the reply has. Signs are separated by `|`. One that
/// begins with a digit is a reply code or a status code (RFC 3463), or its beginning if it ends with `*`.
#[rustfmt::skip]
const TABLE: &[(&[Stage], &str, Verdict)] = &[
    (OF_ONE_MAIL, "recipient thread limit|receiving mail|5.2.121|5.2.122|greylist|graylist", Later),
    // Microsoft 365 takes 30 mails a minute, on three connections, for 10,000 recipients a day.
    (ALL, "submission rate|submissionquota|sender thread limit|concurrent connection|4.7.500|5.1.90", Throttled),
    (BUT_RECIPIENT, "per minute", Throttled),
    (ALL, "this connection|this session|one connection|per connection|per session|one session", Reconnect),
    (ALL, "connection expired|session duration|too many errors|4.5.3", Reconnect),
    (&[Content], "invalidrecipient", Refused),
    // Microsoft 365 refuses the sender, or the sender's full mailbox, only after the content.
    (ALL, "storedrv.submission|sendasdenied|5.2.251|5.2.252|5.2.253|5.2.254|5.2.255|5.7.60", Account),
    (OF_ONE_MAIL, "4.2.2|5.2.2|mailbox full|mailbox is full|over quota|mailbox quota|mailbox size", Later),
    (OF_ONE_MAIL, "5.2.3|5.3.4|message size", Refused),
    // Limits of the account or its organisation.
    (ALL, "5.4.5|4.7.28|5.7.232|5.7.233|5.7.236|5.7.705|5.7.708|5.7.750|policy rejection- quota", Account),
    (BUT_RECIPIENT, "limit exceeded|quota exceeded", Account),
    (ALL, "rate limit|rate-limit|ratelimit|rate exceeded|unusual rate|sending limit|relay limit|daily limit", Account),
    (ALL, "sending quota|throttl|too many messages|too many mails|too many emails|too much mail|too many login", Account),
    // The sign-in or the sender. Postfix names these only at the recipient.
    (ALL, "530|534|535|5.7.57|5.7.64|4.1.8|5.1.7|5.1.8|sender address|sender verify|client host", Account),
    (ALL, "421", Connection),
    (&[SignIn], "4*|5*", Account),
    (OF_ALL_MAILS, "5*", Account),
    (OF_ALL_MAILS, "4*", Connection),
    (&[Content], "4.3.*|4.4.*|temporary server error", Connection),
    (OF_ONE_MAIL, "4*", Later),
    (&[Recipient], "limit exceeded|quota exceeded|per minute", Later),
    (OF_ONE_MAIL, "5.1.1|5.1.2|5.1.3|5.1.6|5.1.10|5.2.1", NoRecipient),
    (&[Recipient], "no such user|user unknown|unknown user|does not exist|no such mailbox|unknown recipient", NoRecipient),
];

/// Classifies a reply that begins with its code.
pub(super) fn classify(stage: Stage, reply: &str) -> Verdict {
    // The words of an address must not decide, because any user can choose one.
    let mut reply = without_addresses(reply).to_ascii_lowercase();
    if OF_ONE_MAIL.contains(&stage)
        && let Some(quote) = QUOTE_SIGNS.iter().filter_map(|sign| reply.find(sign)).min()
    {
        reply.truncate(quote);
    }
    let codes: Vec<&str> = reply
        .split([' ', '-', '#', ','])
        .filter(|word| !word.is_empty())
        .take(2)
        .collect();
    // The second word is a status code only if it has its form.
    let codes = &codes[..codes
        .len()
        .min(1 + usize::from(codes.get(1).is_some_and(|it| it.contains('.'))))];
    let has = |sign: &str| match sign.strip_suffix('*') {
        Some(class) if class.len() == 1 => reply.starts_with(class),
        Some(beginning) => codes.iter().any(|code| code.starts_with(beginning)),
        None if sign.starts_with(|it: char| it.is_ascii_digit()) => codes.contains(&sign),
        None => reply.contains(sign),
    };
    let mut rows = TABLE.iter();
    let found = rows.find(|(stages, signs, _)| stages.contains(&stage) && signs.split('|').any(has));
    found.map_or(Refused, |(.., verdict)| *verdict)
}

/// Hides addresses. A stored reason must not outlast an erasure with one, or tell where an alias leads.
pub(super) fn without_addresses(text: &str) -> String {
    let words = text.split(' ').map(|word| if word.contains('@') { "…" } else { word });
    Vec::from_iter(words).join(" ")
}

/// Hides the secrets that a server's words may repeat.
pub(super) fn without_secrets(text: &str, secrets: &[&str]) -> String {
    let is_part = |word: &str| {
        let word = word.trim_matches(|sign: char| !sign.is_alphanumeric());
        word.len() >= SECRET_PART_BYTES_MIN && secrets.iter().any(|secret| secret.contains(word))
    };
    let text = secrets
        .iter()
        .fold(text.to_owned(), |text, secret| text.replace(secret, "…"));
    Vec::from_iter(text.split(' ').map(|word| if is_part(word) { "…" } else { word })).join(" ")
}

/// Returns the text as one line of bounded length, which cannot reverse the text around it.
pub(super) fn bounded(text: &str) -> String {
    let is_gap = |sign: char| {
        sign.is_whitespace() || sign.is_control() || matches!(sign, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
    };
    let mut line = Vec::from_iter(text.split(is_gap).filter(|word| !word.is_empty())).join(" ");
    if line.len() > REASON_BYTES_MAX {
        line.truncate(line.floor_char_boundary(REASON_BYTES_MAX - '…'.len_utf8()));
        line.push('…');
    }
    line
}

#[cfg(test)]
mod tests {
    use super::*;

    #[rustfmt::skip]
    const CASES: &[(Stage, &str, Verdict)] = &[
        // Gmail.
        (Opening, "421 4.7.0 Try again later, closing connection. (EHLO)", Connection),
        (Opening, "421 4.4.5 Server busy, try again later.", Connection),
        (SignIn, "454 4.7.0 Too many login attempts, please try again later.", Account),
        (SignIn, "535 5.7.8 Username and Password not accepted.", Account),
        (SignIn, "534 5.7.9 Application-specific password required.", Account),
        (Sender, "530 5.7.0 Authentication Required.", Account),
        (Sender, "550 5.7.0 Mail relay denied", Account),
        (Sender, "421 4.7.0 Connection expired, try reconnecting.", Reconnect),
        (Sender, "451 4.4.2 Timeout - closing connection.", Connection),
        (Recipient, "550 5.4.5 Daily user sending limit exceeded.", Account),
        (Content, "550 5.4.5 Daily user sending quota exceeded.", Account),
        (Recipient, "550 5.7.1 Daily SMTP relay limit exceeded for customer.", Account),
        (Recipient, "450 4.2.1 Peak SMTP relay limit exceeded for customer.", Account),
        (Content, "421 4.7.28 Gmail has detected an unusual rate of mail", Account),
        (Content, "451 4.3.0 Mail server temporarily rejected message.", Connection),
        (Recipient, "450 4.2.1 The user you are trying to contact is receiving mail too quickly.", Later),
        (Recipient, "550 5.2.1 The user you are trying to contact is receiving mail at a rate that", Later),
        (Recipient, "452 4.2.2 The email account that you tried to reach is over quota.", Later),
        (Recipient, "552 5.2.2 The recipient's inbox is out of storage space", Later),
        (Recipient, "452 4.5.3 Your message has too many recipients.", Reconnect),
        (Recipient, "550 5.1.1 The email account that you tried to reach does not exist.", NoRecipient),
        (Recipient, "550 5.2.1 The email account that you tried to reach is disabled.", NoRecipient),
        (Content, "552 5.3.4 Your message exceeded Google's message size limits.", Refused),
        // Microsoft 365.
        (SignIn, "535 5.7.139 Authentication unsuccessful, basic authentication is disabled.", Account),
        (Sender, "530 5.7.57 Client not authenticated to send mail.", Account),
        (Sender, "421 4.4.2 Message submission rate for this client has exceeded the configured limit", Throttled),
        (Sender, "421 4.4.1 Connection timed out. Total session duration: 00:10:00", Reconnect),
        (Recipient, "451 4.7.500 Server busy. Please try again later", Throttled),
        (Content, "432 4.3.2 Concurrent connections limit exceeded.", Throttled),
        (Content, "432 4.3.2 STOREDRV.ClientSubmit; sender thread limit exceeded", Throttled),
        (Content, "432 4.3.2 STOREDRV.Deliver; recipient thread limit exceeded", Later),
        (Content, "554 5.2.0 STOREDRV.Submission.Exception:SubmissionQuotaExceededException", Throttled),
        (Content, "554 5.2.2 mailbox full; STOREDRV.Submission.Exception:QuotaExceededException", Account),
        (Content, "554 5.2.252 SendAsDenied; a@a.test not allowed to send as b@a.test", Account),
        (Content, "550 5.2.255 Sender throttled due to continuous invalid recipients errors.", Account),
        (Content, "554 5.2.0 STOREDRV.Submission.Exception:InvalidRecipientsException", Refused),
        (Content, "451 4.7.0 Temporary server error. Please try again later. PRX4", Connection),
        (Recipient, "550 5.1.8 Access denied, bad outbound sender", Account),
        (Recipient, "550 5.7.233 Your tenant has exceeded its daily limit", Account),
        (Recipient, "550 5.1.10 RESOLVER.ADR.RecipientNotFound", NoRecipient),
        // Others.
        (Opening, "554 no service", Account),
        (Sender, "451 4.7.1 Rate limit exceeded", Account),
        (Sender, "421 too many messages in this connection", Reconnect),
        (Recipient, "450 4.7.1 <a@a.test>: Recipient address rejected: Policy Rejection- Quota Exceeded.", Account),
        (Recipient, "553 5.7.1 <chat@a.test>: Sender address rejected: not owned by user", Account),
        (Recipient, "450 4.2.0 <a@a.test>: Recipient address rejected: Greylisted", Later),
        (Content, "451 4.7.1 Try again later", Later),
        (Recipient, "450 4.1.1 User unknown", Later),
        (Recipient, "550 No such user here", NoRecipient),
        (Recipient, "554 5.7.1 <a@a.test>: Relay access denied", Refused),
        (Recipient, "550 5.1.1 <rate-limit@throttle.test>: User unknown", NoRecipient),
        (Content, "554 421 is no code here", Refused),
        (Recipient, "550 Mailbox quota exceeded", Later),
        (Content, "552 Mailbox size limit exceeded", Later),
        (Recipient, "550 quota exceeded", Later),
        (Recipient, "450 This user takes 5 mails per minute", Later),
        (Sender, "450 You may send 5 mails per minute", Throttled),
        // A relay repeats the words of another server.
        (Recipient, "450 4.1.1 Recipient address rejected: unverified address: host b.test said: 450 rate limit", Later),
        (Recipient, "550 5.1.1 Recipient address rejected: undeliverable address: submission rate", NoRecipient),
        (Recipient, "550 Callout verification failed: 550 too many messages in this session", Refused),
        (Content, "451 host b.test said: 451 daily limit", Later),
        (Recipient, "450 4.1.7 <chat@a.test>: Sender address rejected: unverified address: no answer", Account),
    ];

    #[test]
    fn each_refusal_pauses_what_it_is_about() {
        for (stage, reply, expected) in CASES {
            assert_eq!(classify(*stage, reply), *expected, "{stage:?}: {reply}");
        }
    }

    #[test]
    fn a_reason_is_one_short_line_without_secrets() {
        assert_eq!(bounded("550 a\r\n\u{1b}[2J \u{202e}b"), "550 a [2J b");
        assert!(bounded(&"茶".repeat(1000)).len() <= REASON_BYTES_MAX);
        let hidden = without_secrets(
            "535 'hunter 2' is wrong: AGNoYXQAaH...",
            &["hunter 2", "AGNoYXQAaHVudGVyIDI="],
        );
        assert_eq!(hidden, "535 '…' is wrong: …");
    }
}

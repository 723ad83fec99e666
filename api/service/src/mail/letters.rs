//! The texts of mails. They are plain text, and no header holds a user's words.

use jiff::Timestamp;
use lettre::Message;
use lettre::message::header::{ContentType, HeaderName, HeaderValue};
use lettre::message::{Mailbox, MessageBuilder};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use quorate_client::wire;
use quorate_state_machine::accounts::mail::outbox::{MailRow, Purpose};
use quorate_state_machine::accounts::mail::server::Server;
use quorate_state_machine::chat::push::missed::Missed;

use super::site;

pub(super) fn test(server: &Server, to: &str) -> Option<Message> {
    let text = format!(
        "E-mail works. Links in mails lead to this page:\n\n{}/\n",
        server.base_url
    );
    head(server, to, "Test mail from")?.body(text).ok()
}

/// Returns `None` if the address cannot be written in a header.
pub(super) fn write(server: &Server, mail: &MailRow, user: &str, token: &str, missed: &[Missed]) -> Option<Message> {
    let (base, name) = (&server.base_url, one_line(user));
    let end = i64::try_from(mail.ends_at_ms)
        .ok()
        .and_then(|ms| Timestamp::from_millisecond(ms).ok());
    let until = end
        .map(|end| format!("The link works once, until {}.", end.strftime("%Y-%m-%d %H:%M UTC")))
        .unwrap_or_default();
    let (subject, text) = match mail.purpose {
        Purpose::Invitation(_) => (
            "You are invited to",
            format!(
                "The user \"{name}\" invites you to a chat. Open this link to join:\n\n{base}/#invite={token}\n\n\
                 {until}\nIf you do not want to join, ignore this mail.\n"
            ),
        ),
        Purpose::Reset => (
            "Reset your password at",
            format!(
                "Open this link to choose a new password for \"{name}\":\n\n{base}/#password={}:{token}\n\n\
                 {until}\nIf you did not ask for it, ignore this mail. Your password stays as it is.\n",
                utf8_percent_encode(user, NON_ALPHANUMERIC)
            ),
        ),
        Purpose::Confirmation => (
            "Confirm your address at",
            format!(
                "Open this link to use this address for the account \"{name}\":\n\n{base}/#confirm-email={token}\n\n\
                 {until}\nIf that is not your account, ignore this mail.\n"
            ),
        ),
        Purpose::AddressChanged => (
            "Your address has changed at",
            format!(
                "The account \"{name}\" no longer uses this address.\n\
                 If you did not expect that, tell an admin of this chat at once:\n\n{base}/\n"
            ),
        ),
        Purpose::Digest => (
            "Unread messages at",
            format!(
                "You have unread mentions or direct messages.\n\n{}Stop these mails:\n{base}/#unsubscribe={token}\n",
                missed.iter().map(|message| quote(base, message)).collect::<String>()
            ),
        ),
    };
    let mut builder = head(server, &mail.address, subject)?;
    if mail.purpose == Purpose::Digest {
        // RFC 8058.
        let path = wire::UNSUBSCRIBE.path.replace("{token}", token);
        builder = builder
            .raw_header(header("List-Unsubscribe", &format!("<{base}{path}>")))
            .raw_header(header("List-Unsubscribe-Post", "List-Unsubscribe=One-Click"));
    }
    builder.body(text).ok()
}

fn head(server: &Server, to: &str, subject: &str) -> Option<MessageBuilder> {
    let from: Mailbox = server.from.parse().ok()?;
    let id = format!("<{:032x}@{}>", rand::random::<u128>(), from.email.domain());
    let builder = Message::builder()
        .from(from)
        .to(Mailbox::new(None, to.parse().ok()?))
        .subject(format!("{subject} {}", site(server)))
        .message_id(Some(id))
        .raw_header(header("Auto-Submitted", "auto-generated"))
        .header(ContentType::TEXT_PLAIN);
    Some(builder)
}

fn header(name: &'static str, value: &str) -> HeaderValue {
    HeaderValue::new(HeaderName::new_from_ascii_str(name), value.to_owned())
}

fn quote(base: &str, message: &Missed) -> String {
    let destination = match message.is_direct {
        true => "to you".to_owned(),
        false => format!("in {}", one_line(message.title.as_ref().unwrap_or(&message.room))),
    };
    let text = match message.text.is_empty() {
        true => "(Open the message to see it.)".to_owned(),
        false => format!("> {}", one_line(&message.text)),
    };
    let thread = message.thread.map(|seq| format!("/{}", seq.0)).unwrap_or_default();
    let (sender, room) = (
        one_line(&message.sender),
        utf8_percent_encode(&message.room, NON_ALPHANUMERIC),
    );
    format!(
        "{sender} {destination}:\n{text}\n{base}/#/room/{room}{thread}?at={}\n\n",
        message.seq.0
    )
}

/// Keeps a user's text from beginning a line of its own, and from reversing the text around it.
fn one_line(text: &str) -> String {
    text.replace(
        |sign: char| sign.is_control() || matches!(sign, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}'),
        " ",
    )
}

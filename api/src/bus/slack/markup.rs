//! Converts the markup in Slack's texts to plain text, and collects whom they mention.

use quorate_state_machine::chat::mentions::MENTIONS_MAX;
use quorate_state_machine::chat::mentions::quotations::own_words;

/// Whom a payload mentions. The names are not checked yet.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Mentioned {
    pub(crate) whole_room: bool,
    /// At most `MENTIONS_MAX` different names. Further names only appear in the text.
    pub(crate) users: Vec<String>,
}

impl Mentioned {
    /// Converts links, mentions and dates in angle brackets, and unescapes `<`, `>` and `&`. Other markup is kept.
    /// A name in a quotation or in code stays in the text, and mentions nobody.
    pub(super) fn convert(&mut self, text: &str) -> String {
        if text.contains("<@") || text.contains("<!") {
            // Programs escape the sign of a quotation like any other `>`. Three signs quote all that follows.
            let marked = format!("\n{text}")
                .replace("\n&gt;&gt;&gt;", "\n>>>")
                .replace("\n&gt;", "\n>");
            self.convert_all(&own_words(marked.split("\n>>>").next().unwrap_or_default()));
        }
        Self::default().convert_all(text)
    }

    fn convert_all(&mut self, text: &str) -> String {
        let mut parts = text.split('<');
        let mut plain = parts.next().unwrap_or_default().to_owned();
        for part in parts {
            let converted = part
                .split_once('>')
                .and_then(|(inside, rest)| Some(self.bracket(inside)? + rest));
            plain += &converted.unwrap_or_else(|| format!("<{part}"));
        }
        plain.replace("&lt;", "<").replace("&gt;", ">").replace("&amp;", "&")
    }

    /// Returns the text for the contents of a pair of angle brackets. `None` if they are not markup.
    fn bracket(&mut self, inside: &str) -> Option<String> {
        let (target, label) = inside.split_once('|').unwrap_or((inside, ""));
        let label = Some(label).filter(|label| !label.is_empty());
        let schemes = ["http://", "https://", "mailto:", "tel:"];
        if schemes.iter().any(|scheme| target.starts_with(scheme)) {
            return Some(link(label, target));
        }
        match target.split_at_checked(1)? {
            ("!", date) if date.starts_with("date^") => label.map(str::to_owned),
            (_, name) if name.is_empty() || name.contains(char::is_whitespace) => None,
            // The user's name is the target, or the label if the target is an id that only Slack knows.
            ("@", name) => {
                let text = self.user(name);
                Some(label.map_or(text, |label| self.user(label.trim_start_matches('@'))))
            }
            ("#", name) => Some(format!("#{}", label.unwrap_or(name))),
            ("!", word @ ("channel" | "here" | "everyone")) => Some(self.everybody(word)),
            // A group of users has its name in the label.
            ("!", _) => label.map(str::to_owned),
            _ => None,
        }
    }

    /// Records a mention of a user, and returns its text.
    pub(super) fn user(&mut self, name: &str) -> String {
        if self.users.len() < MENTIONS_MAX && self.users.iter().all(|known| known != name) {
            self.users.push(name.to_owned());
        }
        format!("@{name}")
    }

    /// Records a mention of the whole room, and returns its text.
    pub(super) fn everybody(&mut self, word: &str) -> String {
        self.whole_room = true;
        format!("@{word}")
    }
}

pub(super) fn link(label: Option<&str>, url: &str) -> String {
    match label.filter(|label| *label != url) {
        Some(label) => format!("{label} ({url})"),
        None => url.to_owned(),
    }
}

//! The text of a message. Its mentions stay references to people until the names of their users are known.

use emojis::{Emoji, SkinTone};
use serde::{Deserialize, Serialize};

use super::model::PersonId;

/// The longest word that is looked up as the name of an emoji.
const SHORTCODE_BYTES_MAX: usize = 100;

#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct Text(Vec<Span>);

#[derive(Debug, Serialize, Deserialize)]
enum Span {
    Plain(String),
    Mention(PersonId),
}

impl From<&str> for Text {
    fn from(text: &str) -> Self {
        Self(vec![Span::Plain(text.to_owned())])
    }
}

impl Text {
    /// Joins the parts that are not blank.
    pub(super) fn join(parts: impl IntoIterator<Item = Text>, between: &str) -> Text {
        let mut text = Text::default();
        for part in parts.into_iter().filter(|part| !part.is_blank()) {
            if !text.0.is_empty() {
                text.push(between);
            }
            text.append(part);
        }
        text
    }

    fn is_blank(&self) -> bool {
        self.0
            .iter()
            .all(|span| matches!(span, Span::Plain(plain) if plain.trim().is_empty()))
    }

    pub(super) fn append(&mut self, other: Text) {
        self.0.extend(other.0);
    }

    pub(super) fn push(&mut self, text: &str) {
        match self.0.last_mut() {
            Some(Span::Plain(last)) => last.push_str(text),
            _ => self.0.push(Span::Plain(text.to_owned())),
        }
    }

    pub(super) fn mention(&mut self, person: PersonId) {
        self.0.push(Span::Mention(person));
    }

    /// Appends `text`. At each `@` or `<` that starts a word, `mention_at` gets the rest of the text. It returns the
    /// length of the mention that starts there, and the person.
    pub(super) fn push_with_mentions(&mut self, text: &str, mention_at: impl Fn(&str) -> Option<(usize, PersonId)>) {
        let mut end = 0;
        for (at, _) in text.match_indices(['@', '<']) {
            if at >= end
                && (text[at..].starts_with('<') || !text[..at].ends_with(|c: char| c.is_ascii_alphanumeric()))
                && let Some((bytes, person)) = mention_at(&text[at..])
            {
                self.push(&text[end..at]);
                self.mention(person);
                end = at + bytes;
            }
        }
        self.push(&text[end..]);
    }

    pub(super) fn mentions(&self) -> impl Iterator<Item = PersonId> {
        self.0.iter().filter_map(|span| match span {
            Span::Plain(_) => None,
            Span::Mention(person) => Some(*person),
        })
    }

    /// Returns the text with `@` and the user's name for each mention.
    pub(super) fn render<'a>(&self, name_of: impl Fn(PersonId) -> &'a str) -> String {
        let mut text = String::new();
        for span in &self.0 {
            match span {
                Span::Plain(plain) => text.push_str(plain),
                Span::Mention(person) => text.extend(["@", name_of(*person)]),
            }
        }
        text
    }
}

/// Joins the parts that are not blank.
pub(super) fn join<S: AsRef<str>>(parts: &[S], between: &str) -> String {
    let parts = parts.iter().map(AsRef::as_ref).filter(|part| !part.trim().is_empty());
    parts.collect::<Vec<_>>().join(between)
}

/// Returns the first text that is not blank, or else an empty one.
pub(super) fn first<'a>(texts: &[&'a str]) -> &'a str {
    let found = texts.iter().find(|text| !text.trim().is_empty());
    found.copied().unwrap_or_default()
}

/// Returns the label that precedes the words of a forwarded message. `origin` may be empty.
pub(super) fn forwarded(origin: &str) -> String {
    format!("[{}]", join(&["forwarded", origin], " from "))
}

/// Returns the key of a reaction: the emoji with this name, or `:name:` for a custom one.
pub(super) fn reaction_key(name: &str) -> String {
    emoji(name).map_or_else(|| format!(":{name}:"), |emoji| emoji.as_str().to_owned())
}

/// Replaces names such as `:tea:` with their emoji, except between backticks.
pub(super) fn with_emoji(text: &str) -> String {
    let mut done = String::with_capacity(text.len());
    let (mut rest, mut is_code) = (text, false);
    while let Some(at) = rest.find([':', '`']) {
        done.push_str(&rest[..at]);
        rest = &rest[at..];
        is_code ^= rest.starts_with('`');
        let may_start = rest.starts_with(':') && !is_code && !done.ends_with(|c: char| c.is_ascii_alphanumeric());
        let (replacement, bytes) = may_start.then(|| emoji_at(rest)).flatten().unwrap_or((&rest[..1], 1));
        done.push_str(replacement);
        rest = &rest[bytes..];
    }
    done + rest
}

/// Returns the emoji whose name is at the start of `text`, and the length of the name with its colons.
fn emoji_at(text: &str) -> Option<(&'static str, usize)> {
    const TONE: &str = "::skin-tone-";
    let mut end = 1 + text[1..].find(|c: char| !c.is_ascii_alphanumeric() && !"_+-".contains(c))?;
    if text[end..].starts_with(TONE) {
        end += TONE.len() + 1;
    }
    let name = text.get(..=end)?.strip_suffix(':')?;
    Some((emoji(&name[1..])?.as_str(), end + 1))
}

/// Finds an emoji by its short name or its Unicode name, with a skin tone as Slack or Mattermost writes it.
fn emoji(name: &str) -> Option<&'static Emoji> {
    const TONES: [(&str, &str, SkinTone); 5] = [
        ("::skin-tone-3", "_medium_light_skin_tone", SkinTone::MediumLight),
        ("::skin-tone-5", "_medium_dark_skin_tone", SkinTone::MediumDark),
        ("::skin-tone-2", "_light_skin_tone", SkinTone::Light),
        ("::skin-tone-4", "_medium_skin_tone", SkinTone::Medium),
        ("::skin-tone-6", "_dark_skin_tone", SkinTone::Dark),
    ];
    if name.is_empty() || name.len() > SHORTCODE_BYTES_MAX {
        return None;
    }
    for (slack, mattermost, tone) in TONES {
        if let Some(name) = name.strip_suffix(slack).or_else(|| name.strip_suffix(mattermost)) {
            return emoji(name).map(|plain| plain.with_skin_tone(tone).unwrap_or(plain));
        }
    }
    emojis::get_by_shortcode(name)
        .or_else(|| emojis::get_by_shortcode(&name.replace('-', "_")))
        .or_else(|| emojis::get_by_shortcode(name.strip_suffix("_face")?))
        .or_else(|| {
            let words = name.replace(['_', '-'], " ");
            emojis::iter().find(|emoji| emoji.name() == words)
        })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_of_emoji_are_replaced_except_in_code() {
        for (text, expected) in [
            (":tea::+1: :wave::skin-tone-4:!", "🍵👍 👋🏽!"),
            (":thinking_face: :face_with_rolling_eyes:", "🤔 🙄"),
            (":+1_medium_dark_skin_tone:", "👍🏾"),
            ("`:tea:` ```\n:tea:\n``` :tea:", "`:tea:` ```\n:tea:\n``` 🍵"),
        ] {
            assert_eq!(with_emoji(text), expected);
        }
        for text in [
            "10:100:3",
            ":our-logo:",
            "a::b ::",
            ":tea",
            ":é:",
            ":wave::skin-tone-é",
            ":",
        ] {
            assert_eq!(with_emoji(text), text);
        }
        assert_eq!(reaction_key("our-logo"), ":our-logo:");
    }
}

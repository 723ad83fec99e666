//! The text of a message. Its mentions of people and channels stay references until their names here are known.

use std::collections::BTreeSet;

use emojis::{Emoji, SkinTone};
use quorate_names::standard_emoji;
use quorate_state_machine::chat::previews::links;
use serde::{Deserialize, Serialize};

use super::model::PersonId;
use crate::import::markup::{self, Form, Piece, Style, markdown};

/// The longest word that is looked up as the name of an emoji.
const SHORTCODE_BYTES_MAX: usize = 100;

/// Finds an emoji by a name that has no skin tone.
pub(super) type FindEmoji<'a> = &'a mut dyn FnMut(&str) -> Option<&'static Emoji>;

#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct Text {
    /// The text for a message that is stored as plain text. It keeps the other system's signs.
    spans: Vec<Span>,
    /// The same text with its formatting, if it has markup.
    #[serde(skip_serializing_if = "Option::is_none")]
    pieces: Option<Vec<Piece>>,
}

#[derive(Debug, Serialize, Deserialize)]
enum Span {
    Plain(String),
    Mention(PersonId),
    /// The id of a channel, and the text that stands for it.
    Channel(String, String),
}

impl From<&str> for Text {
    fn from(text: &str) -> Self {
        Self {
            spans: vec![Span::Plain(text.to_owned())],
            pieces: None,
        }
    }
}

impl Text {
    /// Joins the parts that are not blank.
    pub(super) fn join(parts: impl IntoIterator<Item = Text>, between: &str) -> Text {
        let mut text = Text::default();
        for part in parts.into_iter().filter(|part| !part.is_blank()) {
            if !text.spans.is_empty() {
                text.push(between);
            }
            text.append(part);
        }
        text
    }

    pub(super) fn is_blank(&self) -> bool {
        self.spans
            .iter()
            .all(|span| matches!(span, Span::Plain(plain) if plain.trim().is_empty()))
    }

    pub(super) fn append(&mut self, other: Text) {
        if self.pieces.is_some() || other.pieces.is_some() {
            let mut pieces = self.pieces.take().unwrap_or_else(|| self.pieces());
            pieces.extend(other.pieces());
            self.pieces = Some(pieces);
        }
        self.spans.extend(other.spans);
    }

    pub(super) fn push(&mut self, text: &str) {
        if let Some(pieces) = &mut self.pieces {
            pieces.push(Piece::words(text));
        }
        match self.spans.last_mut() {
            Some(Span::Plain(last)) => last.push_str(text),
            _ => self.spans.push(Span::Plain(text.to_owned())),
        }
    }

    pub(super) fn mention(&mut self, person: PersonId) {
        if let Some(pieces) = &mut self.pieces {
            pieces.push(Piece::mention(person));
        }
        self.spans.push(Span::Mention(person));
    }

    pub(super) fn channel(&mut self, id: &str, text: &str) {
        if let Some(pieces) = &mut self.pieces {
            pieces.push(Piece::channel(id, text));
        }
        self.spans.push(Span::Channel(id.to_owned(), text.to_owned()));
    }

    /// Names each channel as `#ROOM` if it has a room, and returns those rooms.
    pub(super) fn link_rooms<'a>(&mut self, room_of: impl Fn(&str) -> Option<&'a str>) -> BTreeSet<&'a str> {
        // The plain text does not tell code from prose, so the formatted one decides if there is one.
        let is_plain = self.pieces.is_none();
        let in_spans = self.spans.iter_mut().filter_map(|span| match span {
            Span::Channel(id, text) => Some((&*id, text, is_plain)),
            _ => None,
        });
        let in_pieces = self.pieces.iter_mut().flatten();
        let in_pieces = in_pieces.filter_map(|piece| Some((piece.channel.as_ref()?, &mut piece.text, true)));
        let mut rooms = BTreeSet::new();
        for (id, text, is_link) in in_spans.chain(in_pieces) {
            if let Some(room) = room_of(id) {
                *text = format!("#{room}");
                rooms.extend(is_link.then_some(room));
            }
        }
        rooms
    }

    /// Replaces the names of the emoji that `find` knows, except in code.
    pub(super) fn replace_emoji(&mut self, find: FindEmoji<'_>) {
        for span in &mut self.spans {
            if let Span::Plain(plain) = span {
                *plain = with_emoji_of(plain, find);
            }
        }
        for piece in self.pieces.iter_mut().flatten() {
            if piece.style.form == Form::Words {
                piece.text = with_emoji_of(&piece.text, find);
            }
        }
    }

    /// Returns whether the text has `@channel` or `@everyone` outside of code.
    pub(super) fn mentions_room(&self) -> bool {
        let has_word = |text: &str| {
            let mut words = text.split(|c: char| !c.is_alphanumeric() && !"@-`".contains(c));
            words.any(|word| ["@channel", "@everyone"].contains(&word))
        };
        let is_prose = |piece: &Piece| matches!(piece.style.form, Form::Words | Form::Markdown);
        self.pieces()
            .iter()
            .any(|piece| is_prose(piece) && has_word(&piece.text))
    }

    pub(super) fn pieces(&self) -> Vec<Piece> {
        let plain = self.spans.iter().map(|span| match span {
            Span::Plain(plain) => Piece::words(plain),
            Span::Mention(person) => Piece::mention(*person),
            Span::Channel(id, text) => Piece::channel(id, text),
        });
        self.pieces.clone().unwrap_or_else(|| plain.collect())
    }

    /// Sets the formatted text.
    pub(super) fn with_pieces(self, pieces: Vec<Piece>) -> Text {
        Text {
            pieces: Some(markup::merged(pieces)),
            ..self
        }
    }

    /// Changes the style of the whole text.
    pub(super) fn styled(self, change: impl Fn(&mut Style)) -> Text {
        let mut pieces = self.pieces();
        for piece in &mut pieces {
            change(&mut piece.style);
        }
        self.with_pieces(pieces)
    }

    pub(super) fn has_markup(&self) -> bool {
        self.pieces.is_some()
    }

    /// Appends `text`. At each `@` or `<` that starts a word, `mention_at` gets the rest of the text. It returns the
    /// length of the mention that starts there, and the person.
    pub(super) fn push_with_mentions(&mut self, text: &str, mention_at: impl Fn(&str) -> Option<(usize, PersonId)>) {
        let (mut end, mut links) = (0, links::find_also_in_code(text).peekable());
        for (at, _) in text.match_indices(['@', '<']) {
            while links.next_if(|link| link.end() <= at).is_some() {}
            if at >= end
                && (text[at..].starts_with('<') || !text[..at].ends_with(|c: char| c.is_ascii_alphanumeric()))
                && links.peek().is_none_or(|link| at < link.start)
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
        self.pieces().into_iter().filter_map(|piece| piece.person)
    }

    /// Like `render`, in Markdown. The plain text `after` follows.
    pub(super) fn markdown<'a>(&self, name_of: impl Fn(PersonId) -> &'a str, after: &str) -> String {
        let mut pieces = self.pieces();
        for piece in &mut pieces {
            piece.channel = None;
            if let Some(person) = piece.person.take() {
                piece.text = format!("@{}", name_of(person));
            }
        }
        pieces.extend([Piece::words("\n"), Piece::words(after)]);
        markdown::write(pieces)
    }

    /// Returns the text with `@` and the user's name for each mention.
    pub(super) fn render<'a>(&self, name_of: impl Fn(PersonId) -> &'a str) -> String {
        let mut text = String::new();
        for span in &self.spans {
            match span {
                Span::Plain(plain) | Span::Channel(_, plain) => text.push_str(plain),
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
    reaction_key_of(name, &mut standard_emoji)
}

pub(super) fn reaction_key_of(name: &str, find: FindEmoji<'_>) -> String {
    emoji(name, find).map_or_else(|| format!(":{name}:"), |emoji| emoji.as_str().to_owned())
}

/// Replaces names such as `:tea:` with their emoji, except between backticks and in addresses, paths and times.
pub(super) fn with_emoji(text: &str) -> String {
    with_emoji_of(text, &mut standard_emoji)
}

pub(super) fn with_emoji_of(text: &str, find: FindEmoji<'_>) -> String {
    let (mut done, mut is_code) = (String::with_capacity(text.len()), false);
    for part in text.split_inclusive(|c: char| !c.is_ascii_graphic() || "`<>|".contains(c)) {
        let (before, after) = (
            part.split(':').next().unwrap_or_default(),
            part.rsplit(':').next().unwrap_or_default(),
        );
        let is_technical = before.ends_with(|c: char| c.is_ascii_alphanumeric() || "[/=$".contains(c))
            || part[before.len()..].starts_with("::")
            || after.starts_with(|c: char| c.is_ascii_digit() || c == '/');
        match is_code || is_technical {
            true => done.push_str(part),
            false => done.push_str(&with_all_emoji(part, find)),
        }
        is_code ^= part.ends_with('`');
    }
    done
}

/// Replaces the names of emoji also in code and addresses.
pub(super) fn with_all_emoji(text: &str, find: FindEmoji<'_>) -> String {
    let (mut done, mut rest) = (String::with_capacity(text.len()), text);
    while let Some(at) = rest.find(':') {
        done.push_str(&rest[..at]);
        rest = &rest[at..];
        let may_start = !done.ends_with(|c: char| c.is_ascii_alphanumeric());
        let (replacement, bytes) = may_start.then(|| emoji_at(rest, find)).flatten().unwrap_or((":", 1));
        done.push_str(replacement);
        rest = &rest[bytes..];
    }
    done + rest
}

/// Returns the emoji whose name is at the start of `text`, and the length of the name with its colons.
fn emoji_at(text: &str, find: FindEmoji<'_>) -> Option<(&'static str, usize)> {
    const TONE: &str = "::skin-tone-";
    let mut end = 1 + text[1..].find(|c: char| !c.is_ascii_alphanumeric() && !"_+-".contains(c))?;
    if text[end..].starts_with(TONE) {
        end += TONE.len() + 1;
    }
    let name = text.get(..=end)?.strip_suffix(':')?;
    Some((emoji(&name[1..], find)?.as_str(), end + 1))
}

/// Finds an emoji by its name, with a skin tone as Slack or Mattermost writes it. One with two tones loses them.
fn emoji(name: &str, find: FindEmoji<'_>) -> Option<&'static Emoji> {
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
            return emoji(name, find).map(|plain| plain.with_skin_tone(tone).unwrap_or(plain));
        }
    }
    find(name.split_once("::skin-tone-").map_or(name, |(name, _)| name))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_of_emoji_are_replaced_except_in_code() {
        for (text, expected) in [
            (":tea::+1: :wave::skin-tone-4:!", "🍵👍 👋🏽!"),
            (":thinking_face: :face_with_rolling_eyes:", "🤔 🙄"),
            (":flag-de: :large_green_circle: :hugging_face:", "🇩🇪 🟢 🤗"),
            (
                ":male-cook: :man-boy: :left-facing_fist:",
                "👨\u{200d}🍳 👨\u{200d}👦 🤛",
            ),
            (":+1_medium_dark_skin_tone:", "👍🏾"),
            ("`:tea:` ```\n:tea:\n``` :tea:", "`:tea:` ```\n:tea:\n``` 🍵"),
        ] {
            assert_eq!(with_emoji(text), expected);
        }
        for text in [
            "10:100:3",
            "2001:db8::100:1 ::a:b std::link::x a[:100:] https://a.test/:x:/r",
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

//! Custom emoji: names for [pictures](crate::chat::files::pictures). Texts and reactions hold only `:name:`, and clients look
//! the name up. So they show the picture from the time the emoji exists, and stay readable without it.
//!
//! An emoji and its aliases share one file, and belong to the user who uploaded it.

use crate::chat::files::pictures::{self, PICTURES};
pub use crate::chat::files::pictures::{PICTURE_BYTES_MAX, PICTURE_SIDE_MAX};
use crate::chat::files::{FileId, FileRow};
use crate::chat::reactions::KEY_BYTES_MAX;
use crate::engine::prelude::*;
use crate::lists::refusals::team::TeamRefusal;
use crate::lists::totals::{self, Total};
use crate::names;
use crate::policy::{UserSearch, quota};

/// The maximum number of emoji, including aliases. Further ones are refused, as for the next two limits.
pub const EMOJI_MAX: u64 = 20_000;
/// The maximum for a user who has a share.
pub const USER_EMOJI_MAX: u64 = 500;
pub const PICTURE_NAMES_MAX: usize = 20;
/// The maximum number of names that one query looks up.
pub const LOOKUP_MAX: usize = 100;

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct EmojiRow {
    file: FileId,
    maker: UserId,
    alias_of: Option<String>,
    created_at_ms: u64,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Encode, Decode)]
pub(crate) struct EmojiCountRow(pub(crate) u64);

/// It outlives the user until their last emoji is deleted.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Encode, Decode)]
pub(crate) struct UserEmojiRow(u64);

/// An entry in the index of emoji by their maker. All data is in the key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct MadeEmojiRow {}

/// Checks a name, which must also fit into a reaction with its two colons.
pub fn check_name(name: &str) -> Result<(), Rejection> {
    names::check_length("emoji", name, KEY_BYTES_MAX - 2)?;
    // Fixed ranges, because what counts as a letter depends on the build's version of Unicode.
    let is_allowed = |sign| {
        matches!(sign, 'a'..='z' | '0'..='9' | '_' | '+' | '-' | '\'' | 'ß'..='ö' | 'ø'..='ɏ' | 'ά'..='ώ' | 'а'..='џ' | 'ґ')
            || matches!(sign, 'ぁ'..='ゖ' | 'ァ'..='ヺ' | 'ー' | '々' | '一'..='\u{9fff}' | '가'..='힣')
    };
    let detail = "emoji: a name may have only lower-case letters, digits and the signs _ + - '";
    match name.chars().all(is_allowed) {
        true => Ok(()),
        false => Err(Rejection::new(Code::BadRequest, detail)),
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub enum Picture {
    /// The id of a picture that the caller has uploaded.
    File(String),
    AliasOf(String),
}

/// Adds an emoji. If its file is an emoji already, the name becomes an alias. Does nothing if the name has that file.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct AddEmoji {
    pub name: String,
    pub picture: Picture,
}

impl Rules for AddEmoji {
    const PROPERTIES: Properties = Properties::new(PICTURES, Guests::Refused);
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::of(AuditAction::AddEmoji).name(&self.name)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        check_name(&self.name)?;
        match &self.picture {
            Picture::File(id) => id.parse::<FileId>().map(drop),
            Picture::AliasOf(name) => check_name(name),
        }
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        let (read, key) = (context.read(), at::Emoji { name: &self.name });
        let original = match &self.picture {
            Picture::File(_) => None,
            Picture::AliasOf(name) => file_to_change(context, name)?,
        };
        context.check_conditions(None)?;
        let picture = match &self.picture {
            Picture::File(id) => pictures::require_own(context, id.parse().expect("`check` has parsed the id"))?,
            Picture::AliasOf(_) => original.ok_or(TeamRefusal::UnknownOriginal)?,
        };
        let (file, user, names) = (picture.file.id, picture.sender, &picture.uses.0.emoji);
        if let Some(known) = read.row(key)? {
            TeamRefusal::EmojiExists.unless(known.file == file)?;
            return Ok(Applied::new(Changed));
        }
        let EmojiCountRow(all) = read.row(at::EmojiCount {})?.unwrap_or_default();
        let UserEmojiRow(own) = read.row(at::UserEmoji { user })?.unwrap_or_default();
        TeamRefusal::TooManyEmojiNames.unless(names.len() < PICTURE_NAMES_MAX)?;
        TeamRefusal::TooManyEmoji.unless(all < EMOJI_MAX)?;
        TeamRefusal::TooManyOwnEmoji.unless(own < USER_EMOJI_MAX || !totals::has_share(context))?;
        Total::Emoji.check_share(context, all as usize, || Ok(own as usize))?;
        quota::charge_messages(context, 1, 0)?;
        let row = EmojiRow {
            file,
            maker: user,
            alias_of: names.first().cloned(),
            created_at_ms: context.wall_ms,
        };
        context.put(key, &row);
        context.put(at::MadeEmoji { user, name: &self.name }, &MadeEmojiRow {});
        context.put(at::EmojiCount {}, &EmojiCountRow(all + 1));
        context.put(at::UserEmoji { user }, &UserEmojiRow(own + 1));
        pictures::change_uses(context, file, |uses| uses.emoji.push(self.name))?;
        Ok(Applied::new(Changed))
    }
}

/// Deletes an alias, or an emoji with its aliases. For its maker and for admins.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct DeleteEmoji {
    pub name: String,
}

impl Rules for DeleteEmoji {
    const PROPERTIES: Properties = Properties::new(PICTURES, Guests::Allowed).frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::of(AuditAction::DeleteEmoji).name(&self.name)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        check_name(&self.name)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Deleted>, Stop> {
        let picture = file_to_change(context, &self.name)?.ok_or(TeamRefusal::NoEmoji)?;
        context.check_conditions(None)?;
        let names = match picture.uses.0.emoji {
            all if all.first() == Some(&self.name) => all,
            _ => vec![self.name],
        };
        remove_names(context, picture.sender, &names)?;
        pictures::change_uses(context, picture.file.id, |uses| {
            uses.emoji.retain(|name| !names.contains(name));
        })?;
        Ok(Applied::new(Deleted))
    }
}

/// Returns the file of an emoji whose names the caller may change, or `None` if there is no such emoji.
fn file_to_change<V: View>(context: &Context<'_, V>, name: &str) -> Result<Option<FileRow>, Stop> {
    let (read, who) = (context.read(), &context.caller);
    let Some(EmojiRow { file, maker, .. }) = read.row(at::Emoji { name })? else {
        return Ok(None);
    };
    TeamRefusal::EmojiOfAnother.unless(maker == who.id || who.is_admin())?;
    Ok(Some(read.require(at::File { file })?))
}

/// Deletes emoji of one maker. The calling code takes care of their file.
pub(crate) fn remove_names<V: View>(context: &mut Context<'_, V>, user: UserId, names: &[String]) -> Result<(), Fatal> {
    if names.is_empty() {
        return Ok(());
    }
    for name in names {
        context.delete(at::Emoji { name });
        context.delete(at::MadeEmoji { user, name });
    }
    let EmojiCountRow(all) = context.read().require(at::EmojiCount {})?;
    let UserEmojiRow(own) = context.read().require(at::UserEmoji { user })?;
    context.put(at::EmojiCount {}, &EmojiCountRow(all - names.len() as u64));
    match own - names.len() as u64 {
        0 => context.delete(at::UserEmoji { user }),
        own => context.put(at::UserEmoji { user }, &UserEmojiRow(own)),
    }
    Ok(())
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Emoji {
    pub name: String,
    pub file: FileId,
    pub alias_of: Option<String>,
    /// `None` if the maker was deleted, or is another user and the caller may not list users.
    pub created_by: Option<String>,
    pub created_at_ms: u64,
}

/// Lists emoji. For every user, because guests read messages with them too.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ListEmoji {
    /// A page of all, ordered by name.
    Page { after: Option<String>, limit: u32 },
    /// Those of these names that exist.
    Named(Vec<String>),
    /// A page of those that the caller has made, ordered by name.
    Own { after: Option<String>, limit: u32 },
}

impl TypedQuery for ListEmoji {
    type Answer = ListPage<Emoji>;

    fn is_for_apps() -> bool {
        true
    }

    fn may_take_long(&self) -> bool {
        matches!(self, Self::Page { limit, .. } | Self::Own { limit, .. } if is_long(*limit))
    }

    fn check(&self) -> Result<(), Rejection> {
        match self {
            Self::Page { limit, .. } | Self::Own { limit, .. } => check_limit(*limit),
            Self::Named(names) if names.len() > LOOKUP_MAX => {
                let detail = format!("name: at most {LOOKUP_MAX} emoji can be looked up at once");
                Err(Rejection::new(Code::BadRequest, detail))
            }
            // A client asks for whatever stands between colons, so most names that no emoji can have are just not found.
            Self::Named(names) => names.iter().try_for_each(|name| names::check("name", name)),
        }
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<ListPage<Emoji>, Stop> {
        let entity = |name: &str, row: EmojiRow| -> Result<Emoji, Fatal> {
            let is_known = row.maker == who.id || who.rights.find_users == UserSearch::All;
            Ok(Emoji {
                name: name.to_owned(),
                file: row.file,
                alias_of: row.alias_of,
                created_by: read.name_of(row.maker)?.filter(|_| is_known),
                created_at_ms: row.created_at_ms,
            })
        };
        match self {
            Self::Page { after, limit } => {
                let after = after.as_deref().map(|name| at::Emoji { name }.encode(read.space));
                let item = |key: &[u8], value: &[u8]| {
                    entity(at::Emoji::decode(key)?.name, EmojiRow::from_bytes(value)?).map(Some)
                };
                let all = KeyGroup::all::<at::Emoji>();
                Ok(list(read, all, after, *limit, item, |last: &Emoji| last.name.clone())?)
            }
            Self::Own { after, limit } => {
                let user = who.id;
                let after = after
                    .as_deref()
                    .map(|name| at::MadeEmoji { user, name }.encode(read.space));
                let item = |key: &[u8], _: &[u8]| {
                    let name = at::MadeEmoji::decode(key)?.name;
                    entity(name, read.require(at::Emoji { name })?).map(Some)
                };
                let own = KeyGroup::of::<at::MadeEmoji>(user);
                Ok(list(read, own, after, *limit, item, |last: &Emoji| last.name.clone())?)
            }
            Self::Named(names) => {
                let mut items = Vec::new();
                for name in names.iter() {
                    if let Some(row) = read.row(at::Emoji { name })? {
                        items.push(entity(name, row)?);
                    }
                }
                Ok(ListPage { items, next: None })
            }
        }
    }
}

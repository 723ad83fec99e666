//! Why an import leaves something out, and what the user can do about it.

/// `because` is a key of the JSON output.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Reason {
    pub(super) because: &'static str,
    pub(super) advice: &'static str,
}

/// A reason, with details that apply to one thing only. They never quote a link, which may hold a token.
#[derive(Debug)]
pub(super) struct Miss {
    pub(super) reason: Reason,
    pub(super) detail: String,
}

impl Reason {
    pub(super) fn with(self, detail: impl ToString) -> Miss {
        Miss {
            reason: self,
            detail: detail.to_string(),
        }
    }
}

impl From<Reason> for Miss {
    fn from(reason: Reason) -> Self {
        reason.with("")
    }
}

const fn reason(because: &'static str, advice: &'static str) -> Reason {
    Reason { because, advice }
}

const NOT_LOST: &str = "Nothing is lost.";
const STAYS_DELETED: &str = "What was deleted here stays deleted.";
const EXPORT_AGAIN: &str = "The export may be damaged. Export again, and import the new export.";
const ADD_TO_EXPORT: &str = "Put the files into the export, and import again.";
const TRY_LATER: &str = "Import again later with --download. That adds what is missing.";
const BY_HAND: &str = "Add it by hand if it matters.";

pub(super) const REFUSED: Reason = reason(
    "the cluster refused it",
    "Standard error has each refusal. Remove its cause, such as a limit or a quota, and import again.",
);
pub(super) const OLD_CLUSTER: Reason = reason(
    "the cluster's version is too low",
    "Finish the upgrade of all nodes, and import again.",
);

// ---- People and rooms ----

pub(super) const ERASED: Reason = reason("an admin has erased the user", STAYS_DELETED);
pub(super) const ERASED_NAMESAKE: Reason = reason(
    "an admin has erased a user of that name (if that was another person, see --namesake)",
    "If they are different people, import again with --namesake ID.",
);
pub(super) const DELETED_USER: Reason = reason(
    "the user was deleted (see --recreate)",
    "To bring the person back, import again with --recreate NAME.",
);
pub(super) const DELETED_ROOM: Reason = reason(
    "its room was deleted (see --recreate)",
    "To bring the channel back, import again with --recreate NAME.",
);
pub(super) const MAY_BE_PRIVATE: Reason = reason(
    "its room is public, but the channel may not be; name it in --public if it is",
    "If everybody may read the channel, import again with --public CHANNEL.",
);
pub(super) const NOW_PRIVATE: Reason = reason(
    "the channel has become private, but its room is public",
    "To get a private room, delete the public one, and import again with --recreate NAME.",
);
pub(super) const NOW_A_CHANNEL: Reason = reason(
    "the conversation has become a channel, but the members of its group chat are fixed",
    "To get a room, delete the group chat, and import again with --recreate NAME.",
);
pub(super) const OTHER_MEMBERS: Reason = reason(
    "the conversation has other members than its chat, whose members are fixed",
    "To copy the whole conversation to the chat of its present members, import again with --recreate NAME.",
);
pub(super) const EMPTY_CONVERSATION: Reason = reason("it is a direct conversation without messages", NOT_LOST);
pub(super) const UNKNOWN_OWNER: Reason = reason(
    "the export does not show whose chat it is; export the whole account with its personal information",
    "Import the new export.",
);
pub(super) const ARCHIVED: Reason = reason(
    "its room was archived here",
    "Take the room out of the archive, and import again.",
);

// ---- Messages, reactions and pins ----

pub(super) const ONLY_A_LOG: Reason = reason("it only logs an edit or a deletion", NOT_LOST);
pub(super) const ONLY_A_POINTER: Reason = reason("it only points to the first message of a thread", NOT_LOST);
pub(super) const TWICE: Reason = reason("the export has it twice", NOT_LOST);
pub(super) const EMPTY: Reason = reason("it has no text and no file", NOT_LOST);
pub(super) const UNSUPPORTED: Reason = reason(
    "Telegram Desktop did not export its content; export again with a newer version",
    "Import the new export.",
);
pub(super) const NO_TIME: Reason = reason("it has no valid time", EXPORT_AGAIN);
pub(super) const NO_ID: Reason = reason("it has no valid id", EXPORT_AGAIN);
pub(super) const SAME_ID: Reason = reason(
    "another message has the same id",
    "If the export is of another server or account, import it with --source NAME.",
);
pub(super) const EXPIRED: Reason = reason("it is older than what the room's retention keeps", STAYS_DELETED);
pub(super) const OTHER_SENDER: Reason = reason(
    "the stored message has another sender",
    "Edit the message by hand if it matters.",
);
pub(super) const UNNAMED_REACTORS: Reason = reason(
    "the export does not say who reacted",
    "Nothing can be done, because a reaction needs a user.",
);
pub(super) const NO_MEMBER: Reason = reason(
    "the user is not a member of the room",
    "Nothing can be done, because only members can react there.",
);
pub(super) const REMOVED: Reason = reason("it was removed after an earlier import", STAYS_DELETED);

// ---- Files, avatars and emoji ----

pub(super) const NOT_IN_EXPORT: Reason = reason("the export does not contain it", ADD_TO_EXPORT);
pub(super) const ONLY_A_LINK: Reason = reason(
    "the export has only a link to it",
    "Import again with --download, while the workspace still exists. That adds what is missing.",
);
pub(super) const OUTSIDE: Reason = reason("its path leads outside the export", ADD_TO_EXPORT);
pub(super) const SINGLE_FILE: Reason = reason(
    "only one file was given, and not the export's folder",
    "Import again, and name the folder.",
);
pub(super) const SAVED_PAGE: Reason = reason(
    "the export has a sign-in page in its place",
    "Import again with --download.",
);
pub(super) const CUT: Reason = reason(
    "its content is cut short",
    "Import again with --download, or with the whole file in the export. If the file is whole, add it by hand.",
);
pub(super) const EXTERNAL: Reason = reason(
    "it is kept in another service",
    "Its message has the link. Keep that service, or move the file by hand.",
);
pub(super) const DELETED_THERE: Reason = reason("it was deleted in Slack", "Nothing can be done.");
pub(super) const HIDDEN: Reason = reason(
    "Slack's free plan hides it",
    "Export again with a paid plan, and import the new export with --download.",
);
pub(super) const HUGE: Reason = reason("it is larger than 4 GiB", "Share it in another way.");
pub(super) const TOO_MANY_FILES: Reason = reason("its message has too many files", BY_HAND);
pub(super) const MAY_BE_REMOVED: Reason = reason(
    "it may have been removed from its message here",
    "What was deleted here stays deleted. If nobody has removed it, add it by hand.",
);
pub(super) const CHANGED: Reason = reason("its message was changed during the import", "Import again.");
pub(super) const NO_PICTURE: Reason = reason("it is no picture", BY_HAND);
pub(super) const LARGE_PICTURE: Reason = reason("the picture is too large", "Add a smaller one by hand.");
pub(super) const BAD_EMOJI_NAME: Reason = reason("no emoji can have this name", "Add it by hand with another name.");
pub(super) const STANDARD_EMOJI: Reason = reason("a standard emoji has this name", "Add it by hand with another name.");
pub(super) const NO_ORIGINAL: Reason = reason(
    "it is another name for an emoji that is unknown or left out",
    "Texts and reactions show the name. Add a picture with that name if it matters.",
);
pub(super) const UNKNOWN_EMOJI: Reason = reason(
    "no known emoji has this name",
    "Standard error has the names, and texts and reactions show them. Add pictures with these names if they matter.",
);
pub(super) const NO_EMOJI_LIST: Reason = reason(
    "the export has no list of custom emoji",
    "Import again with --download, and with a token that has the scope emoji:read in --slack-token-file.",
);
pub(super) const EMOJI_LIST_FAILED: Reason = reason(
    "Slack did not list the custom emoji",
    "Check that the token is valid and has the scope emoji:read, and import again.",
);

// ---- Downloads ----

pub(super) const BAD_LINK: Reason = reason("its link is invalid", ADD_TO_EXPORT);
pub(super) const PRIVATE_ADDRESS: Reason = reason(
    "its link leads to an address that is not public",
    "Only if you trust both the export and that address, import again with --download-allow NETWORK.",
);
pub(super) const SIGN_IN: Reason = reason(
    "its link needs a sign-in",
    "Import a new export, whose links are valid. Or give --slack-token-file, with a token that has the scope \
     files:read and whose user can see the file.",
);
pub(super) const GONE: Reason = reason("its link leads to no file", ADD_TO_EXPORT);
pub(super) const TOO_LARGE: Reason = reason(
    "it is larger than --download-bytes-max",
    "Raise that limit and the nodes' --file-bytes-max, and import again.",
);
pub(super) const BUSY: Reason = reason("its server asked for too long a pause", TRY_LATER);
pub(super) const FAILED: Reason = reason("its download failed", TRY_LATER);

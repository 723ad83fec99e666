use super::*;

/// Parses a line, and describes the result as `<nick> text`, `* nick text`, `event` or `unknown`.
fn said(line: &str) -> String {
    match parse(line).kind {
        LineKind::Text { nick, text } => format!("<{nick}> {text}"),
        LineKind::Action { nick, text } => format!("* {nick} {text}"),
        LineKind::Event => "event".to_owned(),
        LineKind::Unknown => "unknown".to_owned(),
    }
}

#[track_caller]
fn assert_said(lines: &[(&str, &str)]) {
    for (line, expected) in lines {
        assert_eq!(said(line), *expected, "{line:?}");
    }
}

#[test]
fn znc() {
    assert_said(&[
        ("[07:15:02] <kim> tide's out", "<kim> tide's out"),
        ("[07:15:02] * kim rows", "* kim rows"),
        ("[07:15:02] *** Joins: lee (~lee@host.example)", "event"),
        ("[07:15:02] *** kim sets mode: +o lee", "event"),
        ("[07:15:02] -kim- boat leaves", "event"),
    ]);
}

#[test]
fn irssi() {
    assert_said(&[
        ("--- Log opened Thu Feb 29 07:15:00 2024", "event"),
        ("07:15 <@kim> tide's out", "<kim> tide's out"),
        ("07:15 < lee> yes", "<lee> yes"),
        (
            "07:15  * kim has joined in the singing",
            "* kim has joined in the singing",
        ),
        ("07:15 -!- lee [~lee@host.example] has quit [Quit: ]", "event"),
        ("07:15 -kim:#quay- boat leaves", "event"),
        ("--- Day changed Fri Mar 01 2024", "event"),
    ]);
}

#[test]
fn weechat() {
    assert_said(&[
        ("2024-02-29 07:15:02\t@kim\ttide's\tout", "<kim> tide's\tout"),
        ("2024-02-29 07:15:02\t *\tkim rows", "* kim rows"),
        (
            "2024-02-29 07:15:02\t-->\tlee (~lee@host.example) has joined #quay",
            "event",
        ),
        ("2024-02-29 07:15:02\t--\tMode #quay [+o lee] by kim", "event"),
        ("2024-02-29 07:15:02\t\t****  Beginning of log  ****", "event"),
    ]);
}

#[test]
fn hexchat() {
    assert_said(&[
        ("**** BEGIN LOGGING AT Thu Feb 29 07:15:00 2024", "event"),
        ("Feb 29 07:15:02 <kim>\ttide's out", "<kim> tide's out"),
        ("Feb 29 07:15:02 *\tkim rows", "* kim rows"),
        ("Feb 29 07:15:02 *\tNow talking on #quay", "event"),
        ("Feb 29 07:15:02 *\tlee (~lee@host.example) has joined", "event"),
        ("Feb 29 07:15:02 *\tlee has quit (Quit: )", "event"),
        ("Feb 29 07:15:02 -kim-\tboat leaves", "event"),
    ]);
}

#[test]
fn mirc() {
    assert_said(&[
        ("Session Start: Thu Feb 29 07:15:00 2024", "event"),
        ("Session Ident: #quay", "event"),
        ("[07:15] <@kim> tide's out", "<kim> tide's out"),
        ("[07:15] * kim rows", "* kim rows"),
        ("[07:15] * Now talking in #quay", "event"),
        ("[07:15] * lee (~lee@host.example) Quit (Quit: )", "event"),
        ("[07:15] * lee is now known as lee2", "event"),
        // Lines with mIRC's colour codes.
        ("\u{3}03[07:15] * lee (~lee@host.example) has joined #quay", "event"),
        ("[07:15] <\u{3}4@\u{2}kim\u{f}> \u{3}04red", "<kim> \u{3}04red"),
        ("\u{3}06[07:15] * kim rows", "* kim rows"),
    ]);
}

#[test]
fn eggdrop() {
    assert_said(&[
        ("[00:00] --- Thu Feb 29 2024", "event"),
        ("[07:15] <kim> tide's out", "<kim> tide's out"),
        ("[07:15] Action: kim rows", "* kim rows"),
        ("[07:15] lee (~lee@host.example) joined #quay.", "event"),
        ("[07:15] lee (~lee@host.example) left irc: Quit: ", "event"),
        ("[07:15] #quay: mode change '+o lee' by kim!~kim@host.example", "event"),
        ("[07:15] Nick change: lee -> lee2", "event"),
    ]);
    let midnight = parse("[00:00] --- Thu Feb 29 2024").stamp;
    assert_eq!(midnight.time_of_day, Some(0));
    assert!(midnight.day.is_some());
}

#[test]
fn raw_format_lines_parse_the_same() {
    assert_said(&[
        ("[07:15] <kim>  two blanks ", "<kim>  two blanks "),
        ("[07:15] <kim[] > padded", "<kim[]> padded"),
        ("[07:15] <kim> a > b", "<kim> a > b"),
        ("[07:15] <a b> a nick with a blank", "<a b> a nick with a blank"),
        ("[07:15]  * kim  rows", "* kim  rows"),
        ("[07:15] <kim> ", "<kim> "),
        ("=== lee [~lee@host.example]  has joined #quay []", "event"),
        ("=== lee is now known as lee|away", "event"),
    ]);
}

#[test]
fn signs_before_nicks_are_no_part_of_them() {
    assert_said(&[
        ("[07:15] <+kim> a", "<kim> a"),
        ("[07:15] <~&@%+kim> a", "<kim> a"),
        ("[07:15]  * @kim rows", "* kim rows"),
        // The mode prefixes such as `@` are stripped only from the start of a nick. After the first letter, they are
        // part of the nick.
        ("[07:15] <k@m> a", "<k@m> a"),
        ("[07:15] <@> a", "unknown"),
    ]);
}

#[test]
fn non_breaking_spaces_count_as_spaces() {
    assert_said(&[
        ("[07:15]\u{a0}<kim>\u{a0}high tide", "<kim> high tide"),
        ("[07:15]\u{a0}*\u{a0}kim\u{a0}rows", "* kim rows"),
    ]);
}

#[test]
fn other_formats_are_unknown() {
    for line in [
        "",
        " ",
        "[07:15]",
        "[07:15] ",
        "[07:15] <kim>",
        "[07:15] <kim>text",
        "[07:15] <> nobody",
        "[07:15] the boat has joined",
        "[07:15:02] [main/INFO]: started",
        "<kim> no clock",
        "=== A heading",
        "* a point of a list",
        "{\"text\": \"a\"}",
        "Feb 29 07:15:02 host sshd[17]: session opened",
        "29.02.24, 07:15 - Kim: tide's out",
        "[29.02.24, 07:15:02] Kim: tide's out",
        "2024-02-29 07:15:02 INFO started",
    ] {
        assert_eq!(said(line), "unknown", "{line:?}");
    }
}

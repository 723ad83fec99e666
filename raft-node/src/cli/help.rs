//! Lays out `--help`. Clap itself has only one heading for all commands, and breaks the lines of long examples.

use clap::Command;

/// The first command of each group, and the group's heading. A group ends where the next one begins.
const GROUPS: [(&str, &str); 8] = [
    ("send", "Messages"),
    ("login", "Your account"),
    ("room", "Rooms and users"),
    ("policy", "Administration"),
    ("lock", "For programs"),
    ("init", "Nodes and the cluster"),
    ("backup", "Backups, erasure and recovery"),
    ("completions", "This program"),
];

/// Returns `program` with a help text that lists its commands under the headings of [`GROUPS`].
pub(super) fn in_groups(program: Command) -> Command {
    let heading = |command: &Command| GROUPS.iter().find(|(first, _)| *first == command.get_name());
    let commands: Vec<_> = program.get_subcommands().collect();
    let style = *program.get_styles().get_header();
    let mut template = String::from("{about-with-newline}\n{usage-heading} {usage}\n\n");
    for group in commands.chunk_by(|_, next| heading(next).is_none()) {
        let heading = heading(group[0]).map_or("Commands", |(_, heading)| heading);
        template += &format!("{style}{heading}:{style:#}\n{}\n", list(group));
    }
    template += &format!("{style}Options of every command:{style:#}\n{{options}}");
    with_whole_examples(program, &template)
}

/// Sets the help of `command` to `template`, followed by its examples and notes. Only the notes are wrapped, because a
/// wrapped example does not run when it is pasted. Does the same for all subcommands.
fn with_whole_examples(command: Command, template: &str) -> Command {
    const SUBCOMMAND: &str = "{about-with-newline}\n{usage-heading} {usage}\n\n{all-args}";
    let details = command.get_after_help().map(|text| wrap_notes(&text.to_string()));
    // A template cannot escape a brace, so the unused field `author` supplies it.
    let details = details.unwrap_or_default().replace('{', "{author}");
    command
        .author("{")
        .help_template(format!("{template}\n\n{details}"))
        .mut_subcommands(|below| with_whole_examples(below, SUBCOMMAND))
}

/// Wraps the lines that are not indented to the width of the terminal.
fn wrap_notes(text: &str) -> String {
    const NO_BREAK_SPACE: &str = "\u{a0}";
    let protect = |line: &str| match line.starts_with(' ') {
        true => line.replace(' ', NO_BREAK_SPACE),
        false => line.to_owned(),
    };
    let text: String = join_sentences(text).split_inclusive('\n').map(protect).collect();
    let wrapped = Command::new("").about(text).help_template("{about}").render_help();
    wrapped.to_string().replace(NO_BREAK_SPACE, " ")
}

/// Removes the line breaks inside the sentences of notes. Wrapping such lines again would leave single words on a line.
fn join_sentences(text: &str) -> String {
    let is_note = |line: &str| !line.is_empty() && !line.starts_with(' ');
    let (mut joined, mut lines) = (String::new(), text.lines().peekable());
    while let Some(line) = lines.next() {
        joined += line;
        if let Some(next) = lines.peek() {
            let goes_on = is_note(line) && is_note(next) && !line.ends_with(['.', ':']);
            joined.push(if goes_on { ' ' } else { '\n' });
        }
    }
    joined
}

/// Renders the names and summaries of the commands.
fn list(commands: &[&Command]) -> String {
    Command::new("")
        .subcommands(commands.iter().copied().cloned())
        .disable_help_subcommand(true)
        .help_template("{subcommands}")
        .render_help()
        .ansi()
        .to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_help_shows_each_example_as_it_is_written() {
        fn check(command: &mut Command) {
            if let Some(details) = command.get_after_help().map(ToString::to_string) {
                let help = command.render_help().to_string();
                for example in details.lines().filter(|line| line.starts_with(' ')) {
                    assert!(help.contains(example), "{example}: {help}");
                }
            }
            command.get_subcommands_mut().for_each(check);
        }
        let mut program = in_groups(crate::cli::definition()).term_width(60);
        program.build();
        check(&mut program);
    }

    #[test]
    fn the_help_lists_every_command_once_and_under_a_heading() {
        let mut program = in_groups(crate::cli::definition());
        let names: Vec<_> = program.get_subcommands().map(|it| it.get_name().to_owned()).collect();
        let help = program.render_help().to_string();
        let (commands, options) = help.split_once("Options of every command:").expect(&help);
        assert!(
            options.contains("--endpoints") && options.contains("Exit codes:"),
            "{help}"
        );
        for name in names {
            assert_eq!(commands.matches(&format!("\n  {name} ")).count(), 1, "{name}: {help}");
        }
        for (first, heading) in GROUPS {
            assert!(
                commands.contains(&format!("\n\n{heading}:\n  {first} ")),
                "{heading}: {help}"
            );
        }
        assert!(!commands.contains("Commands:"), "a command is in no group: {help}");
    }

    #[test]
    fn a_sentence_is_wrapped_only_once() {
        let joined = join_sentences("It ends\nall keys.\nExamples:\n  one\n  two\n\nA\n\nB");
        assert_eq!(joined, "It ends all keys.\nExamples:\n  one\n  two\n\nA\n\nB");
    }
}

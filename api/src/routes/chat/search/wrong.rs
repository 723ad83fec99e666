//! Refuses an operator of a search, in English for the person who typed it and in fields for a client.

use quorate_client::wire::SearchProblem;
use quorate_state_machine::Code;

use crate::http::problem::Problem;

const ADVICE: &str = "To search for the word, put it in quotes";

pub(super) enum Wrong {
    UnknownPerson,
    UnknownRoom,
    NoDirectChat,
    /// With the operators that the user may have meant.
    Ambiguous(Vec<String>),
    /// With what the operator needs.
    BadValue(&'static str),
    Repeated,
    Unsupported,
    Negation,
}

impl Wrong {
    pub(super) fn at(self, operator: &str, value: &str) -> Problem {
        let value = value.strip_prefix(['@', '#']).unwrap_or(value);
        let mut problem = SearchProblem::default();
        let (reason, detail) = match self {
            Self::UnknownPerson => ("unknown_person", format!("{operator}: found nobody called \"{value}\"")),
            Self::UnknownRoom => ("unknown_room", format!("{operator}: found no room called \"{value}\"")),
            Self::NoDirectChat => (
                "no_direct_chat",
                format!("{operator}: found no direct messages with {value}"),
            ),
            Self::Ambiguous(choices) => {
                let list = choices.join(", ");
                problem.choices = choices;
                (
                    "ambiguous",
                    format!("\"{value}\" has several matches. Write one of these: {list}"),
                )
            }
            Self::BadValue(needed) => ("bad_value", format!("{operator}: needs {needed}. {ADVICE}")),
            Self::Repeated => ("repeated", format!("a search takes only one {operator}:")),
            Self::Unsupported => (
                "unsupported",
                format!("{operator}: is not possible: use from:, in:, has: or a date. {ADVICE}"),
            ),
            Self::Negation => (
                "negation",
                format!("-{value} is not possible: a search cannot leave messages out. {ADVICE}"),
            ),
        };
        (problem.reason, problem.operator, problem.value) = (reason.into(), operator.into(), value.into());
        Problem::new(Code::Invalid.into(), detail).with_search(problem)
    }
}

//! The namespaces of a Matrix application service: the ids that its regular expressions match.

use quorate_state_machine::matrix::Namespace;
use regex::{Regex, RegexBuilder};

/// The maximum size of a compiled expression.
const COMPILED_BYTES_MAX: usize = 1 << 20;

#[derive(Default)]
pub struct Namespaces(Vec<(Namespace, Regex)>);

impl Namespaces {
    /// # Errors
    /// Returns a message for the operator if an expression is malformed.
    pub fn compile(namespaces: &[Namespace]) -> Result<Self, String> {
        let compile = |namespace: &Namespace| {
            let regex = RegexBuilder::new(&namespace.regex)
                .size_limit(COMPILED_BYTES_MAX)
                .build();
            let regex = regex.map_err(|error| {
                let text = error.to_string();
                format!(
                    "namespaces: {:?}: {}",
                    namespace.regex,
                    text.lines().last().unwrap_or_default()
                )
            })?;
            Ok((namespace.clone(), regex))
        };
        namespaces.iter().map(compile).collect::<Result<_, _>>().map(Self)
    }

    /// Returns whether an expression matches at the beginning of the id, as other Matrix servers have it.
    pub fn contain(&self, id: &str, only_exclusive: bool) -> bool {
        self.0.iter().any(|(namespace, regex)| {
            let is_candidate = id.starts_with(namespace.sigil) && (namespace.is_exclusive || !only_exclusive);
            is_candidate && regex.find(id).is_some_and(|found| found.start() == 0)
        })
    }
}

//! Asks before a step that lowers safety or cannot be undone.

use std::io::{IsTerminal, Write};

use super::exit::Failure;

#[derive(Debug, Clone, Copy, clap::Args)]
pub struct Confirmation {
    /// Go on without asking
    #[arg(long)]
    yes: bool,
}

impl Confirmation {
    /// For a command without `--yes`.
    pub(crate) const ALWAYS: Self = Self { yes: false };

    /// Shows what the step means, and fails unless the user agrees.
    pub fn ask(self, consequence: &str) -> Result<(), Failure> {
        if self.yes {
            return Ok(());
        }
        if !std::io::stdin().is_terminal() {
            return Err(Failure::Usage(format!("{consequence} Add --yes to go on")));
        }
        write!(std::io::stderr(), "{consequence}\nGo on? [y/N] ").map_err(Failure::local)?;
        let mut answer = String::new();
        std::io::stdin().read_line(&mut answer).map_err(Failure::local)?;
        match answer.trim().to_lowercase().as_str() {
            "y" | "yes" => Ok(()),
            _ => Err(Failure::conflict("nothing was changed".to_owned())),
        }
    }
}

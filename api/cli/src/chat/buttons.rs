//! `quorate press`, and the flags that give a message buttons.

use quorate_client::Client;
use quorate_client::wire::{self, Button, ButtonOption};
use serde_json::json;

use crate::terminal::exit::Failure;
use crate::terminal::output::{Output, escape_text};

const EXAMPLES: &str = "Examples:
  quorate send ops 'Deploy?' --button yes=Deploy --button 'no=Not now' --as bot
  quorate send ops 'Where?' --button to=Region --option to=eu=Europe --option to=us=America --as bot
  quorate tail --as bot                          # shows the presses of the bot's buttons
  quorate press ops 17 yes --as alice
  quorate press ops 18 to eu --as alice
  quorate edit ops 17 'Deployed' --no-buttons --as bot

`quorate history` shows each button as [ID=LABEL]. Anybody who may write in the room can press.";

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct Press {
    /// The room that contains the message
    room: String,
    /// The message's number in the room, as shown by `quorate history`
    seq: u64,
    /// The id of the button
    button: String,
    /// The id of the option, if the button is a list
    option: Option<String>,
}

impl Press {
    pub async fn run(self, client: Client, output: &Output) -> Result<(), Failure> {
        let (room, seq, button) = (&self.room, self.seq, &self.button);
        client.press(room, seq, button, self.option.as_deref()).await?;
        let mut pressed = json!({ "room": room, "seq": seq, "button": button });
        if let Some(option) = &self.option {
            pressed["option"] = json!(option);
        }
        output.value(&pressed, || format!("pressed {button} in message {seq} of {room}"))
    }
}

#[derive(Debug, clap::Args)]
pub(super) struct ButtonFlags {
    /// Show a button below the message; may be repeated, for up to 10 buttons. See `quorate press --help`
    #[arg(long, value_name = "ID=LABEL")]
    button: Vec<String>,
    /// Make a button a list, and add this option to it; may be repeated
    #[arg(long, value_name = "BUTTON=ID=LABEL", requires = "button")]
    option: Vec<String>,
}

impl ButtonFlags {
    pub(super) fn parse(&self) -> Result<Vec<Button>, Failure> {
        let mut buttons = Vec::new();
        for text in &self.button {
            let usage = || Failure::Usage(format!("--button {text:?}: write it as ID=LABEL"));
            let (id, label) = text.split_once('=').ok_or_else(usage)?;
            buttons.push(Button::new(id, label));
        }
        for text in &self.option {
            let usage = || {
                Failure::Usage(format!(
                    "--option {text:?}: write it as BUTTON=ID=LABEL, where BUTTON is the id of a --button"
                ))
            };
            let (list, rest) = text.split_once('=').ok_or_else(usage)?;
            let (id, label) = rest.split_once('=').ok_or_else(usage)?;
            let list = buttons.iter_mut().find(|it| it.id == list).ok_or_else(usage)?;
            list.options.push(ButtonOption::new(id, label));
        }
        Ok(buttons)
    }
}

/// Formats a button for the end of its message's line.
pub(super) fn label(button: &Button) -> String {
    let options: Vec<String> = button
        .options
        .iter()
        .map(|it| format!("{}={}", it.id, it.label))
        .collect();
    let colon = if options.is_empty() { "" } else { ": " };
    escape_text(&format!(
        " [{}={}{colon}{}]",
        button.id,
        button.label,
        options.join(", ")
    ))
}

pub(super) fn press_line(press: &wire::Press) -> String {
    let option = press.option.as_ref().map(|id| format!(" {id}")).unwrap_or_default();
    let what = escape_text(&format!("{} pressed {}{option}", press.user, press.button));
    format!(
        "{:>6}  {}  ** {what}",
        press.seq,
        super::history::time(&press.pressed_at)
    )
}

//! Converts buttons and presses to their wire form.

use quorate_client::wire;
use quorate_state_machine::chat::messages::buttons::presses::Press;
use quorate_state_machine::chat::messages::buttons::{self, Button, Style};

use crate::render::time::format_ms;

/// Returns the buttons of a message. Corrupt ones are left out, so that they do not break a whole page.
pub fn of_message(packed: &[u8]) -> Vec<wire::Button> {
    buttons::unpack(packed).into_iter().flatten().map(button).collect()
}

fn button(button: Button) -> wire::Button {
    let mut shown = wire::Button::new(button.id, button.label);
    shown.style = match button.style {
        Style::Plain => None,
        Style::Primary => Some(wire::ButtonStyle::Primary),
        Style::Danger => Some(wire::ButtonStyle::Danger),
    };
    let options = button.options.into_iter();
    shown.options = options.map(|it| wire::ButtonOption::new(it.id, it.label)).collect();
    shown
}

pub(crate) fn press(press: Press) -> wire::Press {
    let mut shown = wire::Press::default();
    (shown.room, shown.seq, shown.rev) = (press.room, press.seq.0, press.rev.0);
    (shown.button, shown.option, shown.message_rev) = (press.button, press.option, press.message_rev.0);
    (shown.user, shown.user_id, shown.pressed_at) = (press.user, press.user_id.0, format_ms(press.at_ms));
    shown
}

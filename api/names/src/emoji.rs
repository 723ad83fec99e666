//! Says which names mean a standard emoji. Imports replace these names, so a custom emoji cannot have one.

use std::collections::HashMap;
use std::sync::LazyLock;

use emojis::Emoji;

/// The names of Slack and Mattermost that follow no rule. The crate `emojis` has only GitHub's.
const IRREGULAR: &str = "\
    airplane_arriving=🛬 badminton_racquet_and_shuttlecock=🏸 bald_person=🧑‍🦲 barely_sunny=🌥️ \
    biohazard_sign=☣️ black_circle_for_record=⏺️ black_left_pointing_double_triangle_with_vertical_bar=⏮️ \
    black_right_pointing_double_triangle_with_vertical_bar=⏭️ \
    black_right_pointing_triangle_with_double_vertical_bar=⏯️ black_square_for_stop=⏹️ compression=🗜️ \
    cricket_bat_and_ball=🏏 curly_haired_person=🧑‍🦱 dagger_knife=🗡️ derelict_house_building=🏚️ \
    double_vertical_bar=⏸️ dove_of_peace=🕊️ drum_with_drumsticks=🥁 eject=⏏️ face_palm=🤦 \
    face_with_cowboy_hat=🤠 face_with_finger_covering_closed_lips=🤫 face_with_one_eyebrow_raised=🤨 \
    face_with_open_mouth_vomiting=🤮 fencer=🤺 field_hockey_stick_and_ball=🏑 first_place_medal=🥇 \
    frame_with_picture=🖼️ golfer=🏌️ grinning_face_with_one_large_and_one_small_eye=🤪 \
    grinning_face_with_star_eyes=🤩 hand_with_index_and_middle_fingers_crossed=🤞 handball=🤾 \
    heavy_heart_exclamation_mark_ornament=❣️ helmet_with_white_cross=⛑️ house_buildings=🏘️ hugging_face=🤗 \
    i_love_you_hand_sign=🤟 ice_hockey_stick_and_puck=🏒 juggling=🤹 keycap_star=*️⃣ kiwifruit=🥝 \
    knife_fork_plate=🍽️ ladybug=🐞 lightning=🌩️ lightning_cloud=🌩️ lower_left_ballpoint_pen=🖊️ \
    lower_left_crayon=🖍️ lower_left_fountain_pen=🖋️ lower_left_paintbrush=🖌️ man-heart-man=👨‍❤️‍👨 \
    man-kiss-man=👨‍❤️‍💋‍👨 man-with-bunny-ears-partying=👯‍♂️ man-wrestling=🤼‍♂️ man_and_woman_holding_hands=👫 \
    man_in_business_suit_levitating=🕴️ man_with_beard=🧔‍♂️ mate_drink=🧉 medal=🎖️ \
    men-with-bunny-ears-partying=👯‍♂️ menorah_with_nine_branches=🕎 mostly_sunny=🌤️ mother_christmas=🤶 \
    octagonal_sign=🛑 om_symbol=🕉️ partly_sunny_rain=🌦️ person_doing_cartwheel=🤸 person_with_ball=⛹️ \
    person_with_blond_hair=👱 person_with_headscarf=🧕 person_with_pouting_face=🙎 racing_motorcycle=🏍️ \
    radioactive_sign=☢️ rain_cloud=🌧️ red_haired_person=🧑‍🦰 reversed_hand_with_middle_finger_extended=🖕 \
    scales=⚖️ scooter=🛴 second_place_medal=🥈 serious_face_with_symbols_covering_mouth=🤬 \
    shocked_face_with_exploding_head=🤯 shopping_trolley=🛒 simple_smile=🙂 sleeping_accommodation=🛌 \
    sleuth_or_spy=🕵️ smiling_face_with_3_hearts=🥰 smiling_face_with_smiling_eyes_and_hand_covering_mouth=🤭 \
    snow_cloud=🌨️ speaking_head_in_silhouette=🗣️ spiral_calendar_pad=🗓️ spiral_note_pad=🗒️ spock-hand=🖖 \
    staff_of_aesculapius=⚕️ sun_small_cloud=🌤️ table_tennis_paddle_and_ball=🏓 the_horns=🤘 \
    third_place_medal=🥉 three_button_mouse=🖱️ thunder_cloud_and_rain=⛈️ tornado_cloud=🌪️ waving_black_flag=🏴 \
    waving_white_flag=🏳️ weight_lifter=🏋️ white_frowning_face=☹️ white_haired_person=🧑‍🦳 \
    wind_blowing_face=🌬️ woman-heart-man=👩‍❤️‍👨 woman-heart-woman=👩‍❤️‍👩 woman-kiss-man=👩‍❤️‍💋‍👨 \
    woman-kiss-woman=👩‍❤️‍💋‍👩 woman-with-bunny-ears-partying=👯‍♀️ woman-wrestling=🤼‍♀️ woman_with_beard=🧔‍♀️ \
    womans_flat_shoe=🥿 women-with-bunny-ears-partying=👯‍♀️ wrestlers=🤼";

/// The emoji by the [`words`] of their Unicode names and their irregular names.
static BY_WORDS: LazyLock<HashMap<String, &'static Emoji>> = LazyLock::new(|| {
    let irregular = IRREGULAR.split(' ').filter_map(|entry| {
        let (name, emoji) = entry.split_once('=')?;
        Some((name, emojis::get(emoji)?))
    });
    let all = emojis::iter().map(|emoji| (emoji.name(), emoji)).chain(irregular);
    all.map(|(name, emoji)| (words(name), emoji)).collect()
});

/// Finds a standard emoji by its short name, as GitHub, Slack or Mattermost writes it, or by its Unicode name.
#[doc(hidden)]
pub fn standard_emoji(name: &str) -> Option<&'static Emoji> {
    emojis::get_by_shortcode(name)
        .or_else(|| emojis::get_by_shortcode(&name.replace('-', "_")))
        .or_else(|| emojis::get_by_shortcode(name.strip_suffix("_face")?))
        .or_else(|| by_words(name))
}

/// Returns whether the text is exactly one standard emoji.
#[doc(hidden)]
pub fn is_standard_emoji(text: &str) -> bool {
    emojis::get(text).is_some()
}

fn by_words(name: &str) -> Option<&'static Emoji> {
    let words = words(name);
    let Some((first, rest)) = words.split_once(' ') else {
        // A single word must match exactly, because `:Key:` is seldom meant as an emoji.
        return BY_WORDS.get(name).copied();
    };
    if let Some(emoji) = BY_WORDS.get(&words) {
        return Some(emoji);
    }
    let unicode_name = match first {
        "flag" if rest.len() == 2 => {
            // A flag is the code of its country in regional indicators.
            let indicator = |letter: u8| char::from_u32(u32::from('🇦') + u32::from(letter.checked_sub(b'a')?));
            return emojis::get(&rest.bytes().map(indicator).collect::<Option<String>>()?);
        }
        "male" | "female" => {
            let person = if first == "male" { "man" } else { "woman" };
            format!("{person} {}", rest.replace("doctor", "health worker"))
        }
        "large" if rest.ends_with(" circle") || rest.ends_with(" square") => rest.to_owned(),
        _ if rest.ends_with("boy") || rest.ends_with("girl") => format!("family {words}"),
        _ => return None,
    };
    BY_WORDS.get(&unicode_name).copied()
}

/// Returns a name in lower case, with one space between its words and no punctuation.
fn words(name: &str) -> String {
    let words = name.split(|c: char| !c.is_alphanumeric());
    let words = Vec::from_iter(words.filter(|word| !word.is_empty()));
    words.join(" ").to_lowercase()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_kind_of_name_finds_its_emoji() {
        let regular = "+1=👍 thinking_face=🤔 hot_beverage=☕ flag-de=🇩🇪 female-doctor=👩‍⚕️ large_green_circle=🟢";
        for entry in regular.split(' ').chain(IRREGULAR.split(' ')) {
            let (name, emoji) = entry.split_once('=').unwrap();
            assert_eq!(standard_emoji(name).map(Emoji::as_str), Some(emoji), "{name}");
        }
        for name in ["partyparrot", "Key", "", "_", "flag-zz"] {
            assert_eq!(standard_emoji(name), None, "{name}");
        }
    }
}

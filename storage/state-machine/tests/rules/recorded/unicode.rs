//! Tests the Unicode tables that decide which names and fields the rules accept. Nodes with other tables would store
//! other bytes for the same log. `look_alikes.rs` tests the table of look-alike letters.

fn code_points(has_property: fn(char) -> bool) -> Vec<u32> {
    ('\0'..=char::MAX).filter(|c| has_property(*c)).map(u32::from).collect()
}

#[test]
fn names_are_normalised_with_the_tables_of_cluster_version_5() {
    assert_eq!(unicode_normalization::UNICODE_VERSION, (18, 0, 0));
}

/// These tables come with the compiler, so no manifest can pin them. Apply uses no other table of the standard library.
#[test]
fn white_space_and_control_characters_are_those_of_cluster_version_5() {
    let single = [0x20, 0x85, 0xa0, 0x1680, 0x2028, 0x2029, 0x202f, 0x205f, 0x3000];
    let mut white_space: Vec<u32> = (0x09..=0x0d).chain(0x2000..=0x200a).chain(single).collect();
    white_space.sort_unstable();
    assert_eq!(code_points(char::is_whitespace), white_space);
    let control: Vec<u32> = (0x00..=0x1f).chain(0x7f..=0x9f).collect();
    assert_eq!(code_points(char::is_control), control);
}

//! Reads a table with headings, in which each row is one person.

use std::collections::BTreeSet;

use csv::{ReaderBuilder, StringRecord};

use super::{Entry, List, NOT_UTF_8, PIECES_MAX, shorten, text};

/// Of two that give equally many columns, the later one is taken.
const DELIMITERS: [u8; 4] = [b'|', b',', b';', b'\t'];
/// Further columns are not read. Outlook's contacts have about a hundred.
const COLUMNS_MAX: usize = 256;
/// How headings of a column with addresses begin, without blanks and hyphens.
const MAIL_HEADINGS: [&str; 13] = [
    "email",
    "mail",
    "primaryemail",
    "workemail",
    "adresseemail",
    "courriel",
    "correo",
    "邮箱",
    "邮件",
    "电子邮",
    "電子郵",
    "メール",
    "электроннаяпочта",
];

struct Row {
    line: usize,
    cells: StringRecord,
}

/// Returns `None` if the text is no table with headings.
pub(super) fn read(text: &str, column: Option<&str>) -> Result<Option<List>, String> {
    let tables = DELIMITERS.map(|delimiter| Some((headings(text, delimiter)?, delimiter)));
    let Some((head, delimiter)) = tables.into_iter().flatten().max_by_key(|(head, _)| head.cells.len()) else {
        return Ok(None);
    };
    let rows: Vec<_> = rows(text, delimiter).filter(|row| row.line > head.line).collect();
    check_quotes(text, &rows)?;
    let heading = |index: usize| match head.cells.get(index).filter(|cell| !cell.is_empty()) {
        Some(cell) => shorten(cell),
        None => (index + 1).to_string(),
    };
    let mut columns = address_columns(&rows);
    let is_chosen =
        |index: usize| column.is_some_and(|name| heading(index).to_lowercase() == name.trim().to_lowercase());
    columns.sort_by_key(|(index, _)| (!is_chosen(*index), rank(&heading(*index))));
    let Some((chosen, addresses)) = columns.first() else {
        return Ok(None);
    };
    if column.is_some() && !is_chosen(*chosen) {
        let names: Vec<_> = columns.iter().map(|(index, _)| heading(*index)).collect();
        return Err(format!("the columns with addresses are: {}", names.join(", ")));
    }
    let others = columns.iter().filter(|(_, others)| !others.is_subset(addresses));
    let mut columns: Vec<_> = others.map(|(index, _)| heading(*index)).collect();
    if !columns.is_empty() {
        // With headings that cannot be read, the chosen column could be the managers'.
        if heading(*chosen).contains(char::REPLACEMENT_CHARACTER) {
            return Err(NOT_UTF_8.to_owned());
        }
        columns.insert(0, heading(*chosen));
    }
    let names = name_columns(&head.cells);
    let people = rows.iter().filter(|row| row.cells != head.cells);
    let entries = people
        .flat_map(|row| entries(row, *chosen, &names))
        .take(PIECES_MAX)
        .collect();
    Ok(Some(List { entries, columns }))
}

fn is_mail_heading(cell: &str) -> bool {
    let letters: String = cell
        .to_lowercase()
        .chars()
        .filter(|sign| sign.is_alphabetic())
        .collect();
    !cell.contains(['@', '.']) && MAIL_HEADINGS.iter().any(|start| letters.starts_with(start))
}

/// The person's own address comes before a manager's.
fn rank(heading: &str) -> u8 {
    match is_mail_heading(heading) {
        true => 0,
        false if heading.to_lowercase().contains("mail") => 1,
        false => 2,
    }
}

/// Returns the rows that are not empty.
fn rows(text: &str, delimiter: u8) -> impl Iterator<Item = Row> {
    let mut builder = ReaderBuilder::new();
    builder.delimiter(delimiter).has_headers(false).flexible(true);
    let records = builder.trim(csv::Trim::All).from_reader(text.as_bytes()).into_records();
    records.map_while(Result::ok).filter_map(move |mut cells| {
        // The position is in front of the empty lines that the reader skips.
        let start = cells.position()?;
        let empty = text
            .get(start.byte() as usize..)?
            .bytes()
            .take_while(|byte| *byte == b'\n');
        let line = start.line() as usize + empty.count();
        cells.truncate(COLUMNS_MAX);
        cells.iter().any(|cell| !cell.is_empty()).then_some(Row { line, cells })
    })
}

/// Returns the row above the addresses that names their column. Titles may stand above it, and people without an
/// address below it.
fn headings(text: &str, delimiter: u8) -> Option<Row> {
    let mut above = Vec::new();
    for row in rows(text, delimiter) {
        let columns: Vec<_> = (0..row.cells.len()).filter(|at| row.cells[*at].contains('@')).collect();
        if columns.is_empty() {
            above.push(row);
            continue;
        }
        // A list from a mail program has no headings, though a line of text may precede it.
        let is_heading = |cell: &str| is_mail_heading(cell) || cell.to_lowercase().contains("mail");
        let names_column = |head: &Row| columns.iter().filter_map(|at| head.cells.get(*at)).any(is_heading);
        let fits = |head: &Row| head.cells.len() > 1 && head.cells.len() >= row.cells.len();
        let named = above
            .iter()
            .rposition(|head| (head.cells.len() > 1 || is_mail_heading(&head.cells[0])) && names_column(head));
        let is_full = |head: &Row| columns.iter().all(|at| !head.cells[*at].is_empty());
        let index = named.or_else(|| {
            above
                .iter()
                .position(|head| row.cells.len() > 1 && fits(head) && is_full(head))
        });
        return Some(above.swap_remove(index?));
    }
    None
}

/// Refuses a table in which a quotation mark without a partner has swallowed the rows after it.
fn check_quotes(text: &str, rows: &[Row]) -> Result<(), String> {
    let has_rows = |row: &&Row| row.cells.iter().any(|cell| cell.contains('\n') && cell.contains('@'));
    match rows.iter().rfind(has_rows) {
        Some(row) if !text.matches('"').count().is_multiple_of(2) => {
            Err(format!("line {}: a quotation mark is not closed", row.line))
        }
        _ => Ok(()),
    }
}

/// Returns the columns that have addresses, each with its addresses.
fn address_columns(rows: &[Row]) -> Vec<(usize, BTreeSet<String>)> {
    let mut columns = vec![BTreeSet::new(); COLUMNS_MAX];
    for (column, cell) in rows.iter().flat_map(|row| row.cells.iter().enumerate()) {
        if cell.contains('@') {
            let found = text::of_part(0, cell, false).into_iter();
            columns[column].extend(found.map(|entry| entry.text.to_lowercase()));
        }
    }
    let columns = columns.into_iter().enumerate();
    columns.filter(|(_, addresses)| !addresses.is_empty()).collect()
}

fn name_columns(headings: &StringRecord) -> Vec<usize> {
    let find = |names: &[&str]| {
        let is_named = |cell: &str| {
            let words = cell.split('[').next().unwrap_or_default().to_lowercase();
            names.contains(&words.replace([' ', '_'], "").as_str())
        };
        headings.iter().position(is_named)
    };
    match find(&["name", "fullname", "displayname", "姓名", "名字"]) {
        Some(whole) => vec![whole],
        None => [
            find(&["firstname", "givenname", "vorname"]),
            find(&["lastname", "familyname", "surname", "nachname"]),
        ]
        .into_iter()
        .flatten()
        .collect(),
    }
}

fn entries(row: &Row, column: usize, names: &[usize]) -> Vec<Entry> {
    let name: Vec<_> = names.iter().filter_map(|index| row.cells.get(*index)).collect();
    let (line, name, cell) = (
        row.line,
        shorten(&name.join(" ")),
        row.cells.get(column).unwrap_or_default(),
    );
    if !cell.contains('@') {
        let cells: Vec<_> = row.cells.iter().filter(|cell| !cell.is_empty()).collect();
        return vec![match cells.iter().any(|cell| cell.contains('@')) {
            true => Entry::refused(
                line,
                "",
                &cells.join(", "),
                "the column that is read has no address here",
            ),
            false => Entry::without_address(line, &cells.join(", ")),
        }];
    }
    // In `ann lee@example.org`, the first word is no name.
    if cell.matches('@').count() == 1 && cell.contains(' ') && !cell.contains(['<', '(', '[', '"', ':', ',', ';', '\t'])
    {
        return vec![Entry::address(line, &name, cell)];
    }
    // Google's contacts join the addresses of one person like this.
    let first = cell.split(":::").next().unwrap_or_default();
    let found = first.lines().flat_map(|part| text::of_line(line, part));
    let mut entries: Vec<_> = found.take(PIECES_MAX).collect();
    if !name.trim().is_empty() {
        entries.iter_mut().for_each(|entry| entry.rename(&name));
    }
    entries
}

//! Tells the types of Office documents apart. Many of them share a container format: zip, or the older compound file.
//! Browsers execute none of these types, so a wrong guess is harmless.

const ZIP: &str = "application/zip";
const COMPOUND: &str = "application/x-ole-storage";
const ZIP_ENTRY: &[u8] = b"PK\x03\x04";
/// The offset of the name in the header of a zip entry.
const ZIP_NAME_OFFSET: usize = 30;

/// An extension, its type, and the name of a folder or stream that marks the type in its container.
type Format = (&'static str, &'static str, Option<&'static str>);

#[rustfmt::skip]
const IN_ZIP: &[Format] = &[
    // An archive can have a document, or a folder with one of the names below, among its entries.
    ("zip", ZIP, None),
    ("docx", "application/vnd.openxmlformats-officedocument.wordprocessingml.document", Some("word/")),
    ("xlsx", "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet", Some("xl/")),
    ("pptx", "application/vnd.openxmlformats-officedocument.presentationml.presentation", Some("ppt/")),
    ("vsdx", "application/vnd.ms-visio.drawing", Some("visio/")),
    ("dotx", "application/vnd.openxmlformats-officedocument.wordprocessingml.template", None),
    ("xltx", "application/vnd.openxmlformats-officedocument.spreadsheetml.template", None),
    ("potx", "application/vnd.openxmlformats-officedocument.presentationml.template", None),
    ("ppsx", "application/vnd.openxmlformats-officedocument.presentationml.slideshow", None),
    ("docm", "application/vnd.ms-word.document.macroenabled.12", None),
    ("xlsm", "application/vnd.ms-excel.sheet.macroenabled.12", None),
    ("xlsb", "application/vnd.ms-excel.sheet.binary.macroenabled.12", None),
    ("pptm", "application/vnd.ms-powerpoint.presentation.macroenabled.12", None),
    ("odt", "application/vnd.oasis.opendocument.text", None),
    ("ods", "application/vnd.oasis.opendocument.spreadsheet", None),
    ("odp", "application/vnd.oasis.opendocument.presentation", None),
    ("odg", "application/vnd.oasis.opendocument.graphics", None),
];

const IN_COMPOUND: &[Format] = &[
    ("doc", "application/msword", Some("WordDocument")),
    ("xls", "application/vnd.ms-excel", Some("Workbook")),
    ("ppt", "application/vnd.ms-powerpoint", Some("PowerPoint Document")),
    ("vsd", "application/vnd.visio", Some("VisioDocument")),
    ("msg", "application/vnd.ms-outlook", None),
];

/// Returns the type of an Office document from its first bytes, if they show one.
pub(super) fn type_by_content(head: &[u8]) -> Option<&'static str> {
    if head.starts_with(b"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1") {
        // Each entry of the directory has 128 bytes, and begins with the name of a stream in UTF-16.
        let stream = head.chunks_exact(128).find_map(|entry| {
            marked(IN_COMPOUND, |name| {
                let utf16 = name.bytes().chain([0]).flat_map(|byte| [byte, 0]);
                utf16.zip(entry).all(|(expected, found)| expected == *found)
            })
        });
        return Some(stream.unwrap_or(COMPOUND));
    }
    if !head.starts_with(ZIP_ENTRY) {
        return None;
    }
    // Programs write the entries in any order, and often without their sizes. So search for their headers.
    let mut names = (0..head.len())
        .filter(|at| head[*at..].starts_with(ZIP_ENTRY))
        .filter_map(|at| head.get(at + ZIP_NAME_OFFSET..));
    names.find_map(|name| marked(IN_ZIP, |folder| name.starts_with(folder.as_bytes())))
}

fn marked(formats: &[Format], is_found: impl Fn(&str) -> bool) -> Option<&'static str> {
    let format = formats.iter().find(|(.., mark)| mark.is_some_and(&is_found))?;
    Some(format.1)
}

/// Returns the type that the file's extension names, if the content has the container of that type. The first bytes
/// may not show the type of a large document, and do not tell templates from documents.
pub(super) fn type_by_name(by_content: &str, name: &str) -> Option<&'static str> {
    let (_, extension) = name.rsplit_once('.')?;
    let (_, formats) = [(ZIP, IN_ZIP), (COMPOUND, IN_COMPOUND)]
        .into_iter()
        .find(|(container, formats)| by_content == *container || formats.iter().any(|it| it.1 == by_content))?;
    let format = formats.iter().find(|it| it.0.eq_ignore_ascii_case(extension))?;
    Some(format.1)
}

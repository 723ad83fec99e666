use super::*;

const CLEAN: &str = "ann@example.org o'neil@example.org ute@xn--mller-kva.example";

/// Shows each address, and each other entry in brackets.
fn understood(bytes: impl AsRef<[u8]>) -> String {
    let show = |entry: Entry| match entry.email {
        Ok(email) => email,
        Err(cause) => format!("[line {}: {}: {cause}]", entry.line, entry.text),
    };
    match read(bytes.as_ref(), None) {
        Ok(list) => list.entries.into_iter().map(show).collect::<Vec<_>>().join(" "),
        Err(cause) => cause,
    }
}

#[test]
fn a_list_gives_the_same_addresses_however_it_was_typed_or_saved() {
    // A, B and C stand for the three addresses.
    for list in [
        "{A}\n{B}\n{C}",
        "{A}, {B}; {C},",
        "{A} {B}\t{C}.",
        "{A}，{B}、{C}。",
        "- {A}\n- {B}\n- {C}\n- ANN@example.org",
        "\u{200b}{A}\u{a0}\n\u{202a}{B}\u{202c}\n\n{C}\n",
        "'{A}'; '{B}'; “{C}”",
        "To: Ann Lee <{A}>, \"O'Neil, Ben\" <{B}>\nCc: Ute\n <{C}>",
        "Lee, Ann <{A}>; O'Neil, Ben (Sales) <{B}>; \"ute@old.example\" <{C}>",
        "Ann [mailto:{A}]\n{B}<mailto:{B}>\n{C} (Ute)",
        "mailto:{A},{B},{C}?subject=Hello",
        "\"{A}\",\"Ann Lee\"\n\"{B}\",\"O'Neil, Ben\"\n\"{C}\",\"Ute\"\n",
        "Ann\tLee\t{A}\nBen\tO'Neil\t{B}\nUte\t\t{C}\n",
        "E-mail\n{A}\n{B}\n{C}\n",
        "sep=;\nStaff, 2027;;\n;;\nName;Team;E-Mail\nAnn;1,5;{A}\n;;\nBen;2;\"{B}\"\nUte;3; {C} \n",
        "userPrincipalName,mail\na@t.example,{A}\nb@t.example,{B}\nc@t.example,{C}\n",
        "Emails:\nAnn Lee, {A}\n{B}, {C}\n",
        "姓名,邮箱\n安,{A}\n本,{B}\n乌特,{C}\n",
        "Kuka,Osoite\nAnn,{A}\nBen,{B}\nUte,{C}\n",
        "Manager email,Email\nboss@example.org,{A}\n,{B}\nManager email,Email\nboss@example.org,{C}\n",
        "Notes,E-mail Address,E-mail Display Name\n\"Ask\nboss@example.org\",{A},Ann ({A})\n,{B},\n,{C},\n",
        "Name,E-mail 1 - Label,E-mail 1 - Value\nAnn,* Work,{A} ::: ann@home.example\nBen,,{B}\nUte,,{C}\n",
        "Name,Mail\nAnn,=\"{A}\"\nBen,\"=HYPERLINK(\"\"mailto:{B}\"\")\"\nUte,Ute <{C}>\n",
        "BEGIN:VCARD\nFN:Ann\nEMAIL;TYPE=home:ann@home.example\nitem1.EMAIL;type=pref:{A}\nEND:VCARD\n\
         BEGIN:VCARD\nEMAIL:{B}\nNOTE:boss@example.org\nEND:VCARD\nBEGIN:VCARD\nEMAIL:\n {C}\nEND:VCARD\n",
        "dn: cn=Ann,mail={A}\ncn: Ann\nmail: {A}\n\ndn: mail={B}\nmail: {B}\n\ndn: cn=Ute\nmail: {C}\n",
        "From: boss@example.org\nTo: {A},\n\t=?UTF-8?Q?Ben?= <{B}>\nMessage-ID: <1@example.org>\nCc: {C}\n\nx@y.example",
    ] {
        let list = (list.replace("{A}", "ann@example.org"))
            .replace("{B}", "o'neil@example.org")
            .replace("{C}", "ute@müller.example");
        let windows = format!("\u{feff}{}", list.replace('\n', "\r\n"));
        let utf16: Vec<u8> = windows.encode_utf16().flat_map(u16::to_le_bytes).collect();
        for saved in [
            list.as_bytes(),
            windows.as_bytes(),
            &utf16,
            list.replace('\n', "\r").as_bytes(),
        ] {
            assert_eq!(understood(saved), CLEAN, "{list}");
        }
    }
}

#[test]
fn what_is_no_address_is_reported_with_its_line_and_cause() {
    for (list, expected) in [
        (
            &b"\"Ng, Gus\" <gus@a.test>, nobody"[..],
            "gus@a.test [line 1: nobody: this has no e-mail address]",
        ),
        (
            b"ann@a.test, ben.a.test",
            "ann@a.test [line 1: ben.a.test: the address has no @]",
        ),
        (
            b"ann@a.test\n\nBen Roy\nann@a,test",
            "ann@a.test [line 3: Ben Roy: this has no e-mail address] \
             [line 4: ann@a: the address has no dot after the @]",
        ),
        (
            b"Name,Email\nAnn,\n\nBen,ben roy@a.test\nCy,cy@a.test\ndee@a.test,Dee",
            "[line 2: Ann: this has no e-mail address] [line 4: ben roy@a.test: the address has a blank before the @] \
             cy@a.test [line 6: dee@a.test, Dee: the column that is read has no address here]",
        ),
        (
            b"Name;Email\nJ\xf6rg;joerg@a.test\nUte;ute@m\xfcller.example",
            "joerg@a.test [line 3: ute@m\u{fffd}ller.example: the file is not in UTF-8: save it as \"CSV UTF-8\"]",
        ),
        (
            b"Email,Name\nann@a.test,\"Ann\nben@a.test,Ben\n",
            "line 2: a quotation mark is not closed",
        ),
        (
            b"BEGIN:VCARD\nFN:Ann\nEND:VCARD",
            "[line 1: Ann: this has no e-mail address]",
        ),
        (
            b"PK\x03\x04ann@a.test",
            "this is a workbook or another Office file: save it as CSV, or copy the cells",
        ),
        (
            b"a\0@\0b\0",
            "this is not plain text: save it as \"CSV UTF-8\", or copy the addresses",
        ),
        (
            b"Email\nben roy@a.test",
            "[line 2: ben roy@a.test: the address has a blank before the @]",
        ),
        (b"\xc9\xcf\xbc\xb6,\xd3\xca\xcf\xe4\nboss@a.test,li@a.test", NOT_UTF_8),
        (b"root@localhost", "root@localhost"),
    ] {
        assert_eq!(understood(list), expected);
    }
}

#[test]
fn names_are_shown_beside_their_addresses() {
    for list in [
        "Ann Lee <ann@a.test>",
        "\"ann@a.test\",\"Ann Lee\"",
        "First Name,Last Name,Team,Email\nAnn,Lee,Sales,ann@a.test",
        "BEGIN:VCARD\nFN:Ann Lee\nEMAIL:ann@a.test\nEND:VCARD",
    ] {
        assert_eq!(
            read(list.as_bytes(), None).unwrap().entries[0].name,
            "Ann Lee",
            "{list}"
        );
    }
}

#[test]
fn one_of_several_columns_with_addresses_is_read_and_another_can_be_chosen() {
    let table = b"Boss,Email,Display\nboss@a.test,ann@a.test,Ann (ann@a.test)\n";
    let first = |column| read(table, column).map(|list| (list.entries[0].text.clone(), list.columns.join(",")));
    assert_eq!(first(None), Ok(("ann@a.test".into(), "Email,Boss".into())));
    assert_eq!(
        first(Some("boss")),
        Ok(("boss@a.test".into(), "Boss,Email,Display".into()))
    );
    let refusal = "the columns with addresses are: Email, Boss, Display";
    assert_eq!(first(Some("Team")), Err(refusal.into()));
}

#[test]
fn a_list_has_a_limit() {
    let list = |count| (0..count).map(|n| format!("p{n}@a.test\n")).collect::<String>();
    assert!(read(list(ENTRIES_MAX).as_bytes(), None).is_ok());
    assert_eq!(
        understood(list(ENTRIES_MAX + 1)),
        "the list has more than 5000 entries: split it"
    );
}

use std::time::Duration;

use super::*;

const BLOCK: usize = BLOCK_BYTES as usize;

fn bytes(length: usize) -> Vec<u8> {
    (0..length).map(|at| (at % 251) as u8).collect()
}

fn folder() -> (tempfile::TempDir, FileDir) {
    let temporary = tempfile::tempdir().unwrap();
    let dir = FileDir::open(&temporary.path().join("files")).unwrap();
    (temporary, dir)
}

fn put(dir: &FileDir, bytes: &[u8]) -> Content {
    let mut writer = dir.begin().unwrap();
    for piece in bytes.chunks(100_003) {
        writer.write(piece).unwrap();
    }
    writer.finish().unwrap()
}

#[test]
fn contents_of_any_length_come_back() {
    let (_temporary, dir) = folder();
    for length in [0, 1, BLOCK - 1, BLOCK, BLOCK + 1, 3 * BLOCK] {
        let content = put(&dir, &bytes(length));
        assert!(dir.hold(content).unwrap(), "{length}");
        let read = (0..blocks(content)).flat_map(|block| dir.read(content, block).unwrap().unwrap());
        assert!(read.eq(bytes(length)), "{length}");
    }
    let known = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";
    assert_eq!(put(&dir, b"abc").digest.to_string(), known);
}

#[test]
fn a_damaged_block_is_withheld_and_the_others_stay_readable() {
    let (_temporary, dir) = folder();
    let content = put(&dir, &bytes(2 * BLOCK));
    let file = File::options()
        .write(true)
        .open(dir.path(content.digest, INTACT_EXTENSION));
    file.unwrap().write_all_at(&[255], BLOCK_BYTES + 7).unwrap();
    assert!(!dir.hold(content).unwrap());
    assert!(!dir.has(content));
    assert_eq!(dir.read(content, 1).unwrap(), None);
    assert_eq!(dir.read(content, 0).unwrap(), Some(bytes(BLOCK)));

    put(&dir, &bytes(2 * BLOCK));
    assert!(dir.hold(content).unwrap());
    assert!(!dir.path(content.digest, DAMAGED).exists());
}

#[test]
fn a_file_under_the_name_of_another_is_damaged() {
    let (_temporary, dir) = folder();
    let (one, other) = (put(&dir, b"one"), put(&dir, b"two"));
    fs::copy(
        dir.path(other.digest, INTACT_EXTENSION),
        dir.path(one.digest, INTACT_EXTENSION),
    )
    .unwrap();
    assert_eq!(dir.read(one, 0).unwrap(), None);
}

#[test]
fn unfinished_contents_leave_nothing() {
    let (_temporary, dir) = folder();
    drop(dir.begin().unwrap());
    assert_eq!(fs::read_dir(dir.incoming()).unwrap().count(), 0);
    let _of_a_killed_process = dir.begin().unwrap();
    assert!(!FileDir::open(&dir.dir).unwrap().incoming().exists());
}

#[test]
fn an_upload_of_the_same_bytes_cancels_a_deletion() {
    let (_temporary, dir) = folder();
    let all = [&b"forgotten"[..], b"sent here again", b"sent elsewhere again"].map(|bytes| put(&dir, bytes));
    let begin = Instant::now();
    let sweep = |minutes| {
        let now = begin + Duration::from_mins(minutes);
        all.map(|content| {
            let is_due = |since| now - since >= Duration::from_mins(60);
            dir.sweep(content.digest, now, is_due).unwrap();
            dir.has(content)
        })
    };
    assert_eq!(sweep(0), [true; 3]);
    assert_eq!(sweep(59), [true; 3]);
    put(&dir, b"sent here again");
    assert!(dir.hold(all[2]).unwrap());
    assert_eq!(sweep(60), [false, true, true]);
    assert_eq!(sweep(120), [false; 3]);
}

#[test]
fn adopting_twice_leaves_the_source_whole() {
    let ((_one, from), (_other, into)) = (folder(), folder());
    let content = put(&from, b"picture");
    assert!(!from.adopt(&into, content).unwrap());
    assert!(into.adopt(&from, content).unwrap() && into.adopt(&from, content).unwrap());
    assert!(from.hold(content).unwrap());
}

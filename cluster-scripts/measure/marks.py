"""Finds a marked word in files: as plain bytes, in compressed tables and in the search index. Needs libzstd."""

import ctypes
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

ZSTD_MAGIC = b"\x28\xb5\x2f\xfd"
# The layout of storage/search/src/blocks.rs.
BLOCK_BYTES, CHECKSUM_BYTES = 4096, 4
# Each of tantivy's dictionaries begins with an automaton of the crate `tantivy-fst`, and ends with two versions.
DICTIONARY_START, DICTIONARY_END = (2).to_bytes(16, "little"), b"\1\0\0\0\1\0\0\0"
COMMON_LETTERS = b"te/oasripcnw.hlm-du012g=:bf3y5&_4v9678k%?xCDASFIBEjPTzRNM+LOqHG"


def files_with(folder: Path, mark: bytes) -> Iterator[Path]:
    """The mark is a word of lower-case letters and digits. The newest tables come first."""
    inodes, block = set(), ctypes.create_string_buffer(16 << 20)
    for path in sorted(folder.rglob("*"), reverse=True):
        with suppress(FileNotFoundError):
            # Snapshots have links to the state's tables.
            if path.is_file() and (inode := path.stat().st_ino) not in inodes:
                inodes.add(inode)
                data = path.read_bytes()
                if mark in data or in_frames(data, mark, block) or (path.suffix == ".term" and in_index(data, mark)):
                    yield path


def in_frames(data: bytes, mark: bytes, block: ctypes.Array[ctypes.c_char]) -> bool:
    """Each compressed block of a table is a zstd frame."""
    zstd = ctypes.CDLL("libzstd.so.1")
    zstd.ZSTD_findFrameCompressedSize.argtypes = [ctypes.c_void_p, ctypes.c_size_t]
    zstd.ZSTD_decompress.argtypes = [ctypes.c_void_p, ctypes.c_size_t] * 2
    # Errors are then negative.
    zstd.ZSTD_findFrameCompressedSize.restype = zstd.ZSTD_decompress.restype = ctypes.c_ssize_t
    address, at = ctypes.cast(ctypes.c_char_p(data), ctypes.c_void_p).value or 0, -1
    while (at := data.find(ZSTD_MAGIC, at + 1)) >= 0:
        size = zstd.ZSTD_findFrameCompressedSize(address + at, len(data) - at)
        size = zstd.ZSTD_decompress(block, len(block), address + at, max(size, 0))
        if size > 0 and mark in ctypes.string_at(block, size):
            return True
    return False


def in_index(stored: bytes, mark: bytes) -> bool:
    """Looks the mark up in each dictionary of a file. A file that cannot be decoded counts as having it."""
    data = b"".join(stored[at : at + BLOCK_BYTES][:-CHECKSUM_BYTES] for at in range(0, len(stored), BLOCK_BYTES))
    start, at = 0, 0
    while (at := data.find(DICTIONARY_END, at + 1)) >= 0:
        end = at - 8 - number_before(data, at, 8)
        if not start + 32 <= end < at or not data.startswith(DICTIONARY_START, start):
            continue
        # The root is the automaton's last node. The number of words and the root's address follow.
        node = start + number_before(data, end, 8)
        if node == end - 17:
            for letter in mark:
                node = node and follow(data, node, letter)
            if node:
                return True
            start = at + len(DICTIONARY_END)
    return bool(data) and (start == 0 or data.startswith(DICTIONARY_START, start))


def follow(data: bytes, node: int, letter: int) -> int:
    """Returns the node that `letter` leads to: 0 for none, -1 for one without edges. Nodes are read backwards."""
    if node < 0:
        return 0
    kind, short = divmod(data[node], 64)
    # The letter of a single edge, or the number of edges, has its own byte if it does not fit into the first.
    at = node if short else node - 1
    if kind >= 2 and letter != (COMMON_LETTERS[short - 1] if short else data[at]):
        return 0
    if kind == 3:
        return at - 1
    count, edge = 1, 0
    address_bytes, value_bytes = divmod(data[at - 1], 16)
    if kind < 2:
        count = short or (256 if data[at] == 1 else data[at])
        at -= count + (256 if count > 32 else 0)
        if (edge := data[at - 1 : at - 1 + count][::-1].find(letter)) < 0:
            return 0
    distance = number_before(data, at - 1 - edge * address_bytes, address_bytes)
    first_byte = at - 1 - count * (address_bytes + value_bytes) - (value_bytes if kind == 1 else 0)
    return first_byte - distance if distance else -1


def number_before(data: bytes, end: int, size: int) -> int:
    return int.from_bytes(data[end - size : end], "little")

"""Finds a marked word in files: as plain bytes, in compressed tables and in the search index. Needs libzstd."""

import ctypes
import secrets
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

ZSTD_MAGIC = b"\x28\xb5\x2f\xfd"


def new_mark() -> str:
    """Returns a unique word. It is Cyrillic, because the search index abbreviates ASCII letters."""
    return "".join(secrets.choice("бвгджзклмнпрстфх") for _ in range(32))


def files_with(folder: Path, mark: bytes) -> Iterator[Path]:
    """The mark is from `new_mark`. The newest tables come first."""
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


def in_index(data: bytes, mark: bytes) -> bool:
    """A dictionary stores a rare word backwards, with 0xc0 between its bytes. Check first that this finds the mark."""
    # The ends may be shared with other words, and a block's checksum may split one of the two pieces.
    return any(piece[::-1] in data.replace(b"\xc0", b"") for piece in (mark[8:32], mark[32:56]))

#!/usr/bin/env python3
"""Tests deploy/third-party on this repository, and on a small workspace whose dependency lacks texts."""

import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest

REPO = pathlib.Path(__file__).resolve().parents[3]
TOOL = "cluster-scripts/deploy/third-party"
PAGE = "api/web/dist/licences.txt"


def collect(repo: pathlib.Path) -> subprocess.CompletedProcess[str]:
    return subprocess.run([repo / TOOL], check=False, capture_output=True, encoding="utf-8")


def collect_with_dependency(licence: str, files: dict[str, str]) -> subprocess.CompletedProcess[str]:
    with tempfile.TemporaryDirectory() as folder:
        root = pathlib.Path(folder)
        package = '[package]\nversion = "1.0.0"\nedition = "2024"\n'
        for name, text in {
            "repo/Cargo.toml": f'{package}name = "quorate"\n[dependencies]\nother.path = "../other"\n[workspace]\n',
            "repo/src/lib.rs": "",
            f"repo/{PAGE}": "The page's texts",
            f"repo/{TOOL}": "",
            "other/Cargo.toml": f'{package}name = "other"\nlicense = "{licence}"\n',
            "other/src/lib.rs": "",
            **{f"other/{name}": text for name, text in files.items()},
        }.items():
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            (root / name).write_text(text)
        for name in (TOOL, "rust-toolchain.toml"):
            shutil.copy(REPO / name, root / "repo" / name)
        subprocess.run(["cargo", "generate-lockfile", "--offline", "--quiet"], cwd=root / "repo", check=True)
        return collect(root / "repo")


class Licences(unittest.TestCase):
    def assert_text(self, output: str, work: str, words: str) -> None:
        """Asserts that a text with these words is under a heading that names the work."""
        _, *parts = output.split(f"\n\n{'=' * 80}\n")
        sections = (part.partition(f"\n{'=' * 80}\n\n") for part in parts)
        texts = (text for heading, _, text in sections if re.search(rf"^{work}( |$)", heading, re.MULTILINE))
        self.assertTrue(any(words in text for text in texts), f"no text of {work} has the words {words!r}")

    def test_the_program_has_the_texts_of_each_kind_of_work(self) -> None:
        result = collect(REPO)
        self.assertEqual(result.returncode, 0, result.stderr)
        page = (REPO / PAGE).read_text(encoding="utf-8")
        self.assertTrue(page in result.stdout, "the page's texts are missing")
        for kind, work, words in [
            ("a licence file", "tokio", "Tokio Contributors"),
            ("a NOTICE file", "object_store", "This product includes software developed at"),
            ("a file whose name ends with LICENSE", "fastdivide", "Permission is hereby granted"),
            ("a folder of licences", "granit-parser", "Permission is hereby granted"),
            ("C++ in a crate", "librocksdb-sys", "The LevelDB Authors"),
            ("C in a crate", "tikv-jemalloc-sys", "Jason Evans"),
            ("a licence in a comment of C++", "librocksdb-sys", "Yann Collet"),
            ("a licence in a comment of Rust", "futures-channel", "Dmitry Vyukov"),
            ("a file in another crate of the project", "tantivy-common", "as listed in the AUTHORS file"),
            ("no licence file", "openraft", "TERMS AND CONDITIONS FOR USE"),
            ("emoji", "emojis", "UNICODE LICENSE V3"),
            ("Unicode tables without their licence", "unicode-width", "UNICODE LICENSE V3"),
            ("the standard library", "The Rust standard library", "The Rust Project Developers"),
        ]:
            with self.subTest(kind):
                self.assert_text(result.stdout, work, words)

    def test_a_file_that_only_names_the_licence_is_completed_with_the_standard_text(self) -> None:
        result = collect_with_dependency("MIT", {"LICENSE": "This crate is under the MIT licence."})
        self.assert_text(result.stdout, "other", "This crate is under")
        self.assert_text(result.stdout, "other", "Permission is hereby granted")

    def test_a_missing_text_is_an_error(self) -> None:
        for licence, files, complaint in [
            ("", {}, "other 1.0.0 declares no licence"),
            ("BSD-3-Clause", {}, "no text of BSD-3-Clause for other 1.0.0"),
            ("(MIT OR Apache-2.0) AND Zlib", {"LICENSE-ZLIB": ""}, "no text of Zlib for other 1.0.0"),
            ("MIT", {"vendor/sum.S": "# Permission is hereby granted"}, "failed to extract the licence in"),
            ("MPL-2.0", {"LICENSE": "See the web site."}, "no text of MPL-2.0 for other 1.0.0"),
        ]:
            with self.subTest(licence):
                result = collect_with_dependency(licence, files)
                self.assertEqual((result.returncode, result.stdout), (1, ""))
                self.assertIn(complaint, result.stderr)


if __name__ == "__main__":
    unittest.main()

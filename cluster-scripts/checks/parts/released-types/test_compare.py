"""Plants each kind of change in a small package, and checks what the comparison says about it.

A case is a source with one change, written as «before→after», and the breaks that it causes.
"""

import json
import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from compare import breaks

HERE = Path(__file__).resolve().parent
Cases = list[tuple[str, ...]]

TYPESCRIPT: Cases = [
    # Names.
    ("export function «a→b»() {}", "a: package no longer exports it"),
    ("export interface «A→B» { a: string }", "A: package no longer exports it"),
    ("class A {}; export «→type» { A }", "A: package no longer exports it"),
    ("export class A { «a→b»() {} }", "A.a: removed"),
    ("export class A { «→private» a() {} }", "A.a: removed"),
    ("export class A { «→/** @internal */» a() {} }", "A.a: removed"),
    ("export class A { «static a() {}→» }", "A.a: removed"),
    ("export class A { «→private» constructor() {} }", "A: can no longer be called"),
    ("export class A «extends Error→» { constructor() { «super()→» } }", "A: no longer extends Error"),
    ("export class A { «→readonly» a: number = 1 }", "A.a: is now read-only"),
    ("export function f(options: { a?: string; «b?: string→» }) {}", "f(parameter 1).b: removed"),
    ("export function f(a: string«, b?: string→») {}", "f(parameter 2): removed, renamed or moved"),
    # Inputs.
    ("export function f(«→a: string») {}", "f: new required parameter"),
    ("export function f(a«?→»: string) {}", "f(parameter 1): is now required"),
    ("export function f(options: { a: string; «→b: string» }) {}", "f(parameter 1).b: new required field"),
    ("export function f(options: { a«?→»: string }) {}", "f(parameter 1).a: is now required"),
    ("export class A { a(b: string «| number→») {} }", "A.a(parameter 1): no longer accepts number"),
    ("export function f(a: «readonly→» string[]) {}", "f(parameter 1): was ReadonlyArray, is now Array"),
    ("export function f(a: () => «void→string») {}", "f(parameter 1)(): was void, is now string"),
    # Outputs.
    ("export declare function f(): Promise<'a' | 'b' «→| 'c'»>", "f(): can now be 'c'"),
    ("export declare function f(): 'a' | 'b' «| 'c'→»", "f(): is never 'c' now"),
    ("export declare function f(): { a«→?»: string }[]", "f().a: is now optional"),
    ("export declare function f(): { a: string «→| null» }", "f().a: can now be null"),
    ("export declare function f(): «any→unknown»", "f(): was any, is now unknown"),
    ("export function f(a: (b: string «→| null») => void) {}", "f(parameter 1)(parameter 1): can now be null"),
    ("export type A = { is: 'a' } | { is: 'b' } «→| { is: 'c' }»", "A: can now be {is: 'c'}"),
    ("export type A = { is: 'a'; b«→?»: 1 } | { is: 'b' }", "A.b: is now optional"),
    (
        "interface P { a«→?»: 1; b«→?»: 1 }; export function f(a: (new (p: P) => object) | ((p: P) => void)) {}",
        "P.a: is now optional",
        "P.b: is now optional",
    ),
    # Programs also read the exported inputs, and build the exported outputs.
    ("export type A = { a: 1 } | { b: 1 } «→| { c: 1 }»; export function f(a: A) {}", "A: can now be {c}"),
    ("export interface A { a?: A; «→b: false» }; export declare function f(): A", "A.b: new required field"),
    # Events and routes.
    (
        "interface E { a: { b«→?»: 1 } }; export class A { on<N extends keyof E>(n: N, f: (e: E[N]) => void) {} }",
        "A.on<a>(parameter 2)(parameter 1).b: is now optional",
    ),
    ("interface E { a: 1; «b: 1→» }; export function on<N extends keyof E>(n: N) {}", "on<b>: removed"),
    # Defaults.
    ("export function f(a = «1→2») {}", "f(parameter 1): the default was 1, is now 2"),
    (
        "const A = «1→2» * 60; export function f({ a = A }: { a?: number }) {}",
        "f(parameter 1).a: the default was 60, is now 120",
    ),
    (
        "interface Options { a?: string }; export const f = (options: Options) => options.a ?? '«b→c»'",
        "Options.a: the default was b, is now c",
    ),
    # Compatible changes.
    ("export const a = 1; «→export function b() {}»",),
    ("export class A { #«a→b» = 1; «→c() {} d = 1» }; export function f(a: A) {}",),
    ("export function f(«a→b»: string «→| number, c?: string, ...d: string[]») {}",),
    ("export interface A { a: string; «→b?: string» }",),
    ("export declare function f(): { a: string «| undefined→»; b«?→»: 1; «→c: 1» }",),
    ("export function f(a: (b: string«→, c: string») => void) {}",),
    ("interface «B→C» { b: 1 }; export interface A extends «B→C» { a: «B→C» }",),
    ("interface E { a: 1; «→b: 1» }; export function on<N extends keyof E>(n: N) {}",),
    ("export interface paths { a: 1; «→b: 1» }",),
]

PYTHON: Cases = [
    # Names.
    ("def «a→b»() -> None: ...", "a: package no longer exports it"),
    ("def a() -> None: ...\n__all__ = [«'a'→»]", "a: package no longer exports it"),
    ("class A:\n def «a→b»(self) -> None: ...", "A.a: removed"),
    ("class A:\n def __init__(self) -> None:\n  self.«a→_a»: int = 1", "A.a: removed"),
    ("class A(«Exception→»): ...", "A: no longer extends BaseException", "A: no longer extends Exception"),
    ("def f(«a→b»: int = 1) -> None: ...", "f(a): removed, renamed or moved"),
    ("def f(«→*,» a: int = 1) -> None: ...", "f(a): removed, renamed or moved"),
    ("def f(«→b: int = 1,» a: int = 1) -> None: ...", "f(a): removed, renamed or moved"),
    (
        "class _A(TypedDict, total=False):\n «a→b»: int\ndef f(**a: Unpack[_A]) -> None: ...",
        "f(a): removed, renamed or moved",
    ),
    # Inputs.
    ("class A:\n def __init__(self«→, *, a: int») -> None: ...", "A: new required parameter"),
    ("def f(a: int «= 1→») -> None: ...", "f(a): is now required"),
    ("class A(TypedDict):\n a: int\n «→b: int»", "A.b: new required field"),
    ("class A(TypedDict):\n a: «NotRequired[int]→int»", "A.a: is now required"),
    ("def f(a: int «| None→») -> None: ...", "f(a): no longer accepts null"),
    ("def f(a: «Sequence→list»[int]) -> None: ...", "f(a): was Sequence, is now list"),
    ("def f(a: Callable[[int«→, int»], None]) -> None: ...", "f(a): new required parameter"),
    # Outputs.
    ("async def f() -> Literal['a', 'b'«→, 'c'»]: ...", "f(): can now be 'c'"),
    ("«→async »def f() -> int: ...", "f(): was integer, is now Coroutine"),
    ("class A(TypedDict):\n a: «int→NotRequired[int]»", "A.a: is now optional"),
    ("class A:\n @property\n def a(self) -> int «→| None»: ...", "A.a: can now be null"),
    ("def _a(self) -> int «→| None»: ...\nclass A:\n a = wraps(_a)(lambda *a: 1)", "A.a(): can now be null"),
    # Defaults.
    ("def f(a: int = «1→2») -> None: ...", "f(a): the default was 1, is now 2"),
    # Compatible changes.
    ("class A:\n def _«a→b»(self) -> None: ...\n «→def c(self) -> None: ...»\n«→def f() -> None: ...»",),
    ("def f(a: «int→float | None», «→b: int = 1,» *, «→c: int = 1,» d: «list→Sequence»[int]) -> None: ...",),
    ("class A(TypedDict):\n a: int\n «→b: NotRequired[int]»",),
    ("def f() -> int «| None→»: ...",),
]
IMPORTS = """from collections.abc import Callable, Sequence
from functools import wraps
from typing import Literal, NotRequired, TypedDict, Unpack
"""


class PlantedChanges(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def test_typescript(self) -> None:
        entries = [f"{file.stem}={file}" for file in self.write(TYPESCRIPT, "", ".ts")]
        self.check(TYPESCRIPT, ["node", str(HERE / "../../../../api/sdk/typescript/scripts/describe.js"), *entries])

    def test_python(self) -> None:
        modules = [file.stem for file in self.write(PYTHON, IMPORTS, ".py")]
        self.check(PYTHON, [sys.executable, str(HERE / "describe.py"), str(self.folder), *modules])

    def write(self, cases: Cases, header: str, suffix: str) -> list[Path]:
        files = []
        for number, (source, *_) in enumerate(cases):
            for version, group in (("before", r"\1"), ("after", r"\2")):
                files.append(self.folder / f"{version}{number}{suffix}")
                files[-1].write_text(header + re.sub("«(.*?)→(.*?)»", group, source), encoding="utf-8")
        return files

    def check(self, cases: Cases, command: list[str]) -> None:
        """One process describes all versions of all cases, because the compiler takes a second to start."""
        described = json.loads(subprocess.run(command, check=True, stdout=subprocess.PIPE).stdout)
        for number, (source, *expected) in enumerate(cases):
            before, after = (
                {"packages": {"package": described["packages"][f"{version}{number}"]}, "types": described["types"]}
                for version in ("before", "after")
            )
            with self.subTest(source):
                self.assertEqual(breaks(before, after), expected)


if __name__ == "__main__":
    unittest.main()

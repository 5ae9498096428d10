#!/usr/bin/env python3
"""Runs the check on two versions of a small workspace, in which each case is a module."""

import os
import tempfile
import unittest
from pathlib import Path

from check import check

# Each case is the released code, a text in it, and the replacement for that text.
BREAKS = {
    "removed_function": ("pub fn f() {}", "pub ", ""),
    "changed_argument": ("pub fn f(_: u8) {}", "u8", "u16"),
    "changed_result": ("pub fn f() -> Option<u8> { None }", "u8", "u16"),
    "other_error": ("pub fn f(_: std::io::Error) {}", "io", "fmt"),
    "longer_borrow": ("pub fn f(_: &u8) {}", "&", "&'static "),
    "new_bound": ("pub fn f<T: Clone>(_: T) {}", "Clone", "Clone + Send"),
    "new_bound_on_impl_argument": ("pub fn f(_: impl Fn(u8)) {}", "Fn(u8)", "Fn(u8) + Send"),
    "new_bound_on_block": ("pub struct S<T>(T); impl<T> S<T> { pub fn f() {} }", "impl<T>", "impl<T: Send>"),
    "no_longer_const": ("pub const fn f() {}", "const", ""),
    "now_unsafe": ("pub fn f() {}", "fn", "unsafe fn"),
    "removed_method": ("pub struct S; impl S { pub fn f() {} }", "pub fn", "fn"),
    "changed_receiver": ("pub struct S; impl S { pub fn f(&self) {} }", "&", "&mut "),
    "new_variant": ("pub enum E { A }", "A", "A, B"),
    "reordered_variants": ("pub enum E { A, B }", "A, B", "B, A"),
    "changed_discriminant": ("pub enum E { A = 1 }", "1", "2"),
    "removed_variant": ("#[non_exhaustive] pub enum E { A, B }", "B", ""),
    "new_field": ("pub struct S { pub a: u8 }", "u8", "u8, pub b: u8"),
    "new_private_field": ("pub struct S { pub a: u8 }", "u8", "u8, b: u8"),
    "new_field_in_tuple": ("pub struct S(pub u8);", "u8", "u8, pub u8"),
    "new_field_in_variant": ("#[non_exhaustive] pub enum E { A { a: u8 } }", "u8", "u8, b: u8"),
    "changed_field": ("pub struct S { pub a: u8, b: () }", "u8", "u16"),
    "changed_default": ("pub struct S<T = u8>(T);", "u8", "u16"),
    "new_parameter": ("pub struct S(u8);", "(u8)", "<T>(T)"),
    "non_exhaustive_enum": ("pub enum E { A }", "pub", "#[non_exhaustive] pub"),
    "non_exhaustive_struct": ("pub struct S;", "pub", "#[non_exhaustive] pub"),
    "non_exhaustive_variant": ("pub enum E { A }", "A", "#[non_exhaustive] A"),
    "new_required_method": ("pub trait T {}", "{}", "{ fn f(&self); }"),
    "lost_default_method": ("pub trait T { fn f(&self) {} }", " {}", ";"),
    "new_supertrait": ("pub trait T {}", "T", "T: Send"),
    "new_bound_on_associated_type": ("pub trait T { type A; }", "A", "A: Send"),
    "lost_dyn_compatibility": ("pub trait T {}", "{}", "{ fn f<A>(&self) {} }"),
    "array_length": ("const N: usize = 1; pub struct S; impl S { pub const ALL: [u8; N] = [0; N]; }", "1", "2"),
    "lost_derive": ("#[derive(Clone, Copy)] pub struct S;", "Copy", ""),
    "lost_auto_trait": ("pub struct S(std::sync::Arc<u8>);", "sync::Arc", "rc::Rc"),
    "lost_impl_for_foreign_type": ("pub trait T {} impl T for u8 {}", "u8", "u16"),
    "lost_conversion": ("pub struct S; impl From<S> for u8 { fn from(_: S) -> Self { 0 } }", "u8", "u16"),
    "changed_associated_type": ("pub trait T { type A; } pub struct S; impl T for S { type A = u8; }", "u8", "u16"),
    "changed_private_alias": ("type A = u8; pub fn f(_: A) {}", "u8", "u16"),
    "removed_hidden_alias": ("pub struct S; #[doc(hidden)] pub use S as Old;", "pub use", "use"),
    "split_alias": ("pub struct S; pub use S as Z;", "use S as", "struct"),
    "unnameable_type": ("mod m { pub struct S { pub a: u8 } } pub fn f(_: m::S) {}", "u8", "u16"),
    "ambiguous_globs": ("mod a { pub fn f() {} } mod b { pub fn g() {} } pub use {a::*, b::*};", "g()", "f()"),
    "macro_rule": ("#[macro_export] macro_rules! macro_rule { () => {}; (a) => {}; }", "(a)", "(b)"),
    "new_exhaustive_enum": ("", "", "pub enum E { A }"),
    "new_enum_with_open_variant": ("", "", "pub enum E { #[non_exhaustive] A }"),
    "new_exhaustive_struct": ("", "", "pub struct S { pub a: u8 }"),
}
COMPATIBLE = {
    "new_function": ("", "", "pub fn f() {}"),
    "new_extensible_types": ("", "", "#[non_exhaustive] pub enum E { A } pub struct S { pub a: u8, b: u8 }"),
    "variant_in_extensible_enum": ("#[non_exhaustive] pub enum E { A }", "A", "B, A"),
    "field_in_extensible_struct": ("pub struct S { a: u8 }", "u8", "u8, pub b: u8"),
    "new_default_method": ("pub trait T {}", "{}", "{ fn f(&self) {} }"),
    "new_derive": ("#[derive(Clone)] pub struct S;", "Clone", "Clone, Copy"),
    "now_const": ("pub fn f() {}", "fn", "const fn"),
    "renamed_argument": ("pub fn f(old: u8) {}", "old", "new"),
    "moved_bound": ("pub fn f<T: Send>() {}", ": Send>()", ">() where T: Send"),
    "self_type": ("pub struct S; impl S { pub fn f() -> S { S } }", "-> S", "-> Self"),
    "expanded_alias": ("pub type A<T> = Vec<T>; pub fn f(_: A<u8>) {}", "A<u8>", "Vec<u8>"),
    "new_parameter_with_default": (
        "#[derive(Clone)] pub struct S { pub a: u8 } impl S { pub fn a(self) -> u8 { self.a } } pub fn f(_: S) {}",
        "S { pub a: u8 } impl S { pub fn a(self) -> u8",
        "S<T = u8> { pub a: T } impl<T> S<T> { pub fn a(self) -> T",
    ),
    "moved_type": ("mod old { pub struct S; } pub use old::S; pub fn f(_: S) {}", "old", "new"),
    "renamed_type": ("pub struct S; pub fn f(_: S) {}", "struct S;", "struct A; #[doc(hidden)] pub use A as S;"),
}
CASES = BREAKS | COMPATIBLE


def write_workspace(root: Path, cases: dict[str, str]) -> None:
    """The public crate `outer` has each case twice: as its own module, and as a re-export from `inner`."""
    code = "".join(f"pub mod {name} {{ {text} }}\n" for name, text in cases.items())
    files = {
        "Cargo.toml": '[workspace]\nresolver = "3"\nmembers = ["outer", "unrelated"]',
        "inner/Cargo.toml": '[package]\nname = "inner"\nedition = "2024"',
        "inner/src/lib.rs": f"#![allow(warnings)]\n{code}",
        "outer/Cargo.toml": '[package]\nname = "outer"\nedition = "2024"\n[dependencies]\ninner.path = "../inner"',
        "outer/src/lib.rs": f"#![allow(warnings)]\n{code}pub mod exported {{ pub use inner::*; }}",
        "unrelated/Cargo.toml": '[package]\nname = "unrelated"\nedition = "2024"',
        "unrelated/src/lib.rs": "pub enum E { A }",
    }
    for name, text in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)


class Check(unittest.TestCase):
    def setUp(self) -> None:
        os.environ.pop("CARGO_TARGET_DIR", None)
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.file = self.root / "released.txt"
        self.file.touch()

    def check(self, cases: dict[str, str], *, release: bool) -> list[str]:
        write_workspace(self.root, cases)
        return check(self.root, ["outer"], self.file, release=release, workspace=not release)

    def test_exactly_the_breaks_are_reported_and_prevent_a_release(self) -> None:
        self.assertEqual(self.check({name: code for name, (code, _, _) in CASES.items()}, release=True), [])
        released = self.file.read_text()
        found = self.check({name: code.replace(old, new) for name, (code, old, new) in CASES.items()}, release=True)
        self.assertEqual(self.file.read_text(), released)
        # The type without a path is reported under its own name.
        paths = [problem.split()[0].replace("inner::_", "outer::exported::_") for problem in found]
        paths = [path.replace("::_::", "::unnameable_type::").removeprefix("outer::") for path in paths]
        own = {path.split("::")[0].rstrip("!") for path in paths} - {"exported"}
        exported = {path.split("::")[1].rstrip("!") for path in paths if path.startswith("exported::")}
        self.assertEqual(own, set(BREAKS))
        self.assertEqual(exported, set(BREAKS))

    def test_a_release_freezes_the_additions(self) -> None:
        self.assertEqual(self.check({"a": ""}, release=True), [])
        found = self.check({"a": "pub fn f() {}"}, release=False)
        self.assertIn("outer::a::f() is new or has grown; record it with --release", found)
        self.assertEqual(self.check({"a": "pub fn f() {}"}, release=True), [])
        self.assertIn("outer::a::f() was removed; keep the path with `pub use`", self.check({"a": ""}, release=False))


if __name__ == "__main__":
    unittest.main()

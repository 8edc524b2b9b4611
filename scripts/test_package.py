"""Tests of the packaging scripts that need no built programs."""

import json
import tempfile
import tomllib
import unittest
from pathlib import Path

import elf_needs
import package
import sbom


def listing(libraries: str = "libc.so.6", versions: str = "GLIBC_2.2.5", more: str = "") -> elf_needs.Needs:
    lines = [f" 0x01 (NEEDED)  Shared library: [{name}]" for name in libraries.split()]
    lines += [f"  0x0010:   Name: {name}  Flags: none  Version: 2" for name in versions.split()]
    return elf_needs.parse("\n".join([*lines, more]))


class Portability(unittest.TestCase):
    def test_what_glibc_2_28_has_is_accepted(self) -> None:
        needs = listing("libc.so.6 libpthread.so.0 libcrypto.so.1.1", "GLIBC_2.9 GLIBC_2.28 GCC_4.2.0 OPENSSL_1_1_1")
        self.assertEqual((needs.obstacles(), needs.newest("GLIBC"), needs.openssl()), ([], (2, 28), "1.1"))

    def test_newer_symbols_are_named(self) -> None:
        for version in ("GLIBC_2.29", "GLIBC_2.100", "GLIBC_ABI_DT_RELR", "GLIBCXX_3.4.30", "GCC_12.0.0", "OPENSSL_3.2.0"):
            self.assertEqual(listing(versions=version).obstacles(), [f"the symbol version {version}"])

    def test_other_libraries_and_search_paths_are_named(self) -> None:
        needs = listing("libstdc++.so.6", more=" 0x0f (RPATH)  Library rpath: [/opt/conda/lib]")
        self.assertEqual(needs.obstacles(), ["the library libstdc++.so.6", "the library folder /opt/conda/lib"])

    def test_a_real_program_is_read(self) -> None:
        needs = elf_needs.read(Path("/bin/sh"))
        self.assertIn("libc.so.6", needs.libraries)
        self.assertGreater(needs.newest("GLIBC"), (2,))

    def test_missing_and_unportable_programs_fail_the_packaging(self) -> None:
        with tempfile.TemporaryDirectory() as scratch:
            Path(scratch, "okno").symlink_to("/usr/bin/openssl")
            with self.assertRaisesRegex(package.Refused, r"(?s)okno is not built for both .*oknoctl is missing"):
                package.find_programs(Path(scratch), ["okno", "oknoctl"], portable=True)
            self.assertEqual(len(package.find_programs(Path(scratch), ["okno"], portable=False)), 1)


class Description(unittest.TestCase):
    packages = tomllib.loads((package.ROOT / "ops/packaging/packages.toml").read_text(encoding="utf-8"))

    def test_every_pattern_matches_a_file(self) -> None:
        for description in self.packages.values():
            for pattern in (pattern for patterns in description["files"].values() for pattern in patterns):
                self.assertTrue(list(package.ROOT.glob(pattern)), pattern)

    def test_the_makefile_builds_the_packaged_crates(self) -> None:
        lines = (package.ROOT / "scripts/make/settings.mk").read_text(encoding="utf-8").splitlines()
        shipped = next(line for line in lines if line.startswith("SHIPPED :=")).split()[3::2]
        self.assertCountEqual(shipped, [crate for description in self.packages.values() for crate in description["crates"]])

    def test_the_sbom_lists_linked_crates_and_bundled_libraries(self) -> None:
        bill = json.loads(sbom.document(package.ROOT, "okno", "1.0", ["okno-node"], "2026-01-01T00:00:00Z"))
        by_name = {component["name"]: component for component in bill["components"]}
        self.assertLessEqual({"okno-node", "rustls", "rocksdb", "jemalloc", "lz4"}, by_name.keys())
        self.assertFalse({"proptest", "bindgen", "openssl"} & by_name.keys())
        self.assertEqual(len(by_name["rustls"]["hashes"][0]["content"]), 64)
        references = {component["bom-ref"] for component in bill["components"]}
        self.assertEqual({used for entry in bill["dependencies"] for used in entry["dependsOn"]}, references)

#!/usr/bin/env python3
"""Builds .deb and .rpm packages from a folder of programs, as ops/packaging/packages.toml describes them.

The packages are written to OUT/debian and OUT/rpm. A program that would not start on a system with glibc 2.28 fails the
build: scripts/build-portable.sh builds programs that do.
"""

import argparse
import gzip
import hashlib
import os
import subprocess
import sys
import tempfile
import time
import tomllib
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import elf_needs
import manuals
import sbom

ROOT = Path(__file__).resolve().parent.parent
MAINTAINER = "Okno maintainers <okno@localhost>"
OPENSSL_SERIES = ("1.1", "3")
# The folders that differ between the formats.
FOLDERS = {
    "deb": {"units": "/lib/systemd/system", "zsh": "/usr/share/zsh/vendor-completions"},
    "rpm": {"units": "/usr/lib/systemd/system", "zsh": "/usr/share/zsh/site-functions"},
}
# rpm passes the number of versions that remain installed. These lines turn it into dpkg's arguments.
SCRIPTLETS = {
    "post": ("postinst", 'if [ "$1" = 1 ]; then set -- configure ""; else set -- configure earlier; fi'),
    "preun": ("prerm", 'if [ "$1" = 0 ]; then set -- remove; else set -- upgrade; fi'),
    "postun": ("postrm", 'if [ "$1" = 0 ]; then set -- purge; else set -- upgrade; fi'),
}


class Refused(Exception):
    """The programs cannot be packaged."""


@dataclass(frozen=True)
class Program:
    file: Path
    needs: elf_needs.Needs


@dataclass(frozen=True)
class Package:
    name: str
    version: str
    release: str
    description: dict[str, Any]
    programs: list[Program]
    manual: Path
    fast: bool

    def libraries(self) -> set[str]:
        return {library for program in self.programs for library in program.needs.libraries}

    def glibc(self) -> str:
        """Returns the oldest glibc that the package accepts, which is never older than the supported one."""
        newest = max(elf_needs.NEWEST["GLIBC"], *(program.needs.newest("GLIBC") for program in self.programs))
        return ".".join(map(str, newest))

    def openssl(self) -> list[str]:
        return [series for series in reversed(OPENSSL_SERIES) if f"libcrypto.so.{series}" in self.libraries()]


def run(*command: str | Path) -> str:
    return subprocess.run(command, cwd=ROOT, check=True, stdout=subprocess.PIPE, text=True).stdout


def find_programs(folder: Path, names: Iterable[str], portable: bool) -> list[Program]:
    """Finds each program in `folder`, or its builds in the subfolders for the series of OpenSSL."""
    programs = []
    problems = []
    for name in names:
        places = [folder / f"openssl-{series}" / name for series in OPENSSL_SERIES]
        files = [file for file in places if file.is_file()] or [file for file in [folder / name] if file.is_file()]
        builds = [Program(file, elf_needs.read(file)) for file in files]
        if not builds:
            problems.append(f"{folder / name} is missing")
        programs += builds
        if portable:
            problems += [f"{build.file} needs {', '.join(found)}" for build in builds if (found := build.needs.obstacles())]
            if (series := {build.needs.openssl() for build in builds} - {None}) and series != set(OPENSSL_SERIES):
                problems.append(f"{name} is not built for both OpenSSL 1.1 and OpenSSL 3")
    if problems:
        advice = ["`make packages` builds programs for glibc 2.28; --this-system packages any others"] if portable else []
        raise Refused("\n".join(problems + advice))
    return programs


def write(file: Path, content: str | bytes, mode: int = 0o644) -> None:
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_bytes(content.encode() if isinstance(content, str) else content)
    file.chmod(mode)


def stage_programs(package: Package, tree: Path) -> None:
    commands = tree / "usr/bin"
    commands.mkdir(parents=True)
    for program in package.programs:
        name = program.file.name
        file = commands / name
        if series := program.needs.openssl():
            # select-openssl creates the link `openssl` on the installed system.
            if not file.is_symlink():
                file.symlink_to(f"../lib/okno/openssl/{name}")
            file = tree / f"usr/lib/okno/openssl-{series}" / name
            file.parent.mkdir(parents=True, exist_ok=True)
        run("strip", "--strip-unneeded", "-o", file, program.file)
        file.chmod(0o755)


def stage_help(package: Package, tree: Path, zsh: str) -> None:
    """Stages the man pages and the completions."""
    with tempfile.TemporaryDirectory() as scratch:
        pages, completions = Path(scratch, "man"), Path(scratch, "completion")
        pages.mkdir()
        completions.mkdir()
        for program in package.programs:
            if program.file.name in package.description["self_documenting"]:
                run(program.file, "paper", scratch)
        written = ROOT.glob(package.description["man_pages"]) if "man_pages" in package.description else []
        for page in [*pages.iterdir(), *written]:
            write(tree / f"usr/share/man/man1/{page.name}.gz", gzip.compress(page.read_bytes(), mtime=0))
        for file in completions.iterdir():
            places = {
                ".bash": f"usr/share/bash-completion/completions/{file.stem}",
                ".fish": f"usr/share/fish/vendor_completions.d/{file.name}",
                "": f"{zsh.lstrip('/')}/{file.name}",
            }
            write(tree / places[file.suffix], file.read_bytes())


def stage(package: Package, kind: str, tree: Path) -> None:
    """Fills the new folder `tree` with the installed files."""
    documents = tree / "usr/share/doc" / package.name
    manuals.stage(ROOT, package.name, documents)
    # The pages serve the site, so it is not under /usr/share/doc, which a system may exclude.
    for file in filter(Path.is_file, package.manual.rglob("*")):
        write(tree / "usr/share" / package.name / "manual" / file.relative_to(package.manual), file.read_bytes())
    write(documents / "copyright", b"Copyright: Okno maintainers\n\n" + (ROOT / "LICENSE").read_bytes())
    moment = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(int(os.environ.get("SOURCE_DATE_EPOCH", time.time()))))
    bill = sbom.document(ROOT, package.name, package.version, package.description["crates"], moment)
    write(tree / "usr/share" / package.name / "sbom.cdx.json", bill)
    stage_programs(package, tree)
    programs = sorted(file for file in tree.glob("usr/**/okno*") if file.is_file() and not file.is_symlink())
    sums = (f"{hashlib.sha256(file.read_bytes()).hexdigest()}  /{file.relative_to(tree)}\n" for file in programs if os.access(file, os.X_OK))
    write(tree / "usr/share" / package.name / "programs.sha256", "".join(sums))
    stage_help(package, tree, FOLDERS[kind]["zsh"])
    sources = [ROOT / name for name in manuals.sources(ROOT)]
    for place, patterns in package.description["files"].items():
        folder = tree / place.format_map(FOLDERS[kind]).lstrip("/")
        for pattern in patterns:
            matches = sorted(ROOT.glob(pattern))
            if not matches:
                raise Refused(f"packages.toml names {pattern}, which matches no file")
            for match in matches:
                for file in (file for file in sources if file.is_relative_to(match)):
                    mode = 0o755 if file.stat().st_mode & 0o100 else 0o644
                    write(folder / file.relative_to(match.parent), file.read_bytes(), mode)
    (tree / package.description["settings"].lstrip("/")).chmod(0o640)


def script(package: Package, name: str) -> str:
    return (ROOT / package.description["scripts"] / name).read_text(encoding="utf-8")


def build_deb(package: Package, tree: Path, out: Path) -> Path:
    files = sorted(file for file in tree.rglob("*") if file.is_file() and not file.is_symlink())
    relations = {field: list(names) for field, names in package.description["deb"].items()}
    libraries = [f"libc6 (>= {package.glibc()})", "libgcc-s1 | libgcc1"]
    libraries += ["libstdc++6"] if "libstdc++.so.6" in package.libraries() else []
    openssl = {"3": "libssl3", "1.1": "libssl1.1 (>= 1.1.1)"}
    libraries += [" | ".join(openssl[series] for series in package.openssl())] if package.openssl() else []
    relations["Depends"][:0] = libraries
    architecture = run("dpkg", "--print-architecture").strip()
    fields = {
        "Package": package.name,
        "Version": f"{package.version}-{package.release}",
        "Architecture": architecture,
        "Section": "admin",
        "Priority": "optional",
        "Maintainer": MAINTAINER,
        "Installed-Size": sum(file.stat().st_size // 1024 + 1 for file in files),
        **{field: ", ".join(names) for field, names in relations.items()},
        "Description": "\n ".join([package.description["summary"], *package.description["description"].splitlines()]),
    }
    control = tree / "DEBIAN"
    write(control / "control", "".join(f"{field}: {value}\n" for field, value in fields.items()))
    write(control / "conffiles", package.description["settings"] + "\n")
    sums = (f"{hashlib.md5(file.read_bytes(), usedforsecurity=False).hexdigest()}  {file.relative_to(tree)}\n" for file in files)
    write(control / "md5sums", "".join(sums))
    for name, _ in SCRIPTLETS.values():
        write(control / name, script(package, name), 0o755)
    result = out / "debian" / f"{package.name}_{fields['Version']}_{architecture}.deb"
    result.parent.mkdir(parents=True, exist_ok=True)
    # The dpkg of Debian 10 cannot read zstd.
    run("dpkg-deb", "--root-owner-group", "-Znone" if package.fast else "-Zxz", "--build", tree, result)
    return result


def rpm_files(package: Package, tree: Path) -> Iterable[str]:
    """Yields the lines of %files. The package owns only those folders that have its name in their path."""
    for file in sorted(tree.rglob("*")):
        path = f"/{file.relative_to(tree)}"
        if path == package.description["settings"]:
            # The installation script gives the file and its folder to the service's group.
            yield f'%config(noreplace) %verify(not group) "{path}"'
        elif file.is_symlink() or not file.is_dir():
            yield f'"{path}"'
        elif package.name in path.split("/"):
            yield f'%dir %attr(0750,-,-) %verify(not group) "{path}"' if path.startswith("/etc/") else f'%dir "{path}"'


def build_rpm(package: Package, tree: Path, out: Path) -> Path:
    relations = {field: list(names) for field, names in package.description["rpm"].items()}
    libraries = [f"libc.so.6(GLIBC_{package.glibc()})(64bit)", "libgcc_s.so.1()(64bit)"]
    libraries += ["libstdc++.so.6()(64bit)"] if "libstdc++.so.6" in package.libraries() else []
    # The package `openssl` brings the libraries of whichever series the system has.
    libraries += ["openssl >= 1.1.1"] if package.openssl() else []
    relations["Requires"][:0] = libraries
    lines = [
        f"Name: {package.name}",
        f"Version: {package.version}",
        f"Release: {package.release}",
        f"Summary: {package.description['summary']}",
        "License: Apache-2.0",
        "Group: System/Servers",
        f"Packager: {MAINTAINER}",
        "AutoReqProv: no",
        *(f"{field}: {name}" for field, names in relations.items() for name in names),
        "%description",
        package.description["description"],
    ]
    for section, (name, arguments) in SCRIPTLETS.items():
        lines += [f"%{section}", arguments, script(package, name).replace("%", "%%")]
    lines += ["%files", "%defattr(-,root,root,-)", *rpm_files(package, tree)]
    spec = tree.parent / f"{package.name}.spec"
    write(spec, "\n".join(lines) + "\n")
    macros = {
        "_topdir": tree.parent / "rpmbuild",
        "_dbpath": tree.parent / "rpmdb",
        "_rpmdir": out / "rpm",
        "_rpmfilename": "%%{NAME}-%%{VERSION}-%%{RELEASE}.%%{ARCH}.rpm",
        # The rpm of RED OS 7 and ALT 10 may lack zstd.
        "_binary_payload": "w0.gzdio" if package.fast else "w6.xzdio",
        "_binary_filedigest_algorithm": "8",
        "_build_id_links": "none",
        "_buildhost": "localhost",
    }
    definitions = [argument for name, value in macros.items() for argument in ("--define", f"{name} {value}")]
    run("rpmbuild", "--quiet", "-bb", "--buildroot", tree, *definitions, spec)
    return out / "rpm" / f"{package.name}-{package.version}-{package.release}.{os.uname().machine}.rpm"


def build(arguments: argparse.Namespace) -> None:
    descriptions = tomllib.loads((ROOT / "ops/packaging/packages.toml").read_text(encoding="utf-8"))
    version = tomllib.loads((ROOT / "Cargo.toml").read_text(encoding="utf-8"))["workspace"]["package"]["version"]
    if not (arguments.manual / "index.html").is_file():
        raise Refused(f"{arguments.manual} is not the manual's site, which `make manual` builds")
    packages = []
    for name in arguments.package or descriptions:
        programs = find_programs(arguments.programs.resolve(), descriptions[name]["programs"], not arguments.this_system)
        packages.append(Package(name, version, str(arguments.release), descriptions[name], programs, arguments.manual, arguments.fast))
    builders = {"deb": build_deb, "rpm": build_rpm}
    os.umask(0o022)
    for package in packages:
        for kind in arguments.format or builders:
            with tempfile.TemporaryDirectory() as scratch:
                tree = Path(scratch, "tree")
                stage(package, kind, tree)
                print(builders[kind](package, tree, arguments.out.resolve()), flush=True)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", type=Path, help="the folder with the programs")
    parser.add_argument("out", type=Path)
    parser.add_argument("--manual", type=Path, required=True, help="the folder that `make manual` has built")
    parser.add_argument("--format", action="append", choices=list(FOLDERS), help="build only this format")
    parser.add_argument("--package", action="append", choices=list(manuals.MOVED), help="build only this package")
    parser.add_argument("--release", type=int, default=1, help="the number after the version (1)")
    parser.add_argument("--fast", action="store_true", help="do not compress")
    parser.add_argument("--this-system", action="store_true", help="accept programs that need this system's libraries")
    try:
        build(parser.parse_args())
    except (Refused, OSError, subprocess.CalledProcessError) as error:
        print(f"package: {error}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())

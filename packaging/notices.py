#!/usr/bin/env python3
"""Prints the licences and notices of all third-party code in the two programs.

The texts are the crates' own files, so they have each author's copyright line, Apache's NOTICE
files, and the licences of bundled C code. `cargo deny check licenses` decides what may be linked.
"""

import json
import re
import subprocess
import sys
from collections import defaultdict
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
NOTICE_NAME = re.compile(r"(?i)(un)?licen[cs]e|copying|copyright|notice")
SOURCE_SUFFIXES = {".rs", ".c", ".h", ".py", ".sh"}
# Where Debian and Fedora keep the C library's texts, below /usr/share.
LIBC_FILES = ["doc/libc6/copyright", "common-licenses/LGPL-2.1", "licenses/glibc/*"]
HEAD = """\
Third-party notices of ringlog and ringlog-bench

The programs contain the Rust standard library (under Apache-2.0), parts of GCC's runtime (GPL-3.0
with the GCC Runtime Library Exception), and the crates below, whose source is on crates.io. A
static build and the container image also contain the GNU C Library (LGPL-2.1 or later), whose
source is at https://www.gnu.org/software/libc/. To use another version of that library, build
ringlog from its source against it.
"""


def cargo(*arguments: str) -> str:
    command = ["cargo", *arguments, "--locked", "--manifest-path", str(ROOT / "Cargo.toml")]
    return subprocess.check_output(command, text=True)


def linked_crates() -> set[tuple[str, str]]:
    """The name and the version of each crate that is linked on either architecture."""
    targets = [f"--target={cpu}-unknown-linux-gnu" for cpu in ("x86_64", "aarch64")]
    tree = cargo("tree", "--workspace", "--edges=normal,no-proc-macro", "--prefix=none", *targets)
    return set(re.findall(r"(?m)^(\S+) v(\S+)", tree))


def notice_files(crate: Path) -> list[Path]:
    files = (path for path in sorted(crate.rglob("*")) if path.is_file())
    return [
        path
        for path in files
        if path.suffix not in SOURCE_SUFFIXES
        and any(NOTICE_NAME.match(part) for part in path.relative_to(crate).parts)
    ]


def main() -> None:
    linked = linked_crates()
    users: dict[str, list[str]] = defaultdict(list)
    print(HEAD)
    for crate in json.loads(cargo("metadata", "--format-version=1"))["packages"]:
        if crate["source"] is None or (crate["name"], crate["version"]) not in linked:
            continue
        name = f"{crate['name']} {crate['version']}"
        files = notice_files(Path(crate["manifest_path"]).parent)
        if not files:
            sys.exit(f"notices.py: {name} has no licence file; ask its authors to publish one")
        print(f"{name}: {crate['license']}")
        for path in files:
            users[path.read_text(errors="replace").strip()].append(name)
    libc = [path for pattern in LIBC_FILES for path in Path("/usr/share").glob(pattern)]
    if not libc:
        sys.exit("notices.py: /usr/share lacks the C library's licence; reinstall that package")
    for path in libc:
        users[path.read_text(errors="replace").strip()].append("the GNU C Library")
    for text, names in users.items():
        print(f"\n{'=' * 80}\nOf {', '.join(dict.fromkeys(names))}:\n\n{text}")


if __name__ == "__main__":
    main()

"""Mounts an emulated drive. It needs root, and should run in a mount namespace of its own.

Usage: mount.py JSON COMMAND..., where JSON has the fields of Drive. The command finds an ext4 with
a journal in the directory DRIVE_DIR.
"""

import dataclasses
import json
import os
import signal
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from drive import Drive


def run(*words: str | Path) -> str:
    return subprocess.run(words, check=True, stdout=subprocess.PIPE, text=True).stdout.strip()


@contextmanager
def mounted(drive: Drive, has_journal: bool = False) -> Iterator[Path]:
    """Yields the directory of a new ext4 on the drive."""
    with ExitStack() as undo:
        top = Path(undo.enter_context(tempfile.TemporaryDirectory()))
        image, directory = top / "image", top / "drive"
        image.touch()
        directory.mkdir()
        words = [Path(__file__).with_name("drive.py"), image, json.dumps(dataclasses.asdict(drive))]
        server = subprocess.Popen([sys.executable, "-B", *map(str, words)], stdout=subprocess.PIPE)
        undo.enter_context(server)
        if server.stdout is None or not server.stdout.readline():
            sys.exit("the emulated drive did not start")
        undo.callback(run, "umount", "--lazy", image)
        device = run("losetup", "--find", "--show", "--direct-io=on", "--sector-size=4096", image)
        undo.callback(run, "losetup", "--detach", device)
        # ext4's own journal adds syncs and writes that no simple truth includes.
        journal = "has_journal" if has_journal else "^has_journal"
        run("mkfs.ext4", "-q", "-O", journal, "-E", "nodiscard,lazy_itable_init=0", device)
        run("mount", "-o", "discard" if drive.is_thin else "nodiscard", device, directory)
        undo.callback(run, "umount", directory)
        server.send_signal(signal.SIGUSR1)
        yield directory


def main() -> int:
    with mounted(Drive(**json.loads(sys.argv[1])), has_journal=True) as directory:
        command = subprocess.Popen(sys.argv[2:], env={**os.environ, "DRIVE_DIR": str(directory)})
        for stop in (signal.SIGINT, signal.SIGTERM):
            signal.signal(stop, lambda *_: command.terminate())
        return command.wait()


if __name__ == "__main__":
    sys.exit(main())

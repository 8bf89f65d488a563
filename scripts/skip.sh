# shellcheck shell=bash
# Functions that end a script which cannot run on this machine. The scripts include this file with
# `.`. The status is 77, as in Automake, and .ci/run shows it as SKIPPED.

skip() { # REASON
  echo "${0##*/}: skipped, because $*" >&2
  exit 77
}

need_root() { [ "$(id -u)" = 0 ] || skip "it needs root"; }

need_programs() { # PROGRAM...
  local program
  for program; do command -v "$program" >/dev/null || skip "$program is not installed"; done
}

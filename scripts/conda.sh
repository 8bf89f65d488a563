# shellcheck shell=bash
# Installs programs from conda-forge. The scripts include this file with `.`, from the root of the
# repository.
. scripts/skip.sh

# Installs packages into target/PROGRAM unless that has the program, and puts it first on PATH.
use_from_conda() { # PROGRAM PACKAGE...
  local prefix=$PWD/target/$1
  if [ ! -x "$prefix/bin/$1" ]; then
    command -v micromamba >/dev/null || skip "it needs ${*:2}, or micromamba to install that"
    micromamba create -q -y -p "$prefix" -c conda-forge "${@:2}" >&2
  fi
  PATH=$prefix/bin:$PATH
}

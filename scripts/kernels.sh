#!/usr/bin/env bash
# Tests ringlog on Debian's kernels, in QEMU, on NVMe drives with a write cache and FUA.
#
# Usage: scripts/kernels.sh [PART]...        (default: all but formats)
#
#   tests       the tests that depend on the kernel, as a plain user with 8 MiB of locked memory
#   formats     the tests that depend on the CPU: checksums, codecs and the data of all releases. It
#               is no default, because only scripts/arm64.sh emulates another architecture
#   questions   the README's questions of ringlog-bench, scaled down, as that user
#   late-write  a killed server's write that the drive delays until after the restart
#   freeze      `fsfreeze` of ext4 under durable appends, 30 times; the newest kernels cannot
#               deadlock there, so also run it on an older build, with KERNELS=6.1.0-53
#   power-cuts  a load that dm-log-writes records, replayed to CUTS points (15) for each I/O mode
#               and kind of commit; it needs root, for loop mounts
#
# KERNELS (6.1 6.12) and FILE_SYSTEMS (ext4 xfs) narrow it down. The logs stay in target/kernels/.
# Needs Debian 12, the packages in PACKAGES below, and `cargo build --release --workspace` or other
# programs in RINGLOG_BIN_DIR.
set -euo pipefail
cd "$(dirname "$0")/.."
. scripts/skip.sh
PACKAGES=(qemu-system-{x86,arm} busybox-static kmod cpio xz-utils dmsetup e2fsprogs xfsprogs python3)
export RINGLOG_BIN_DIR=${RINGLOG_BIN_DIR:-$PWD/target/release}
export PYTHONDONTWRITEBYTECODE=1 PYTHONPATH=scripts/kernels:scripts/memory_limit
read -ra kernels <<<"${KERNELS:-6.1 6.12}"
read -ra file_systems <<<"${FILE_SYSTEMS:-ext4 xfs}"
[ $# -gt 0 ] || set -- tests questions late-write freeze power-cuts

need_programs dpkg apt-get
if ! dpkg --status "${PACKAGES[@]}" >/dev/null 2>&1; then
  [ "$(id -u)" = 0 ] || skip "it needs: apt-get install ${PACKAGES[*]}"
  apt-get update -qq
  DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "${PACKAGES[@]}" >/dev/null
fi
for kernel in "${kernels[@]}"; do
  [ -d "target/kernels/$kernel" ] || [[ $kernel == *+* ]] || [ -n "$(apt-cache pkgnames "linux-image-$kernel" | sed -n "/-${kernel}[.-]/p")" ] ||
    skip "apt knows no Linux $kernel: this needs Debian 12 and apt-get update"
done

# Sets `out` to a new directory with an empty drive.
new_machine() { # NAME
  out=target/kernels/$kernel-$1
  rm -rf "$out" && mkdir -p "$out" && truncate --size 8G "$out/data.drive"
}

# The older kernel gets sectors of 512 bytes, and the newer one of 4 KiB.
# If QEMU 7.2's threads run on several cores, its NVMe drive sometimes stops answering for good. Most
# likely it misses a write to the shadow doorbell, which needs memory barriers only between cores.
in_guest() { # COMMAND...
  taskset --cpu-list "$core" \
    scripts/kernels/guest.sh "$kernel" "$([ "${kernel%+*}" = 6.1 ] && echo 512 || echo 4096)" "$out" "$@"
}

# Runs checks for as_user.sh on each file system. ONLY is a pattern for their names.
as_user() { # PART CHECKS
  local fs failed=0
  for fs in "${file_systems[@]}"; do
    new_machine "$1-$fs"
    grep -E "^(${ONLY:-})" <<<"$2" >"$out/checks"
    in_guest scripts/kernels/as_user.sh "$fs" "target${CARGO_BUILD_TARGET:+/$CARGO_BUILD_TARGET}" || failed=1
    rm "$out"/*.drive
  done
  return $failed
}

test_program() { # SOURCE NAME
  sed -n "s|.* $1 (\(.*/$2-[0-9a-f]*\))$|\1|p" <<<"$test_programs"
}

part_tests() {
  local t=$'\t' server
  local modules=(basics data_dirs environment fetch_paths kill signals storage tuning)
  server=$(test_program tests/server/main.rs server)
  as_user tests "\
unit$t$(test_program src/lib.rs ringlog_engine) --test-threads 2 io:: --skip sim::
io$t$(test_program tests/io/main.rs io) --test-threads 2 --skip sim::
process$t$(test_program tests/process/main.rs process)
server$t$server --test-threads 2 ${modules[*]/%/::} --skip client:: --skip memory_and_descriptors
cli$t$(test_program tests/cli/main.rs cli) --test-threads 2 journal:: requirements:: --skip remote::"
}

part_formats() {
  local t=$'\t' file_systems=("${file_systems[0]}")
  local released=(data_dirs::a_killed_servers_data_opens_whole features::a_bucket_restores_whole)
  as_user formats "\
wire$t$(test_program src/lib.rs ringlog_wire) --test-threads 2
kafka$t$(test_program src/lib.rs ringlog_kafka) --test-threads 2
format$t$(test_program tests/format/main.rs format) --test-threads 2
compat$t$(test_program tests/compat/main.rs compat) --test-threads 2 --exact ${released[*]}"
}

part_questions() {
  as_user questions "$(sed -n 's/^\([a-z-]*\)) .*/\1\tscripts\/kernels\/question.sh \1/p' scripts/kernels/question.sh)"
}

part_late_write() {
  new_machine late-write
  # shellcheck disable=SC2016 # The guest's shell expands it.
  in_guest bash -ec 'for fs; do scripts/kernels/late_write.sh "$fs"; done' - "${file_systems[@]}" &&
    rm "$out"/*.drive
}

part_freeze() {
  new_machine freeze
  in_guest scripts/kernels/freeze.sh && rm "$out"/*.drive
}

part_power_cuts() {
  local fs name names=()
  new_machine power-cuts
  for fs in "${file_systems[@]}"; do names+=("$fs"-{buffered,direct}-{fua,flush}); done
  mapfile -t names < <(printf '%s\n' "${names[@]}" | grep -E "${ONLY:-}")
  for name in "${names[@]}"; do truncate --size 8G "$out/$name.drive"; done
  python3 -c "import recording; recording.Ledger.with_new_batches().save('$out/empty.ledger')" &&
    in_guest env PYTHONPATH="$PYTHONPATH" python3 -B scripts/kernels/record.py "${names[@]}" &&
    PATH=$RINGLOG_BIN_DIR:$PATH unshare --mount \
      python3 scripts/kernels/replay.py "$out" "${CUTS:-15}" "${names[@]}" &&
    rm "$out"/*.drive
}

for part; do
  declare -F "part_${part//-/_}" >/dev/null ||
    { echo "there is no part named $part; the top of $0 lists them" >&2; exit 2; }
  [[ ! $part =~ ^(tests|formats)$ ]] || test_programs=$(cargo test --workspace --no-run 2>&1) ||
    { echo "$test_programs" >&2; exit 1; }
done

parts=()
for part; do
  if [ "$part" != power-cuts ] || [ "$(id -u)" = 0 ]; then parts+=("$part"); fi
done

# A guest uses one core, so the kernels run side by side.
read -ra cores <<<"$(python3 -c 'import os; print(*os.sched_getaffinity(0))')"
pids=()
for kernel in "${kernels[@]}"; do
  core=${cores[${#pids[@]} % ${#cores[@]}]}
  (
    failed=0
    for part in "${parts[@]}"; do "part_${part//-/_}" 2>&1 | sed -u "s/^/$kernel: /" || failed=1; done
    exit $failed
  ) &
  pids+=($!)
done
failed=0
for pid in "${pids[@]}"; do wait "$pid" || failed=1; done
[ $failed = 0 ] || { echo "kernels: FAILED; the logs are in target/kernels/" >&2; exit 1; }
[ ${#parts[@]} = $# ] || skip "the part power-cuts needs root"
echo "kernels: passed"

#!/usr/bin/env bash
# Builds the Debian package, installs it, runs its unit under a real systemd, runs the benchmark,
# and removes and purges it.
#
# The systemd is a private instance in namespaces and a cgroup of its own, so the host needs no
# running systemd, and its services and ports are not touched. The package is really installed: the
# script refuses a machine that has it, its user or its data, and removes all three at the end.
#
# Needs: root, systemd, iproute2, and what build_deb.sh needs
# Usage: packaging/check_deb.sh [FLAG of ringlog-bench quick]...
set -euo pipefail
self=$(realpath "$0")
root=$(dirname "$(dirname "$self")")
unit=/usr/lib/systemd/system/ringlog.service data=/var/lib/ringlog

fail() { echo "deb: FAILED: $1" >&2; exit 1; }

# Builds the package, and runs this script again in the namespaces.
outside() {
  # shellcheck source=scripts/skip.sh
  . "$root/scripts/skip.sh"
  need_root
  need_programs dpkg dpkg-shlibdeps ip systemd-analyze
  cargo deb --version >/dev/null 2>&1 || skip "cargo-deb is not installed"
  findmnt -t cgroup2 >/dev/null || skip "cgroup v2 is not mounted"
  if [ -e $data ] || [ -e /etc/ringlog ] || getent passwd ringlog >/dev/null; then
    fail "this machine has $data, /etc/ringlog or the user ringlog; use one without them"
  fi
  DEB=$("$(dirname "$self")/build_deb.sh" --fast)
  WORK=$(mktemp -d /var/tmp/ringlog-deb.XXXXXX)
  cgroup=$(findmnt -nft cgroup2 -o TARGET)$(sed -n 's/^0:://p' /proc/self/cgroup)/ringlog-test-$$
  trap clean_up EXIT
  mkdir "$cgroup"
  export DEB WORK
  (
    echo "$BASHPID" >"$cgroup/cgroup.procs"
    exec unshare --mount --net --cgroup --pid --mount-proc --kill-child "$self" --inside "$@"
  )
  echo "deb: passed"
}

clean_up() {
  # The processes in the namespaces end a moment after their first one.
  for _ in {1..100}; do
    grep -qs 'populated 1' "$cgroup/cgroup.events" || break
    sleep 0.1
  done
  [ ! -e /etc/ringlog ] || dpkg --purge ringlog
  ! getent passwd ringlog >/dev/null || deluser --quiet --system ringlog
  rm -rf $data "$WORK"
  [ ! -d "$cgroup" ] || find "$cgroup" -depth -type d -delete
}

check_links() {
  local page link
  dpkg-deb --extract "$DEB" "$WORK/files"
  while IFS=: read -r page link; do
    [ -e "$(dirname "$page")/$link" ] || fail "${page#"$WORK/files"} links to $link, which the package lacks"
  done < <(grep -roP --include='*.md' '\]\(\K[^:#)]+(?=[#)])' "$WORK/files/usr/share/doc")
}

check_files() {
  local file
  for file in /usr/share/man/man1/ringlog{,-serve,-bench}.1.gz \
    /usr/share/bash-completion/completions/ringlog /usr/share/zsh/vendor-completions/_ringlog \
    /usr/share/fish/vendor_completions.d/ringlog.fish \
    /usr/share/doc/ringlog/{CHANGELOG.md,operating.md,THIRD-PARTY-NOTICES} \
    /usr/share/ringlog/{prometheus/ringlog.rules.yml,grafana/ringlog.json}; do
    # Minimal systems tell dpkg to leave manual pages out, so ask for its list.
    grep -qxF "$file" <<<"$(dpkg --listfiles ringlog)" || fail "the package lacks $file"
  done
  for file in /usr/bin/ringlog{,-bench}; do
    ! grep -E '\.(symtab|debug_(info|line|str))' <<<"$(readelf --sections "$file")" || fail "$file is not stripped"
  done
  grep -q /etc/ringlog/ringlog.toml <<<"$(dpkg-query -Wf '${Conffiles}' ringlog)" ||
    fail "the settings file is not a conffile"
  # An unknown directive is only a warning, so any output is a failure.
  local findings
  findings=$(systemd-analyze verify --man=no $unit 2>&1) || fail "$findings"
  [ -z "$findings" ] || fail "$findings"
  systemd-analyze security --offline=true --threshold=20 $unit | tail -n 1
}

ctl() { timeout 60 systemctl --user "$@"; }

# Starts a systemd that knows only the installed unit.
start_systemd() {
  mkdir -p /run/systemd/system "$WORK"/{units/ringlog.service.d,none}
  cp $unit ${unit%.service}-verify@.* "$WORK/units"
  for target in basic default; do echo '[Unit]' >"$WORK/units/$target.target"; done
  # A forbidden system call now kills the server with SIGSYS (31), instead of failing unnoticed.
  cat >"$WORK/units/ringlog.service.d/check.conf" <<END
[Service]
SystemCallErrorNumber=
Restart=no
EnvironmentFile=$WORK/settings
StandardOutput=append:$WORK/log
END
  export XDG_RUNTIME_DIR=/run
  # The XDG variables give a user's instance the StateDirectory= of the system's.
  env -i XDG_RUNTIME_DIR=/run XDG_STATE_HOME=/var/lib XDG_CONFIG_HOME=/var/lib HOME="$WORK" \
    SYSTEMD_UNIT_PATH="$WORK/units" SYSTEMD_GENERATOR_PATH="$WORK/none" \
    SYSTEMD_ENVIRONMENT_GENERATOR_PATH="$WORK/none" \
    /usr/lib/systemd/systemd --user --log-target=console --log-level=warning &
  for _ in {1..300}; do
    ! ctl show-environment &>/dev/null || break
    sleep 0.1
  done
  # Only the system's instance opens this socket to other users.
  chmod 777 /run/systemd/notify || fail "systemd did not start"
}

# `systemctl start` returns on READY=1, by when the server must have printed all its addresses.
start_service() { # SETTING...
  printf '%s\n' RINGLOG_KAFKA=localhost:9092 RINGLOG_METRICS=127.0.0.1:9440 "$@" >"$WORK/settings"
  : >"$WORK/log"
  ctl start ringlog || fail "the service did not start: $(cat "$WORK/log")"
  grep -q '^metrics on' "$WORK/log" || fail "READY=1 came before the server was ready"
  ringlog topic list >/dev/null
}

check_service() { # SETTING...
  echo "== the service with $*"
  start_service "$@"
  local topic=t$RANDOM
  ringlog topic create $topic --partitions 8 --config segment.bytes=1048576 >/dev/null
  ringlog produce $topic --file "$WORK/input" --acks durable &>/dev/null
  ringlog topic create $topic-c --config cleanup.policy=compact &>/dev/null
  printf 'k:old\nk:new\n' | ringlog produce $topic-c --key-separator : &>/dev/null
  ringlog topic roll $topic-c >/dev/null
  ringlog consume $topic >/dev/null

  ctl kill --signal=KILL ringlog
  while ctl is-active --quiet ringlog; do sleep 0.1; done
  ! grep -E 'WARN|ERROR' "$WORK/log" || fail "the server complains under the unit"
  ctl reset-failed ringlog
  start_service "$@" RINGLOG_COMPACTION_INTERVAL=100ms
  # A cold read makes system calls of its own.
  sync && find "/var/lib/ringlog/$topic"-* -name '*.log' -exec dd if={} iflag=nocache count=0 status=none \;
  ringlog consume $topic --group g | sort -n | cmp - "$WORK/input" || fail "records differ"
  for _ in {1..300}; do
    ctl is-active --quiet ringlog || fail "the server died: $(ctl show ringlog -p ExecMainStatus)"
    ! grep -q 'records removed: 1' "$WORK/log" || break
    sleep 0.1
  done
  [ "$(ringlog consume $topic-c)" = new ] || fail "the log cleaner does not work"
  ringlog topic delete $topic-c >/dev/null
  ctl stop ringlog
  [ "$(ctl show ringlog -P Result)" = success ] || fail "unclean stop: $(cat "$WORK/log")"
}

# The timer's service must report a flipped bit to the server, from inside its sandbox.
check_verify() {
  echo "== the weekly check"
  start_service
  local name log=$data/worn-0/00000000000000000000.log
  name=ringlog-verify@$(systemd-escape --path $data)
  ctl start "$name.timer" || fail "the timer does not start"
  ringlog topic create worn &>/dev/null
  echo amount=100 | ringlog produce worn &>/dev/null
  ringlog topic roll worn >/dev/null
  ctl start "$name.service" || fail "the check fails on intact data"
  printf 9 | dd of=$log bs=1 seek=74 conv=notrunc,fsync status=none
  ! ctl start "$name.service" || fail "the check misses damage"
  ringlog topic describe worn | grep -q 'damaged: 1' || fail "the server does not know the damage"
  ctl stop "$name.timer" ringlog
  ringlog repair $data --accept-loss >/dev/null || fail "root cannot repair the service's data"
}

# The commands of the page run as they are written. The first block makes the certificate.
check_tls() {
  echo "== the service with TLS, by docs/security.md"
  : >"$WORK/settings"
  (
    cd "$root"
    # shellcheck source=/dev/null
    . scripts/kafka.sh
    echo 'systemctl() { command systemctl --user "$@"; }'
    security_commands '## Five commands' | sed '/ringlog user add/,$d'
    security_commands '## With the Debian package'
  ) | bash -e 2>&1 | tee tls.log
  grep -q '^created orders' tls.log || fail "the page's commands do not work"
  ! ringlog topic list --tls-ca server.pem || fail "the service requires no login"
  ctl stop ringlog
  rm /etc/ringlog/server.{pem,key}
}

checksums() { find $data -type f -exec cksum {} + | sort; }

inside() {
  # The first process of a PID namespace gets only the signals that it handles.
  trap 'exit 1' INT TERM
  mount -t tmpfs tmpfs /run
  mount -t cgroup2 cgroup2 /sys/fs/cgroup
  ip link set lo up
  cd "$WORK"
  export PATH=/usr/sbin:/usr/bin:/sbin:/bin
  unset "${!RINGLOG_@}"
  dpkg --install "$DEB"
  check_files
  check_links

  seq 200000 >input
  start_systemd
  check_service RINGLOG_ENGINE=uring
  check_service RINGLOG_ENGINE=uring RINGLOG_IO=direct
  check_service RINGLOG_ENGINE=uring RINGLOG_FETCH_PATH=splice
  check_service RINGLOG_ENGINE=syscall RINGLOG_RECALIBRATE=true
  check_verify
  check_tls
  rm -r /run/systemd/system

  echo "== the benchmark, as nobody"
  chmod 755 . && install -d -o nobody bench
  (cd bench && setpriv --reuid=nobody --regid=nogroup --clear-groups ringlog-bench quick "$@")

  local before
  before=$(checksums)
  dpkg --remove ringlog
  [ ! -e /usr/bin/ringlog ] || fail "the removal left the program"
  [ -e /etc/ringlog/ringlog.toml ] || fail "the removal took the settings"
  dpkg --purge ringlog
  [ ! -e /etc/ringlog ] || fail "the purge left the settings"
  [ "$(checksums)" = "$before" ] || fail "the removal changed the data"
  [ "$(stat -c %U $data)" = ringlog ] || fail "the data has lost its owner"
}

if [ "${1:-}" = --inside ]; then inside "${@:2}"; else outside "$@"; fi

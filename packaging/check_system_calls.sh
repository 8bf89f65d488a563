#!/usr/bin/env bash
# Traces servers that use all features, and fails if the systemd unit's filter or the manual's seccomp
# profile for Podman refuses one of their system calls. A refusal may turn a check off silently.
#
# Needs: strace, jq, curl, OpenSSL, systemd-analyze, golang-github-containers-common, what
#        scripts/tiering.sh needs, and cargo build --release --workspace (or RINGLOG_BIN_DIR)
set -euo pipefail
cd "$(dirname "$0")/.."
. scripts/kafka.sh
. scripts/skip.sh
root=$PWD bin=$(realpath "${RINGLOG_BIN_DIR:-target/release}")
need_programs strace jq openssl curl systemd-analyze
[ -e /usr/share/containers/seccomp.json ] || skip "Podman's seccomp profile is not installed"
mkdir -p target
work=$(mktemp -d "$root/target/system-calls.XXXXXX") server=''
trap '[ -z "$server" ] || kill -KILL "$server"; rm -rf "$work"' EXIT

# With -D the server keeps the process id that its caller knows.
mkdir "$work/bin"
cat >"$work/bin/ringlog" <<END
#!/bin/sh
[ "\$1" != serve ] || exec strace -Dfqq -e raw=all -e signal=none -o "$work/trace.\$\$" "$bin/ringlog" "\$@"
exec "$bin/ringlog" "\$@"
END
chmod +x "$work/bin/ringlog"
RINGLOG_BIN_DIR=$work/bin scripts/tiering.sh

PATH=$work/bin:$PATH
cd "$work"
security_commands '## Five commands' | sed '/ringlog user add/,$d' | bash -e 2>/dev/null
seq -f %0500g 20000 >input

start() { # FLAG...
  : >said
  ringlog serve --data-dir a --data-dir b --shards 2 --listen 127.0.0.1:0 --kafka localhost:0 \
    --metrics 127.0.0.1:0 --compaction-interval 100ms "$@" >said 2>log &
  server=$!
  until grep -q '^metrics on' said; do
    kill -0 "$server" || { cat log >&2; exit 1; }
    sleep 0.1
  done
  RINGLOG_SERVER=$(sed -n '/^listening on/ { s/.* //p; q }' said)
  export RINGLOG_SERVER
}

stop() { # SIGNAL
  kill "-$1" "$server"
  wait "$server" 2>/dev/null || [ "$1" = KILL ]
  server=''
}

# Appends, a crash recovery, cold and hot reads, a group, compaction, a deletion and a clean stop.
exercise() { # FLAG...
  start "$@"
  ringlog topic create events --partitions 4 --config segment.bytes=1048576
  ringlog produce events --file input
  ringlog topic create table --config cleanup.policy=compact
  printf 'k:old\nk:new\n' | ringlog produce table --key-separator :
  ringlog topic roll table
  stop KILL
  start "$@"
  sync && find a b -name '*.log' -exec dd if={} iflag=nocache count=0 status=none \;
  for group in cold hot; do ringlog consume events --group $group | sort | cmp - input; done
  # shellcheck disable=SC2016 # The inner shell expands it.
  timeout 60 sh -c 'until [ "$(ringlog consume table)" = new ]; do sleep 0.1; done'
  ringlog stats
  curl --silent --insecure --noproxy '*' "$(sed -n 's/^metrics on //p' said)"
  for topic in events table; do ringlog topic delete $topic; done
  stop TERM
}

{
  exercise --engine uring
  exercise --engine uring --io direct --flush dsync
  exercise --engine uring --fetch-path send-zc --cold-reads dontcache
  exercise --engine syscall --recalibrate true --fetch-path splice
  ringlog user add admin --admin --data-dir a >admin.password
  export RINGLOG_TLS_CA=server.pem RINGLOG_USER=admin RINGLOG_PASSWORD_FILE=admin.password
  exercise --login required --tls-cert server.pem --tls-key server.key
} >/dev/null

# Prints the system calls of names and groups, as systemd defines them.
calls_of() { # NAME...
  local name
  for name; do
    if [[ $name == @* ]]; then
      # shellcheck disable=SC2046 # Each word is a name.
      calls_of $(systemd-analyze syscall-filter "$name" | sed -n 's/^ \+\([^# ]\)/\1/p')
    else
      echo "$name"
    fi
  done
}

calls_of @default >unit
while read -ra names; do
  if [[ ${names[0]} == '~'* ]]; then
    grep -vxFf <(calls_of "${names[@]#'~'}") unit >remaining && mv remaining unit
  else
    calls_of "${names[@]}" >>unit
  fi
done < <(sed -n 's/^SystemCallFilter=//p' "$root/packaging/ringlog.service")

sed -n '/^jq /,/> seccomp.json$/p' "$root/docs/install.md" | bash -e
jq -r '.syscalls[] | select(.action == "SCMP_ACT_ALLOW" and .includes.caps == null) | .names[]' \
  seccomp.json >container

# An older strace shows cachestat(2) by its number.
sed -sEn 's/^[0-9]+ +(\w+)\(.*/\1/p' trace.* | sed 's/^syscall_0x1c3$/cachestat/' | sort -u >made
for call in io_uring_enter epoll_pwait2 mincore sendfile splice fdatasync connect; do
  grep -qx $call made || { echo "no server has called $call, so a feature was not traced" >&2; exit 1; }
done
for filter in unit container; do
  if grep -vxFf $filter made; then echo "the $filter refuses these system calls" >&2 && exit 1; fi
done
echo "system calls: the unit and the container allow all $(wc -l <made)"

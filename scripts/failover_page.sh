#!/usr/bin/env bash
# Runs the commands of docs/failover.md in order, and compares what they print with the page, apart
# from numbers and ids. The machines a and b are two directories, whose servers listen on 127.0.0.1
# behind packaging/haproxy.cfg. A few lines here stand in for systemd. A command may wait for the
# pair: `remote status` and `journalctl` are repeated for up to a minute.
#
# Needs: cargo build --release --workspace, or other programs in the directory RINGLOG_BIN_DIR
# Usage: scripts/failover_page.sh
set -euo pipefail
cd "$(dirname "$0")/.."
root=$PWD cache=$PWD/target/failover
. scripts/seaweedfs.sh
. scripts/kafka_clients/common.sh
. scripts/failover/pair.sh
page=$PWD/docs/failover.md
PATH=$(realpath -m "${RINGLOG_BIN_DIR:-target/release}"):$PATH
seaweedfs_install
install_debian haproxy
work=$(mktemp -d "$PWD/target/page.XXXXXX")
cd "$work"
finish() {
  local status=$? job
  seaweedfs_stop
  for job in $(jobs -p); do kill_trees "$job"; done
  if [ "$status" = 0 ]; then rm -rf "$work"; else echo "the logs are in $work" >&2; fi
}
trap finish EXIT
trap 'exit 1' INT TERM

blocks() { sed -n "/^\`\`\`$1\$/,/^\`\`\`\$/{/^\`\`\`/!p}" "$page"; } # LANGUAGE

# Writes the page's command for a server to the file `unit`, with the addresses of one side.
write_unit() { # SIDE
  blocks sh | sed -e 's/^ringlog serve/exec &/' -e "s/0.0.0.0:9440/127.0.0.1:$((port + $1))/" \
    -e "s/0.0.0.0:9092/127.0.0.1:${kafka_ports[$1]} --kafka-advertise 127.0.0.1:${kafka_ports[2]}/" \
    -e "s/0.0.0.0:7440/127.0.0.1:$((kafka_ports[$1] + native_after))/" \
    -e "s/logs.example.com/$RINGLOG_SERVER/" \
    -e "s|s3://logs/prod|s3://ringlog/prod|; s|https://s3.example.com|$endpoint|" >unit
}

# As the packaged unit does, this restarts a server that has failed.
supervise() {
  until bash unit >>journal 2>&1 & echo $! >pid && wait $!; do sleep 2; done
  rm pid
}
systemctl() {
  case $* in
    'start ringlog') supervise >/dev/null 2>&1 & ;;
    'stop ringlog') kill "$(<pid)" && while [ -e pid ]; do sleep 0.1; done ;;
    'kill --signal='*' ringlog') kill -s "${2#*=}" "$(<pid)" ;;
    *) fail "this script does not know systemctl $*" ;;
  esac
}
# It knows only `-u ringlog -o cat`, and leaves out the time and the level of each line.
journalctl() { sed -E 's/^\S+Z +[A-Z]+ //' journal; }

normalized() {
  sed -E -e 's|s3://ringlog/|s3://logs/|g; s/id: \S+/id/' \
    -e 's/[0-9]+(\.[0-9]+)?( ?([kKMG]i?)?B\b| ?[mµu]?s\b)?/N/g; s/ +/ /g; s/ $//' "$1"
}

check() { # MACHINE COMMAND
  local deadline=$SECONDS status
  [[ $2 != *'remote status'* && $2 != journalctl* ]] || deadline=$((SECONDS + 60))
  echo "$1\$ $2"
  [ ! -e a/admin.password ] ||
    export RINGLOG_TLS_CA=$work/server.pem RINGLOG_USER=admin RINGLOG_PASSWORD_FILE=$work/a/admin.password
  while true; do
    cd "$work/${1:-.}"
    status=0
    eval "$2" >"$work/printed" 2>&1 </dev/null || status=$?
    cd "$work"
    if [ "$status" = 0 ] && diff <(normalized expected) <(normalized printed) >/dev/null; then
      return
    fi
    [ "$SECONDS" -lt "$deadline" ] || break
    sleep 0.5
  done
  diff expected printed >&2 || true
  fail "it ends with $status; the lines with < are the page's, and those with > its own"
}

seaweedfs_start "$work/s3"
choose_ports
export RINGLOG_SERVER=127.0.0.1:$((kafka_ports[2] + native_after))
need_programs openssl
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=ringlog \
  -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:FALSE \
  -keyout server.key -out server.pem 2>openssl.log
start_haproxy "$work/server.pem"
mkdir a b
cp server.* a && cp server.* b
(cd a && write_unit 0) && (cd b && write_unit 1)

# A last prompt ends the output of the last command.
machine='' command=''
while IFS= read -r line; do
  if [[ $line =~ ^([ab]?)\$\ (.*) ]]; then
    next=("${BASH_REMATCH[@]}")
    [ -z "$command" ] || check "$machine" "$command"
    machine=${next[1]} command=${next[2]}
    : >expected
  else
    echo "$line" >>expected
  fi
done < <(blocks console && echo '$ ')
echo "failover page: all commands print what the page shows"

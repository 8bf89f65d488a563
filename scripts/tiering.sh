#!/usr/bin/env bash
# Tests tiered storage against a real S3 server, in a network namespace with only loopback
# if the kernel grants one.
#
#   1. A topic of ten times its local retention is written. The server is killed during the upload.
#   2. The topic is evicted, and reads back byte for byte. With `java`, Kafka's consumer reads it
#      too, and Kafka's lookups by time must equal those of an untiered twin.
#   3. The store is killed. Appends continue, nothing more is evicted, and the upload resumes.
#   4. A second server takes over from the bucket alone. It has every record and the group's offset,
#      and the first server is fenced.
#
# The server is SeaweedFS, or MinIO with STORE=minio. The script takes it from PATH, or installs it
# with micromamba, and is skipped if it finds neither.
#
# Needs: cargo build --release --workspace, or other programs in the directory RINGLOG_BIN_DIR
# Usage: scripts/tiering.sh [java]
set -eEuo pipefail
cd "$(dirname "$0")/.."
. scripts/seaweedfs.sh
. scripts/minio.sh
backend=${STORE:-seaweedfs}
[[ $backend =~ ^(seaweedfs|minio)$ ]] || { echo "STORE must be seaweedfs or minio" >&2; exit 2; }
client=${1:-}
[[ $client =~ ^(java)?$ ]] || { echo "usage: scripts/tiering.sh [java]" >&2; exit 2; }
ringlog=${RINGLOG_BIN_DIR:-$PWD/target/release}/ringlog
[ -x "$ringlog" ] || { echo "build first: cargo build --release --workspace" >&2; exit 2; }

"${backend}_install"
if [ -n "$client" ]; then
  missing=$(kafka_missing)
  [ -z "$missing" ] || skip "$missing"
  kafka_jars "$PWD/target/kafka"
  [ target/kafka/classes/Interop.class -nt tests/kafka/Interop.java ] ||
    javac -cp 'target/kafka/lib/*' -d target/kafka/classes tests/kafka/Interop.java
fi

# The downloads are done, so the rest needs no network.
if [ -z "${TIERING_ISOLATED:-}" ]; then
  isolate=(unshare --net)
  [ "$(id -u)" = 0 ] || isolate+=(--map-root-user)
  if "${isolate[@]}" ip link set lo up 2>/dev/null; then
    TIERING_ISOLATED=1 exec "${isolate[@]}" scripts/tiering.sh "$@"
  fi
  echo "tiering: no network namespace is available; all addresses are still 127.0.0.1"
else
  ip link set lo up
fi

mkdir -p target
work=$(mktemp -d "$PWD/target/tiering.XXXXXX")
servers=()
finish() {
  [ $? = 0 ] || tail -n 20 "$work"/*/server.log >&2 || true
  kill_trees "${servers[@]}"
  "${backend}_stop"
  rm -rf "$work"
}
trap finish EXIT

step=''
ok() { printf 'OK %4ds  %s\n' "$SECONDS" "$step"; }
trap 'printf "FAIL      %s (line %s)\n" "$step" "$LINENO" >&2' ERR

await() { # COMMAND...
  local deadline=$((SECONDS + 90))
  until "$@"; do
    [ "$SECONDS" -lt "$deadline" ] || { echo "timed out: $*" >&2; return 1; }
    sleep 0.1
  done
}

# Starts a server, and points the commands that follow at it.
start() { # NAME
  kafka_port=$(free_ports)
  ringlog_start "$work/$1" "$kafka_port" 1 "${store[@]}" --remote-interval 1s \
    --retention-check-interval 200ms --autotune off
  servers+=("$server_pid")
  RINGLOG_SERVER=$(sed -n 's/^listening on //p' "$work/$1/server.out")
  export RINGLOG_SERVER
}
kill_last() { kill_trees "${servers[-1]}"; unset 'servers[-1]'; }

# Appends random lines of 1,000 bytes to the topic and to the file that it must equal.
append() { # MEGABYTES
  head -c $(($1 * 750000)) /dev/urandom | base64 -w 1000 >"$work/new"
  "$ringlog" produce events --file "$work/new" --acks durable >/dev/null
  cat "$work/new" >>"$work/acked"
}
reads_back() { "$ringlog" consume events --offset earliest | cmp - "$work/acked"; }
status_has() { [[ $("$ringlog" remote status events --json || true) =~ $1 ]]; }
is_copied() { status_has "\"copied_end\": ?$(wc -l <"$work/acked")[,}]"; }
bucket_has() { s3_request GET '?list-type=2' | grep -F "$1" >/dev/null; }
segments() { find "$work/$1/data/events-0" -name '*.log' | sort; }
is_evicted() { [ "$(segments "$1" | wc -l)" -le 2 ]; }
java_client() {
  (kafka_exec Interop "127.0.0.1:$kafka_port") >"$work/java.log" 2>&1 ||
    { tail -n 20 "$work/java.log" >&2; return 1; }
}

step="$backend starts"
"${backend}_start" "$work/s3"
store=(--remote s3://ringlog/test --remote-endpoint "$endpoint")
ok

step="kill -9 during the upload"
start first
# A segment of 9 MB takes a multipart upload, and has three chunks.
"$ringlog" topic create events --config remote.storage.enable=true --config segment.bytes=9000000 \
  --config local.retention.bytes=5000000 --config retention.ms=-1 \
  --config file.delete.delay.ms=0 >/dev/null
append 30
await bucket_has /chunks
kill_last
start first
append 20
await is_copied
ok

step="ten times the local retention is evicted and reads back"
await is_evicted first
reads_back
"$ringlog" consume events --group billing --count 7 >/dev/null
"$ringlog" remote verify --deep "${store[@]}" >/dev/null
ok

if [ -n "$client" ]; then
  step="Kafka's Java consumer reads it with an empty cache"
  kill_last
  start first
  java_client <<<"consume events $work/java.json"
  cut -d '"' -f 12 "$work/java.json" | cmp - "$work/acked"
  "$ringlog" consume events --offset earliest --json | cmp - "$work/java.json"
  ok

  step="Kafka's lookups by time equal those of an untiered twin"
  "$ringlog" topic create twin --config retention.ms=-1 --config remote.storage.enable=false >/dev/null
  "$ringlog" produce twin --input json --file "$work/java.json" >/dev/null
  cut -d , -f 3 "$work/java.json" | cut -d : -f 2 | uniq >"$work/times"
  printf '%s\n' -1 -2 -3 0 >>"$work/times"
  for topic in events twin; do
    sed "s/^/$topic 0 /" "$work/times" >"$work/questions"
    java_client <<<"offsets $work/questions $work/$topic.offsets"
  done
  sed 's/^twin/events/' "$work/twin.offsets" | cmp - "$work/events.offsets"
  ok
fi

step="while the store is down, appends continue and no uncopied segment is evicted"
"${backend}_stop"
active=$(segments first | tail -n 1)
append 20
await status_has '"state": ?"unreachable"'
[ -e "$active" ]
ok

step="the upload resumes by itself"
"${backend}_start" "$work/s3"
await is_copied
await is_evicted first
ok

step="a second server restores from the bucket alone"
first=$RINGLOG_SERVER
offsets=$("$ringlog" groups billing --json)
"$ringlog" remote restore --force --data-dir "$work/second/data" "${store[@]}" >/dev/null
start second
reads_back
[ "$("$ringlog" groups billing --json)" = "$offsets" ]
ok

step="the first server is fenced, and the second one writes"
RINGLOG_SERVER=$first await status_has '"state": ?"fenced"'
refusal=$("$ringlog" produce events --server "$first" --retries 0 <<<refused 2>&1 || true)
[[ $refusal = *"taken over"* ]]
append 1
await is_copied
"$ringlog" remote verify --deep "${store[@]}" >/dev/null
ok

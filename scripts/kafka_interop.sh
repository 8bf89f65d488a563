#!/usr/bin/env bash
# Tests that a real Kafka broker can use ringlog's data directories, and ringlog the broker's.
#
#   1. Kafka's dump tool reads ringlog's files after a clean stop, after a kill -9, and after the
#      recovery from it. It must find no fault. Indexes are checked, too, except after the kill.
#   2. A broker opens ringlog's directories, once with recovery and once without. Its recovery must
#      make the same indexes, byte for byte. Its consumer must return the same records as `ringlog
#      consume`, and its offsets for timestamps must be the same as ringlog's.
#   3. The broker appends records with every codec, with and without idempotence, and in
#      transactions. It is stopped the first time and killed the second time. Each time, ringlog
#      must find the same records and append to them, and then the broker must read that.
#   4. Both take turns at a compacted topic. Each must find what the other's compaction has left,
#      and go on writing and compacting.
#   5. Each finishes the other's transactions: scripts/kafka_interop_transactions.sh, which also runs
#      alone.
#
# Each step prints a line with the seconds since the start. The first failure ends the script. It
# ends with 77 if Java or Maven is missing. Maven downloads the broker's jars into target/kafka.
#
# Needs: cargo build --release --workspace --bins --examples
# Usage: scripts/kafka_interop.sh [release|debug] [KEEP_DIR]
# With KEEP_DIR, the data directories and logs are written there and not removed.
set -eEuo pipefail
cd "$(dirname "$0")/.."
. scripts/kafka.sh
missing=$(kafka_missing)
[ -z "$missing" ] || { echo "kafka interop: skipped, because $missing"; exit 77; }
profile=${1:-release}
bin=$PWD/target/$profile
for built in "$bin/ringlog" "$bin/examples/kafka_interop"; do
  [ -x "$built" ] && continue
  echo "build first: cargo build --workspace --bins --examples [--release]" >&2
  exit 2
done
ringlog=$bin/ringlog ours_helper=$bin/examples/kafka_interop

cache=$PWD/target/kafka
mkdir -p "$cache"
keep=${2:-}
if [ -n "$keep" ]; then mkdir -p "$keep"; fi
work=$(cd "${keep:-$(mktemp -d "$cache/run.XXXXXX")}" && pwd)
server='' broker=''
finish() {
  for pid in $server $broker; do kill -9 "$pid" 2>/dev/null || true; wait "$pid" 2>/dev/null || true; done
  if [ -z "$keep" ]; then rm -rf "$work"; fi
}
trap finish EXIT

step=''
begin() { step=$*; }
ok() { printf 'OK %4ds  %s%s\n' "$SECONDS" "$step" "${1:+ ($1)}"; }
fail() { printf 'FAIL      %s: %s\n' "$step" "$*" >&2; exit 1; }
trap 'printf "FAIL      %s (line %s)\n" "$step" "$LINENO" >&2' ERR

# ---- Kafka's jars, its clients, and a broker

begin "Kafka's jars"
kafka_jars "$cache" || fail "Maven could not download them"
quick=(-XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Xshare:auto
  "-Dlog4j2.configurationFile=$PWD/tests/kafka/log4j2.yaml" -cp "$classpath")
if [ ! "$cache/classes/Interop.class" -nt tests/kafka/Interop.java ]; then
  javac -cp "$cache/lib/*" -d "$cache/classes" tests/kafka/Interop.java
fi
ok "$(find "$cache/lib" -name '*.jar' | wc -l) files"

kdata=$work/kafka-data properties=$work/server.properties
mapfile -t ports < <("$ours_helper" ports)
bootstrap=127.0.0.1:${ports[0]}
kafka_properties "$kdata" "$bootstrap" "127.0.0.1:${ports[1]}" >"$properties"

broker_start() {
  java "${quick[@]}" -Xmx512m kafka.Kafka "$properties" >>"$work/broker.log" 2>&1 &
  broker=$!
}
broker_stop() {
  kill -TERM "$broker"
  wait "$broker" || true # the exit status is 143, because SIGTERM ended it
  broker=''
  [ -e "$kdata/.kafka_cleanshutdown" ] || fail "the broker did not stop cleanly"
}
broker_kill() { kill -9 "$broker"; wait "$broker" 2>/dev/null || true; broker=''; }
# Runs Kafka's clients (tests/kafka/Interop.java) with the commands on standard input.
kafka() {
  java "${quick[@]}" -Xmx512m Interop "$bootstrap" >>"$work/helper.log" 2>&1 || {
    tail -n 30 "$work/helper.log" >&2
    fail "Kafka's client failed, see above"
  }
}

# ---- ringlog

rdata=$work/ringlog-data to=()
serve() { # [FLAGS of ringlog serve]
  : >"$work/serve.out"
  "$ringlog" serve --data-dir "$rdata" --listen 127.0.0.1:0 --shards 1 --flush group "$@" \
    >"$work/serve.out" 2>>"$work/serve.log" &
  server=$!
  for _ in $(seq 600); do
    address=$(sed -n 's/^listening on //p' "$work/serve.out" | head -n 1)
    if [ -n "$address" ]; then to=(--server "$address"); return; fi
    kill -0 "$server" 2>/dev/null || { tail -n 20 "$work/serve.log" >&2; fail "ringlog ended"; }
    sleep 0.05
  done
  fail "ringlog does not listen"
}
serve_stop() {
  kill -TERM "$server"; wait "$server"; server=''
  [ -e "$rdata/.kafka_cleanshutdown" ] || fail "ringlog did not stop cleanly"
}
serve_kill() { kill -9 "$server"; wait "$server" 2>/dev/null || true; server=''; }

mapfile -t orders < <("$ours_helper" topics)
topics=()
for order in "${orders[@]}"; do read -r _ topic _ <<<"$order"; topics+=("$topic"); done
partitions() { (cd "$1" && for topic in "${topics[@]}"; do printf '%s\n' "$topic"-[0-9]*; done); }

# Writes the timestamps for which both servers are asked for an offset, as "topic partition time"
# lines. They are those of up to 60 records of each partition, a millisecond less and more, and the
# special values -3 to -1. The records are read from the folder.
questions() { # FOLDER
  for topic in "${topics[@]}"; do
    awk -F '[:,]' -v topic="$topic" '{ print topic, $2, $6 }' "$1/$topic.json" | sort -u |
      awk '{ times[$1 " " $2, n[$1 " " $2]++] = $3 }
           END { for (partition in n) {
             for (i = -3; i < 2; i++) print partition, i
             step = int(n[partition] / 60) + 1
             for (i = 0; i < n[partition]; i += step)
               for (near = -1; near < 2; near++)
                 if (times[partition, i] + near >= 0)
                   printf "%s %.0f\n", partition, times[partition, i] + near
           } }'
  done | sort -u >"$1/questions"
}
# Writes all records that ringlog has, and its offsets for timestamps, to a folder.
ours() { # FOLDER
  mkdir -p "$1"
  for topic in "${topics[@]}"; do
    "$ringlog" consume "$topic" --isolation read_uncommitted --json "${to[@]}" >"$1/$topic.json"
  done
  questions "$1"
  "$ours_helper" answers "$address" "$1/questions" >"$1/offsets"
}
# Writes the same from the broker to a folder.
theirs() { # FOLDER
  mkdir -p "$1"
  for topic in "${topics[@]}"; do echo "consume $topic $1/$topic.json"; done | kafka
  questions "$1"
  echo "offsets $1/questions $1/offsets" | kafka
}
# Fails if two such folders differ.
same() { # FOLDER FOLDER
  for file in "${topics[@]/%/.json}" offsets; do
    cmp -s "$1/$file" "$2/$file" && continue
    diff "$1/$file" "$2/$file" | cut -c 1-300 | head -n 10 >&2 || true
    fail "$file differs (< $(basename "$1"), > $(basename "$2"))"
  done
  ok "$(cat "$1"/*.json | wc -l) records, $(wc -l <"$1/offsets") answers"
}

# ---- copying partitions between the two data directories

checkpoints=(recovery-point-offset-checkpoint log-start-offset-checkpoint
  replication-offset-checkpoint cleaner-offset-checkpoint)
# Replaces the partitions in the data directory TO by those in FROM. partition.metadata is not
# copied, because it has the topic's id, which differs between the servers. With "keep" the marker
# of a clean stop is copied, so the server trusts the files; with "drop" it recovers them.
move() { # FROM TO keep|drop
  for partition in $(partitions "$1"); do
    find "$2/$partition" -mindepth 1 ! -name partition.metadata -delete
    find "$1/$partition" -mindepth 1 ! -name partition.metadata -exec cp -p -t "$2/$partition" {} +
  done
  for file in "${checkpoints[@]}"; do [ ! -e "$1/$file" ] || cp "$1/$file" "$2/$file"; done
  rm -f "$2/.kafka_cleanshutdown"
  if [ "$3" = keep ]; then cp "$1/.kafka_cleanshutdown" "$2/"; fi
}

# ---- Kafka's dump tool over a data directory

# Prints the faults in an output of the tool. "-1 is followed by N" is not a fault: the tool prints
# it for every log that does not start at 0. With "gaps" no missing offset is a fault.
complaints() { # FILE [gaps]
  local missing=(-e '^  [0-9]+ is followed by')
  if [ "${2:-}" = gaps ]; then missing=(); fi
  grep -E -A 2 -e 'isvalid: false|Mismatches in|timestamp mismatch|out of order timestamp' \
    -e 'not found in the log|invalid bytes|[Ee]xception|EXCEPTION|corrupt' \
    "${missing[@]}" "$1" || true
}
# Fails if the tool finds a fault. "all" also checks the indexes.
dump_is_sound() { # DATA_DIR all|logs [gaps]
  local dir=$1 files=() indexes out
  for partition in $(partitions "$dir"); do
    if [ "$2" = all ]; then
      files+=("$dir/$partition"/*.log "$dir/$partition"/*index "$dir/$partition"/*.snapshot)
    else
      files+=("$dir/$partition"/*.log)
    fi
  done
  mapfile -t files < <(printf '%s\n' "${files[@]}" | grep -v '\*' || true)
  out=$work/dump-$(basename "$dir")
  rm -f "$out".*
  mapfile -t indexes < <(printf '%s\n' "${files[@]}" | grep -E '\.(time)?index$' || true)
  { echo "dump $out.shallow -- ${files[*]}"
    echo "dump $out.deep --deep-iteration -- ${files[*]}"
    if [ "$2" = all ]; then
      echo "dump $out.sanity --index-sanity-check -- ${indexes[*]}"
    fi; } | kafka
  for kind in "$out".*; do
    found=$(complaints "$kind" "${3:-}")
    [ -z "$found" ] || { head -n 10 <<<"$found" >&2; fail "$(basename "$kind")"; }
  done
  if [ "$2" = all ]; then
    passed=$(grep -c -e 'passed sanity check' -e 'index is empty' "$out.sanity" || true)
    [ "$passed" = "${#indexes[@]}" ] || fail "$passed of ${#indexes[@]} indexes pass the sanity check"
  fi
  ok "${#files[@]} files, $(grep -c '^baseOffset' "$out.shallow") batches"
}

# ---- the test; the broker starts while ringlog writes

java "${quick[@]}" kafka.tools.StorageTool format --standalone -t "$(
  java "${quick[@]}" kafka.tools.StorageTool random-uuid)" -c "$properties" >>"$work/broker.log" 2>&1
broker_start
begin "ringlog writes ${#topics[@]} topics and stops cleanly"
serve
"$ours_helper" write "$address"
ours "$work/written"
serve_stop
ok

begin "the broker makes the same topics"
printf '%s\n' "${orders[@]}" | kafka
broker_stop
ok

begin "Kafka's dump tool finds no fault after a clean stop"
cp -a "$rdata" "$work/clean"
dump_is_sound "$work/clean" all

# This server does not preallocate: after a kill there would be zeros behind the records, and the
# tool stops at them, as it does at a broker's own.
begin "Kafka's dump tool finds no fault in the complete batches after a kill"
serve --prealloc none
"$ours_helper" append "$address"
serve_kill
cp -a "$rdata" "$work/killed"
dump_is_sound "$work/killed" logs

begin "ringlog recovers after a kill, with preallocated zeros behind the records"
serve --flush-method fdatasync
"$ours_helper" append "$address"
serve_kill
cp -a "$rdata" "$work/ready"
[ "$(tail -c 4096 "$work/ready/shapes-none-0/00000000000000000000.log" | tr -d '\0' | wc -c)" = 0 ] ||
  fail "there are no preallocated zeros"
serve
ours "$work/recovered"
serve_stop
ok
begin "a broker recovers the same files and has the same records"
move "$work/ready" "$kdata" drop
broker_start
theirs "$work/theirs-ready"
same "$work/recovered" "$work/theirs-ready"
broker_stop
begin "Kafka's dump tool finds no fault after ringlog's recovery"
cp -a "$rdata" "$work/mended"
dump_is_sound "$work/mended" all

begin "a broker recovers ringlog's directory and has the same records"
move "$work/clean" "$kdata" drop
broker_start
theirs "$work/theirs-recovered"
same "$work/written" "$work/theirs-recovered"
broker_stop
begin "the broker has rebuilt the same indexes, byte for byte"
count=0
for partition in $(partitions "$work/clean"); do
  for index in "$work/clean/$partition"/*index; do
    cmp "$index" "$kdata/$partition/$(basename "$index")" || fail "$partition"
    count=$((count + 1))
  done
done
ok "$count files"

begin "a broker opens ringlog's directory without recovery and has the same records"
move "$work/mended" "$kdata" keep
broker_start
theirs "$work/theirs-trusted"
same "$work/recovered" "$work/theirs-trusted"

# Lets the broker append records to all partitions.
produce() { # ROUND
  { for partition in $(partitions "$rdata"); do
      echo "produce ${partition%-*} ${partition##*-} $1"
    done
    echo "transactions rolls 0 $1"
    echo "transactions shapes-zstd 0 $1"; } | kafka
}

begin "the broker appends and stops cleanly; ringlog has the same records"
produce 1
theirs "$work/theirs-clean"
broker_stop
move "$kdata" "$rdata" keep
serve
ours "$work/ours-clean"
same "$work/ours-clean" "$work/theirs-clean"
begin "ringlog appends to what the broker left"
"$ours_helper" append "$address"
ours "$work/ours-appended"
serve_stop
ok

begin "the broker opens that, and has the same records"
cp -a "$rdata" "$work/appended"
move "$work/appended" "$kdata" keep
broker_start
theirs "$work/theirs-appended"
same "$work/ours-appended" "$work/theirs-appended"

begin "the broker appends and is killed; ringlog has the same records"
produce 2
theirs "$work/theirs-killed"
broker_kill
move "$kdata" "$rdata" drop
serve
ours "$work/ours-killed"
same "$work/ours-killed" "$work/theirs-killed"
begin "ringlog appends to what the killed broker left"
"$ours_helper" append "$address"
ours "$work/ours-last"
serve_stop
ok
begin "Kafka's dump tool finds no fault in the result"
cp -a "$rdata" "$work/last"
dump_is_sound "$work/last" all

begin "the broker opens that, and has the same records"
move "$work/last" "$kdata" keep
broker_start
theirs "$work/theirs-last"
same "$work/ours-last" "$work/theirs-last"

# ---- compaction; both servers take turns at one topic

# The topic has a data directory of its own. The file `sent` gets a line "key:value" for every
# record, so line N is the record with offset N - 1. Tombstones have nothing behind the colon.
topics=(prices) rdata=$work/compacted sent=$work/sent
: >"$sent"
settings=(cleanup.policy=compact min.cleanable.dirty.ratio=0.01 delete.retention.ms=0
  segment.ms=600000 index.interval.bytes=512)
# All records before this offset were compacted, and before the other one more than once.
compacted_to=0 compacted_twice_to=0

# Prints new records, whose values begin with their offsets.
records() { # KEYS COUNT
  local next
  next=$(wc -l <"$sent")
  seq "$next" $((next + $2 - 1)) |
    awk -v keys="$1" '{ printf "key%d:%d %0300d\n", $1 * 7 % keys, $1, 0 }'
}
# Sends new records to ringlog and ends the segment, because the last one is never compacted.
ringlog_takes() { # KEYS COUNT
  records "$@" >"$work/new"
  cat "$work/new" >>"$sent"
  { "$ringlog" produce prices --key-separator : --batch-bytes 4KiB --file "$work/new" "${to[@]}"
    "$ringlog" topic roll prices "${to[@]}"; } >>"$work/helper.log"
}
# Sends new records to the broker, and then tombstones for some keys. The last record of all is
# alone in the last segment, which is not compacted.
broker_takes() { # KEYS COUNT [KEY ...]
  records "$1" "$2" >"$work/new"
  if [ $# -gt 2 ]; then printf '%s:\n' "${@:3}" >>"$work/new"; fi
  cat "$work/new" >>"$sent"
  echo "keyed prices 0 $work/new" | kafka
}
# Waits until a server has compacted all records but the last few.
await_compaction() { # DATA_DIR REST
  local file=$1/cleaner-offset-checkpoint
  compacted_twice_to=$compacted_to compacted_to=$(($(wc -l <"$sent") - $2))
  for _ in $(seq 600); do
    if grep -qsx "prices 0 $compacted_to" "$file"; then return; fi
    sleep 0.1
  done
  fail "compaction does not reach offset $compacted_to: $(grep -s prices "$file" || echo none yet)"
}
# Fails unless a folder has what compaction must leave: the newest record of each key, and all
# records that were not compacted yet. Tombstones go when they are compacted for the second time.
only_newest() { # FOLDER
  awk -F : -v once="$compacted_to" -v twice="$compacted_twice_to" '
    NR == FNR { if (FNR <= once) newest[$1] = FNR; next }
    FNR > once || (newest[$1] == FNR && ($2 != "" || FNR > twice)) { print FNR - 1, $0 }
  ' "$sent" "$sent" >"$1/expected"
  sed -E 's/.*"offset":([0-9]+),.*"key":"([^"]*)","value":(null|"([^"]*)"),.*/\1 \2:\4/' \
    "$1/prices.json" >"$1/found"
  cmp -s "$1/expected" "$1/found" && return
  diff "$1/expected" "$1/found" | cut -c 1-60 | head -n 10 >&2 || true
  fail "$(basename "$1") has other records than the newest of each key (< expected, > found)"
}

begin "the broker makes a compacted topic"
echo "create prices 1 ${settings[*]}" | kafka
broker_stop
echo log.cleaner.backoff.ms=100 >>"$properties"
ok

begin "ringlog compacts a topic and stops cleanly"
serve --compaction-interval 100ms
"$ringlog" topic create prices "${settings[@]/#/--config=}" "${to[@]}" >>"$work/helper.log" 2>&1
ringlog_takes 50 1500
ringlog_takes 50 1500
await_compaction "$rdata" 0
ours "$work/ours-compacted"
only_newest "$work/ours-compacted"
serve_stop
ok "$(wc -l <"$work/ours-compacted/found") of $(wc -l <"$sent") records are left"
begin "Kafka's dump tool finds no fault in the compacted log"
dump_is_sound "$rdata" all gaps

begin "the broker opens that, and has the same records"
move "$rdata" "$kdata" keep
broker_start
theirs "$work/theirs-compacted"
same "$work/ours-compacted" "$work/theirs-compacted"
begin "the broker adds records and tombstones, compacts, and stops cleanly"
broker_takes 40 1000 key3 key35 key45 key47
await_compaction "$kdata" 1
theirs "$work/theirs-cleaned"
only_newest "$work/theirs-cleaned"
broker_stop
ok "$(wc -l <"$work/theirs-cleaned/found") of $(wc -l <"$sent") records are left"

begin "ringlog opens that, and has the same records"
move "$kdata" "$rdata" keep
serve --compaction-interval 100ms
ours "$work/ours-cleaned"
same "$work/ours-cleaned" "$work/theirs-cleaned"
begin "ringlog adds records, compacts again, and stops cleanly"
ringlog_takes 30 1000
await_compaction "$rdata" 0
ours "$work/ours-again"
only_newest "$work/ours-again"
serve_stop
ok "$(wc -l <"$work/ours-again/found") of $(wc -l <"$sent") records are left"

begin "the broker opens that, and has the same records"
move "$rdata" "$kdata" keep
broker_start
theirs "$work/theirs-again"
same "$work/ours-again" "$work/theirs-again"
begin "the broker adds records and compacts again"
broker_takes 20 500
await_compaction "$kdata" 1
theirs "$work/theirs-last-cleaned"
only_newest "$work/theirs-last-cleaned"
broker_stop
ok "$(wc -l <"$work/theirs-last-cleaned/found") of $(wc -l <"$sent") records are left"

RINGLOG_BIN_DIR=$bin scripts/kafka_interop_transactions.sh ${keep:+"$work/transactions"}
echo "kafka interop: all steps passed"

# shellcheck shell=bash disable=SC2034,SC2154
# Producers and consumers with their default settings run on while partitions change their shards:
# Java's, those of librdkafka 2.6, which ignores a move without a new leader epoch, and the newest.
# The upgrades build the released versions from this repository's history.

at_once=1 limit_s=600 only_ringlog=1
librdkafka_versions='2.6.1 2.16.2'

install_tools() {
  install_jars
  local version commit
  for version in $librdkafka_versions; do
    [ -d "$cache/confluent-kafka-$version" ] || python3 -m pip install --quiet \
      --disable-pip-version-check -t "$cache/confluent-kafka-$version" "confluent-kafka==$version"
  done
  for commit in d6ab43b3 c9865132; do
    [ ! -x "$cache/ringlog-$commit" ] || continue
    git -C "$root" archive --prefix="$commit/" "$commit" | tar -x -m -C "$work"
    (cd "$work/$commit" && CARGO_PROFILE_RELEASE_OPT_LEVEL=0 CARGO_PROFILE_RELEASE_LTO=off \
      cargo build --quiet --locked --release --workspace --bin ringlog --target-dir "$work/target")
    cp "$work/target/release/ringlog" "$cache/ringlog-$commit"
  done
  rm -rf "$work/target"
}

start_suite() { :; }

native() { "$ringlog" "$@" --server "$(sed -n '1s/listening on //p' server/server.out)"; }
shards_now() { native topic describe events --json | grep -o '"shard":[0-9]*' | cut -d : -f 2 | xargs; }

# Prints lines with a key and a value until the file `stop` exists.
feed() { # NAME
  local number=0
  while [ ! -e stop ]; do
    number=$((number + 1))
    printf '%s\t%s\n' "$number" "$1-$number"
    echo "$1-$number" >>"$1.sent"
    sleep 0.03
  done
}

start_clients() {
  native topic create events --partitions 6
  # These settings undo the tool's own, and are the producer's defaults.
  feed java | tool ConsoleProducer --topic events --reader-property parse.key=true \
    --command-property retries=2147483647 --command-property request.timeout.ms=30000 \
    --command-property linger.ms=5 &
  producers=($!)
  tool consumer.ConsoleConsumer --topic events --group java --from-beginning >java.read &
  local version
  for version in $librdkafka_versions; do
    export PYTHONPATH=$cache/confluent-kafka-$version
    feed "$version" | python3 "$suites/plain_client.py" "$bootstrap" events &
    producers+=($!)
    python3 "$suites/plain_client.py" "$bootstrap" events "$version" >"$version.read" &
  done
  await_records
}

# Waits until each consumer has all records that the producers get in the next three seconds.
await_records() {
  sleep 3
  sort ./*.sent >expected
  local name deadline=$((SECONDS + 60))
  for name in java $librdkafka_versions; do
    while [ -n "$(sort "$name.read" | comm -13 - expected)" ]; do
      [ "$SECONDS" -lt "$deadline" ] || fail "the consumer $name lacks records"
      sleep 0.5
    done
  done
}

restart() { # SHARDS
  kill "$server_pid"
  wait "$server_pid"
  start_server "$PWD/server" "$1" "${bootstrap#*:}"
  echo "at $SECONDS s, with $1 shards, the partitions are on $(shards_now)"
  await_records
}

expect_each_record_once() {
  touch stop
  local producer file
  for producer in "${producers[@]}"; do wait "$producer"; done
  await_records
  for file in ./*.read; do sort "$file" | diff - expected; done
  wc -l expected
}

reassign() { tool reassign.ReassignPartitionsCommand "$@"; }

test_restart_shards_and_reassignment() {
  start_server "$PWD/server" 3
  native topic create scratch
  start_clients
  native topic delete scratch
  local before
  before=$(shards_now)
  restart 3
  [ "$(shards_now)" = "$before" ]
  restart 2
  restart 4
  echo '{"version":1,"topics":[{"topic":"events"}]}' >topics.json
  reassign --generate --topics-to-move-json-file topics.json --broker-list 4 | tail -n 1 >plan.json
  reassign --execute --reassignment-json-file plan.json | expect 1 '^Successfully started'
  reassign --list | expect 5 'adding: 4'
  reassign --verify --reassignment-json-file plan.json | expect 5 'still in progress'
  restart 4
  reassign --verify --reassignment-json-file plan.json | expect 6 'is completed' 0 Exception
  [ "$(shards_now)" = '3 3 3 3 3 3' ]
  expect_each_record_once
}

start_release() { # COMMIT
  ringlog=$cache/ringlog-$1 start_server "$PWD/server" 4
  native topic create earlier --partitions 2
  start_clients
}

# This version has stored no shards, so its partitions may move.
test_upgrade_from_0_5_0() {
  start_release d6ab43b3
  restart 4
  restart 3
  expect_each_record_once
}

test_upgrade_from_0_6_0() {
  start_release c9865132
  local before
  before=$(shards_now)
  restart 4
  [ "$(shards_now)" = "$before" ]
  # The way back is open too.
  ringlog=$cache/ringlog-c9865132 restart 4
  restart 3
  expect_each_record_once
}

test_assignments_of_new_partitions() {
  start_server "$PWD/server" 3
  tool TopicCommand --create --topic events --replica-assignment 2,2,3
  tool TopicCommand --alter --topic events --partitions 4 --replica-assignment 2,2,3,3
  [ "$(shards_now)" = '1 1 2 2' ]
}

test_metadata_quorum() {
  start_server "$PWD/server" 2
  tool MetadataQuorumCommand describe --status | expect 1 '^LeaderId: +1$' 1 '^CurrentObservers: +\[\]'
  tool MetadataQuorumCommand describe --replication | expect 1 '^1\s.*Leader'
}

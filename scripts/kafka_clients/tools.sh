# Kafka's own programs, which its bin/kafka-*.sh scripts start, with checks on what they print. Many
# of them report an error and still end with status 0.

at_once=2 limit_s=240

install_tools() {
  install_jars
  compile Interop
}

start_suite() {
  start_server "$work/server" 2
  # An archive of the classes that one run has loaded makes the later runs start sooner.
  tool_flags=-XX:ArchiveClassesAtExit=$work/classes.jsa
  limited 90 topics --list >"$work/archive.log" 2>&1 || true
  tool_flags="-XX:SharedArchiveFile=$work/classes.jsa -Xlog:disable"
}

topics() { tool TopicCommand "$@"; }
configs() { tool ConfigCommand "$@"; }
groups() { tool consumer.group.ConsumerGroupCommand "$@"; }
offsets() { tool GetOffsetShell --topic "$@"; }
produce() { tool ConsoleProducer --topic "$@"; }
consume() { tool consumer.ConsoleConsumer --from-beginning --timeout-ms 120000 --topic "$@"; }

test_api_versions() {
  tool BrokerApiVersionsCommand | expect "$nodes" '^127.0.0.1:[0-9]+ \(id: [12] ' \
    "$nodes" '\sProduce\(0\): 0 to .*usable' "$nodes" '\sFetch\(1\): 4 to .*usable' 0 ERROR
}

test_client_compatibility() {
  topics --create --topic compatible --partitions 1
  tool ClientCompatibilityTest --topic compatible --num-cluster-nodes "$nodes" \
    --{offsets-for-times,cluster-id,create-topics,describe-acls,describe-configs}-supported=true \
    --idempotent-producer-supported=true --expect-record-too-large-exception=false |
    expect 1 '^SUCCESS'
}

test_verifiable() {
  tool VerifiableProducer --topic verified --max-messages 2000 --acks -1 --repeating-keys 50 >sent
  tail -n 3 sent | expect 1 '"sent":2000,"acked":2000'
  tool VerifiableConsumer --topic verified --group-id verifier --max-messages 2000 --verbose >got
  fields() { # EVENT FILE
    for field in partition offset value; do grep "$1" "$2" | grep -o "\"$field\":[^,}]*" >"$2.$field"; done
    paste "$2".{partition,offset,value} | sort >"$2.records"
  }
  fields producer_send_success sent
  fields record_data got
  cmp sent.records got.records
  grep offsets_committed got | expect 0 '"success":false'
}

test_console() {
  seq 1000 | sed 's/.*/&\tvalue &/' >sent
  produce console --reader-property parse.key=true <sent
  consume console --max-messages 1000 --formatter-property print.key=true | sort -n | cmp - sent
}

test_perf() {
  tool ProducerPerformance --topic perf --num-records 50000 --record-size 200 --throughput -1 |
    expect 1 '^50000 records sent.*99th'
  tool ConsumerPerformance --topic perf --num-records 50000 --timeout 60000 |
    expect 1 ', 50000, ' 0 WARNING
}

test_topics() {
  topics --create --topic made --partitions 3 --replication-factor 1 --config retention.ms=7200000 |
    expect 1 '^Created topic made'
  { topics --create --topic made 2>&1 || true; } | expect 1 TopicExistsException
  topics --list | expect 1 '^made$'
  topics --alter --topic made --partitions 5
  topics --describe --topic made |
    expect 1 'PartitionCount: 5\s+ReplicationFactor: 1\s+Configs:.*retention.ms=7200000' \
      5 'Partition: [0-4]\s+Leader: ([12])\s+Replicas: \1\s+Isr: \1'
  topics --delete --topic made
  topics --list | expect 0 '^made$'
}

test_topic_configs() {
  topics --create --topic tuned --config retention.bytes=123456789
  configs --topic tuned --alter --add-config retention.ms=3600000 --delete-config retention.bytes |
    expect 1 '^Completed updating'
  configs --topic tuned --describe |
    expect 1 '^ +retention.ms=3600000 .*DYNAMIC_TOPIC_CONFIG' 0 '^ +retention.bytes'
  configs --topic tuned --describe --all |
    expect 1 '^ +retention.ms=3600000 ' 1 '^ +retention.bytes=-1 ' 1 '^ +cleanup.policy=delete '
}

test_broker_configs() {
  configs --broker "$nodes" --describe --all |
    expect 1 "^All configs for broker $nodes" 1 '^ +num.partitions=4 '
}

test_consumer_groups() {
  topics --create --topic shared --partitions 1
  seq 100 | produce shared
  consume shared --group team --max-messages 101 --command-property client.id=reader >got &
  local reader=$!
  await_line "$reader" got '^100$'
  groups --list | expect 1 '^team$'
  groups --group team --describe --members | expect 1 '^team .*127.0.0.1 +reader +1 *$'
  groups --group team --describe --state | expect 1 '^team .* range +Stable +1 *$'
  { groups --group team --delete 2>&1 || true; } | expect 1 GroupNotEmptyException
  echo 101 | produce shared
  wait "$reader"
  groups --group team --describe | expect 1 '^team +shared +0 +101 +101 +0 '
  groups --group team --reset-offsets --topic shared --to-offset 40 --execute |
    expect 1 'team +shared +0 +40'
  consume shared --group team --max-messages 1 | expect 1 '^41$'
  # An offset in a second topic keeps the group from expiring when the first one's is deleted.
  topics --create --topic kept --partitions 1
  groups --group team --reset-offsets --topic kept --to-earliest --execute
  groups --group team --delete-offsets --topic shared | expect 1 'shared +0 +Successful'
  groups --group team --describe | expect 0 '^team +shared' 1 '^team +kept'
  groups --group team --delete | expect 1 'was successful'
  groups --list | expect 0 '^team$'
}

test_delete_records() {
  topics --create --topic cut --partitions 1
  seq 100 | produce cut
  echo '{"version":1,"partitions":[{"topic":"cut","partition":0,"offset":30}]}' >cut.json
  tool DeleteRecordsCommand --offset-json-file cut.json | expect 1 'cut-0\s+low_watermark: 30$'
  offsets cut --time earliest | expect 1 '^cut:0:30$'
  consume cut --partition 0 --max-messages 70 | cmp - <(seq 31 100)
}

test_log_dirs() {
  seq 100 | sed 's/.*/&\t&/' | produce sized --reader-property parse.key=true
  tool LogDirsCommand --describe --topic-list sized | tr '{' '\n' |
    expect "$nodes" '"broker":' 4 '"partition":"sized-[0-3]"' 4 '"size":[1-9]'
}

test_get_offsets() {
  topics --create --topic timed --partitions 1
  seq 10 | produce timed
  local between=$(($(date +%s%3N) + 1))
  echo 11 | produce timed
  offsets timed --time latest | expect 1 '^timed:0:11$'
  offsets timed --time "$between" | expect 1 '^timed:0:10$'
  offsets timed --time max-timestamp | expect 1 '^timed:0:10$'
}

transactions() { tool TransactionsCommand "$@"; }
hanging() { transactions find-hanging --topic "$1" --max-transaction-timeout 0; }

# Commits a transaction of the id `ended` at offsets 0 to 2, and leaves one of `held` open.
hold_transaction() { # TOPIC
  classpath=$cache/classes:$classpath driver_start Interop "$bootstrap"
  ask create "$1" 1
  ask write ended "$1" 0
  ask commit ended
  ask write held "$1" 0
}

test_transactions() {
  hold_transaction ledger
  transactions list | expect 1 '^ended\s+[12]\s+[0-9]+\s+CompleteCommit' 1 '^held\s+[12]\s+[0-9]+\s+Ongoing'
  transactions list --duration-filter 3600000 | expect 0 '^held'
  transactions list --transactional-id-pattern 'h.*d' | expect 1 '^held' 0 '^ended'
  transactions describe --transactional-id held |
    expect 1 '^[12]\s+held\s+[0-9]+\s+0\s+Ongoing\s+600000\s+[0-9]{13}\s+[0-9]+\s+.*ledger-0'
  transactions describe-producers --topic ledger --partition 0 |
    expect 1 '^[0-9]+\s+1\s.*\sNone\s*$' 1 '^[0-9]+\s+0\s+-1\s+1\s+[0-9]{13}\s+3\s*$'
  hanging ledger | expect 1 '^Topic' 0 '^ledger'
  # A broker would abort it, and so tear a transaction that its coordinator may still commit.
  [ "$SERVER" = kafka ] || { transactions abort --topic ledger --partition 0 --start-offset 3 2>&1 || true; } |
    expect 1 '^Failed to abort'
  transactions forceTerminateTransaction --transactionalId held
  ask open ledger
  expect 1 '^0$' <<<"$reply"
  ask consume ledger records committed
  expect 2 '"value":"ended"' 0 held <records
}

# A partition is copied to a server whose coordinator does not know its open transaction.
test_hanging_transaction() {
  [ "$SERVER" = ringlog ] || exit "$SKIPPED"
  start_server "$PWD/first" 2
  hold_transaction copied
  kill "$server_pid"
  wait "$server_pid"
  mkdir -p second/data
  cp -a first/data/copied-0 second/data
  start_server "$PWD/second" 2
  hanging copied | expect 1 '^copied\s+0\s+[0-9]+\s+0\s+-1\s+3\s'
  transactions abort --topic copied --partition 0 --start-offset 3
  hanging copied | expect 0 '^copied'
  echo later | produce copied
  consume copied --partition 0 --isolation-level read_committed --max-messages 3 |
    expect 2 '^ended$' 1 '^later$'
}

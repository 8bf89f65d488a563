# Data directories move between ringlog and a real broker by the steps of docs/migrating.md, and a group
# goes on where it was.

limit_s=600
start_suite() { :; }

on_broker() { SERVER=kafka start_server "$@"; }
on_ringlog() { SERVER=ringlog start_server "$@"; }
stop_server() { kill "$server_pid"; wait "$server_pid" || true; }

create_orders() { tool TopicCommand --create --topic orders --partitions 4; }
write_orders() { # FIRST LAST
  seq "$@" | sed 's/.*/&\t&/' | tool ConsoleProducer --topic orders --reader-property parse.key=true
}
read_on() { # COUNT
  tool consumer.ConsoleConsumer --topic orders --group billing --from-beginning --max-messages "$1" \
    --command-property "group.protocol=${protocol:-classic}" --timeout-ms 60000 >>records
}
read_once() { sort -n records | cmp - <(seq "$1"); }

test_topic_and_group_move_to_a_broker() {
  on_ringlog "$work/server-from" 2
  local from=$data port
  create_orders
  write_orders 1 1000
  read_on 400
  tool consumer.group.ConsumerGroupCommand --group billing --all-topics --reset-offsets \
    --to-current --dry-run --export | grep ^orders, >billing.csv
  stop_server

  port=$(free_ports)
  on_broker "$work/server-to" 1 "$port"
  tool TopicCommand --create --topic orders --replica-assignment 1,1,1,1
  tool GetOffsetShell --topic orders
  stop_server
  (cd "$from" && tar c --exclude partition.metadata orders-{0..3}) >orders.tar
  find "$data"/orders-{0..3} -type f ! -name partition.metadata -delete
  tar xf orders.tar -C "$data"
  on_broker "$work/server-to" 1 "$port"
  tool consumer.group.ConsumerGroupCommand --group billing --reset-offsets --from-file billing.csv \
    --execute
  write_orders 1001 1200
  read_on 800
  read_once 1200
}

test_a_group_goes_on_in_a_brokers_directory_and_back() {
  local port BROKER_SETTINGS=offsets.topic.num.partitions=50
  port=$(free_ports)
  on_broker "$work/server-shared" 1 "$port"
  create_orders
  write_orders 1 900
  read_on 300
  stop_server
  on_ringlog "$work/server-shared" 2
  read_on 300
  stop_server
  on_broker "$work/server-shared" 1 "$port"
  read_on 300
  read_once 900
}

# Kills two members of a group once they share `orders`. One of them is static.
abandon_members() { # GROUP
  local consumer=(tool consumer.ConsoleConsumer --group "$1" --command-property group.protocol=consumer)
  "${consumer[@]}" --topic orders >/dev/null &
  local first=$!
  "${consumer[@]}" --topic orders --command-property group.instance.id=fixed >/dev/null &
  until [ "$(members_of "$1" | grep -cE '( [0-9]+ orders:[0-9],[0-9])\1')" = 2 ]; do sleep 1; done
  kill_trees "$first" $!
  members_of "$1" >"$1.members"
}
members_of() { # GROUP
  tool consumer.group.ConsumerGroupCommand --describe --group "$1" --members --verbose | tr -s ' ' | sort
}

test_groups_with_the_consumer_protocol_move_both_ways() {
  local port BROKER_SETTINGS protocol
  BROKER_SETTINGS=$(echo group.consumer.{,max.}session.timeout.ms=600000)
  port=$(free_ports)
  on_broker "$work/server-both" 1 "$port"
  create_orders
  write_orders 1 700
  protocol=consumer read_on 100
  abandon_members theirs
  stop_server
  # The broker loads the conversions once as they were written, and once compacted.
  for group in ours compacted; do
    on_ringlog "$work/server-both" 2 '' --group-session-timeout 10min
    members_of theirs | diff - theirs.members
    for protocol in classic consumer; do read_on 100; done
    abandon_members "$group"
    [ "$group" = ours ] || compact_offsets
    stop_server
    on_broker "$work/server-both" 1 "$port"
    members_of "$group" | diff - "$group.members"
    read_on 100
    stop_server
  done
  read_once 700
  expect 0 'ERROR.*(Coordinator|Group)' <"$work/server-both/server.log"
}

compact_offsets() {
  local server
  server=$(grep -om 1 '127.0.0.1:[0-9]*' "$work/server-both/server.out" | head -n 1)
  "$ringlog" topic roll __consumer_offsets --server "$server"
  await_line "$server_pid" "$work/server-both/server.log" '__consumer_offsets.*compacted'
}

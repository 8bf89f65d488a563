# Data directories move between ringlog and a real broker by the steps of docs/kafka.md, and a group
# goes on where it was.

limit_s=300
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
    --timeout-ms 60000 >>records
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

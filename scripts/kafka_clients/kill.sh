# The server gets a kill -9 while Java clients work, and starts again on the same ports. The clients
# and the checks are in tests/kafka/Kill.java. Each test has a server of its own.

at_once=2 limit_s=240

install_tools() {
  install_jars
  compile Kill
}
start_suite() { :; }

kill_and_restart() { # COMMAND_WHILE_DOWN CASE [TOPIC_SETTING=VALUE]
  start_server "$work/server-$2" 2
  classpath=$cache/classes:$classpath kafka_exec Kill "$bootstrap" "${@:2}" &
  local clients=$!
  await_line "$clients" test.log '^ready for the kill'
  kill -9 "$server_pid"
  wait "$server_pid" || true
  "$1"
  start_server "$work/server-$2" 2 "${bootstrap#*:}"
  touch restarted
  wait "$clients"
}

# Cuts the segment in the middle of the record at offset 60, as a power cut could.
cut_tail() {
  local segment=$data/truncation-0/00000000000000000000.log
  truncate -s "$(grep -abo 'old 60;' "$segment" | cut -d : -f 1)" "$segment"
}

test_group_goes_on() { kill_and_restart true group; }

test_truncation_is_reported() {
  # A broker does not know this setting, and always behaves that way.
  kill_and_restart cut_tail truncation $([ "$SERVER" = kafka ] || echo flush.policy=os)
}

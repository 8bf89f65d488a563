# Functions for the scripts that start a Kafka broker. The scripts include this file with `.`; it
# does nothing by itself. It needs java, javac and mvn.

# Prints which tool is missing to run a broker, or nothing if all are there.
kafka_missing() {
  for tool in java javac mvn; do
    command -v "$tool" >/dev/null || { echo "$tool is not installed"; return; }
  done
}

# Downloads Kafka's jars with Maven, if the folder does not have them yet, and sets `classpath`.
kafka_jars() { # FOLDER
  local cache=$1
  mkdir -p "$cache"
  if ! cmp -s tests/kafka/pom.xml "$cache/pom.xml"; then
    cp tests/kafka/pom.xml "$cache/pom.new"
    rm -rf "$cache/lib" "$cache/pom.xml"
    mvn -q -B -f tests/kafka/pom.xml dependency:copy-dependencies -DoutputDirectory="$cache/lib" \
      >"$cache/maven.log" 2>&1 || { tail -n 20 "$cache/maven.log" >&2; return 1; }
    mv "$cache/pom.new" "$cache/pom.xml"
  fi
  classpath="$cache/classes:$cache/lib/*"
}

# Prints the settings of a single node, which is broker and controller.
kafka_properties() { # DATA_DIR BROKER_ADDRESS CONTROLLER_ADDRESS
  cat <<EOF
process.roles=broker,controller
node.id=1
controller.quorum.bootstrap.servers=$3
listeners=PLAINTEXT://$2,CONTROLLER://$3
advertised.listeners=PLAINTEXT://$2
controller.listener.names=CONTROLLER
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT
inter.broker.listener.name=PLAINTEXT
log.dirs=$1
offsets.topic.replication.factor=1
offsets.topic.num.partitions=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
transaction.state.log.num.partitions=1
group.initial.rebalance.delay.ms=0
EOF
}

# Becomes a JVM that starts quickly, on `classpath`. Call it with `&` or in a subshell.
kafka_exec() { # [JVM_FLAGS] CLASS [ARGUMENTS]
  exec java -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Xshare:auto -Xmx1g \
    "-Dlog4j2.configurationFile=$kafka_tests/log4j2.yaml" -cp "$classpath" "$@"
}
kafka_tests=$PWD/tests/kafka

# Prints the commands under a heading of docs/security.md, so that scripts run them as written. In a
# block with output, a command follows a prompt and continues after a backslash.
security_commands() { # HEADING
  awk -v heading="$1" '$0 == heading { found = 1; next } !found { next }
    /^```/ { kind = substr($0, 4); next } kind == "" && /^#/ { exit }
    kind == "sh" || continues || (kind == "console" && sub(/^\$ /, "")) { print; continues = /\\$/ }
  ' "$kafka_tests/../../docs/security.md" | grep .
}

# Writes NAME.pem and NAME.key for ca, server and alice into the current folder.
make_certificates() {
  security_commands '### A small CA' | sh -e 2>openssl.log || { cat openssl.log >&2; return 1; }
}

# Prints the first of ten free ports in a row. They lie below those that the kernel gives to
# clients, so that no client takes one while a server restarts. BLOCKS=n asks for n times ten.
free_ports() {
  local first count=$((10 * ${BLOCKS:-1}))
  while first=$(($(shuf -i 1000-2999 -n 1) * 10)); do
    grep -qsFf <(printf ':%04X \n' $(seq "$first" $((first + count - 1)))) /proc/net/tcp{,6} || break
  done
  echo "$first"
}

# Waits for a line in the output of a process. Fails if the process ends or two minutes pass.
await_line() { # PID FILE PATTERN
  for _ in $(seq 1200); do
    grep -qsE -- "$3" "$2" && return
    kill -0 "$1" 2>/dev/null || break
    sleep 0.1
  done
  grep -qsE -- "$3" "$2" || { echo "no line in $2 matches: $3" >&2; return 1; }
}

# Kills processes that the script has started, with all their descendants.
kill_trees() { # [PID...]
  local pid
  for pid; do
    kill -STOP "$pid" 2>/dev/null || continue
    kill_trees $(cat /proc/"$pid"/task/*/children 2>/dev/null || pgrep -P "$pid")
    { kill -9 "$pid" && wait "$pid"; } 2>/dev/null || true
  done
}

# Starts a Java program that replies with one line to each line on its standard input.
driver_start() { # CLASS [ARGUMENTS]
  coproc driver { kafka_exec "$@"; }
  exec {driver_in}>&"${driver[1]}" {driver_out}<&"${driver[0]}"
}

# Sends a command to that program, and sets `reply`.
ask() { # WORD...
  echo "$*" >&"$driver_in"
  read -r -t 300 reply <&"$driver_out" || { echo "Kafka's client has failed at: $*" >&2; return 1; }
}

# Starts a broker on 127.0.0.1, waits until it serves, and sets `server_pid`. Its data go to
# FOLDER/data and its messages to FOLDER/server.log. A second call starts it again on the same data.
kafka_start() { # FOLDER PORT [SETTING=VALUE...]
  local folder=$1 port=$2
  mkdir -p "$folder"
  { kafka_properties "$folder/data" "127.0.0.1:$port" "127.0.0.1:$((port + 1))"
    printf '%s\n' "${@:3}"; } >"$folder/server.properties"
  [ -d "$folder/data" ] || timeout 120 java -XX:TieredStopAtLevel=1 -cp "$classpath" \
    kafka.tools.StorageTool format --standalone -t "ringlogTestBroker$(printf %04X "$port")A" \
    -c "$folder/server.properties" >>"$folder/server.log" 2>&1
  kafka_exec kafka.Kafka "$folder/server.properties" >>"$folder/server.log" 2>&1 &
  server_pid=$!
  # A broker opens its port last of all. In the kernel's table, state 0A means listening.
  local table=/proc/net/tcp6
  [ -e "$table" ] || table=/proc/net/tcp
  await_line "$server_pid" "$table" "$(printf ':%04X 0+:0000 0A' "$port")" ||
    { tail -n 20 "$folder/server.log" >&2; return 1; }
}

# Does the same for ringlog with its Kafka listener. The variable `ringlog` names the program.
ringlog_start() { # FOLDER PORT SHARDS [FLAGS of ringlog serve]
  local folder=$1 port=$2 shards=$3
  mkdir -p "$folder"
  : >"$folder/server.out"
  "$ringlog" serve --data-dir "$folder/data" --listen 127.0.0.1:0 --kafka "127.0.0.1:$port" \
    --shards "$shards" --kafka-partitions 4 "${@:4}" >"$folder/server.out" 2>>"$folder/server.log" &
  server_pid=$!
  await_line "$server_pid" "$folder/server.out" "^kafka on .*:$((port + shards - 1))" ||
    { tail -n 20 "$folder/server.log" >&2; return 1; }
}

# ---- Comparisons of speed

# Gets the jars, sets `ringlog`, and changes to a temporary directory. At the script's end, that and
# all servers go. From here on, a JVM has the collector and the heap of kafka-server-start.sh, and
# both compilers: the first alone lacks the AES intrinsics, for example.
prepare_comparison() {
  [ -z "$(kafka_missing)" ] || { echo "skipped, because $(kafka_missing)" >&2; exit 77; }
  kafka_jars "$PWD/target/kafka"
  ringlog=$(realpath "${RINGLOG_BIN_DIR:-target/release}/ringlog")
  scratch=$(mktemp -d "$(realpath "${SCRATCH:-target}")/kafka-perf-XXXXXX")
  trap 'kill_trees $(jobs -p); rm -rf "$scratch"' EXIT
  cd "$scratch"
  mapfile -t cores < <(taskset -cp $$ | sed 's/.*: //' | tr , '\n' |
    while IFS=- read -r first last; do seq "$first" "${last:-$first}"; done)
  [ ${#cores[@]} -gt 1 ] || { echo "this needs two cores" >&2; exit 1; }
  jvm=(java -XX:+UseG1GC -Xms1g -Xmx1g -Duser.language=en -cp "$classpath"
    "-Dlog4j2.configurationFile=$kafka_tests/log4j2.yaml")
  kafka_exec() { exec "${jvm[@]}" "$@"; }
}

# Confines the server that was started last to the first core.
pin_server() { taskset -acp "${cores[0]}" "$server_pid" >/dev/null; }

# Runs a Java program on the other cores.
run_client() { # SECONDS SOURCE_FILE [ARGUMENTS]
  timeout "$1" taskset -c "$(IFS=,; echo "${cores[*]:1}")" "${jvm[@]}" "${@:2}"
}

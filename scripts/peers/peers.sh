#!/usr/bin/env bash
# Starts one broker on fresh data, loads it through its own Java client, and prints one line.
#
#   peers.sh CACHE_DIR SYSTEM PARTITIONS [RATE [consume]]
#   peers.sh CACHE_DIR SYSTEM PARTITIONS slow
#   peers.sh CACHE_DIR SYSTEM tailing
#
# SYSTEM is one of
#   pulsar       standalone, with a journal that is flushed before each ack
#   rabbitmq     quorum queues and publisher confirms
#   kafka        its defaults, so acks do not wait for the disk
#   kafka-flush  flush.messages=1
#   ringlog      the program $RINGLOG or that on the PATH, with one shard and $RINGLOG_FLAGS
#
# Records have 1,000 bytes. Without RATE, 1,024 are in flight. With it, RATE records are due each
# second and are timed from then; the line ends in BEHIND if that rate was not kept.
# With `consume` (Kafka and ringlog), they are timed until a consumer has them. That consumer then
# drains a backlog of 2 GB, which is not in the page cache.
# With `slow`, the data lies on an emulated drive of 40 MB/s, which needs root and FUSE. The line has
# the share of that bandwidth that went to records, with all write-back on the clock.
# With `tailing` (Kafka and ringlog), the client is the ringlog-bench beside $RINGLOG, which runs its
# workload of that name over Kafka's protocol.
#
# WARM (40) and MEASURE (10) set the seconds. On two cores, a JVM needs that long to compile a broker,
# so a shorter warm-up flatters ringlog. KEEP=1 keeps the folder with the data and the logs.
# Downloads and data go to CACHE_DIR, so that should be on the disk that is to be measured.
# compare.py runs this script for all systems and writes a summary.
# It needs Java 17 with javac, mvn, and for RabbitMQ micromamba. Nothing is installed elsewhere.
set -euo pipefail
export LC_ALL=C

fail() { echo "$*" >&2; exit 1; }

[[ $# == [345] && $3 =~ ^([1-9][0-9]*|tailing)$ && ${4:-1} =~ ^([1-9][0-9]*|slow)$ &&
  ${5:-consume} == consume && ($# != 5 || $4 != slow) && ($# == 3 || $3 != tailing) ]] ||
  fail "usage: peers.sh CACHE_DIR SYSTEM PARTITIONS [RATE [consume] | slow], or ... SYSTEM tailing"
system=$2 partitions=$3 rate=${4:-0} slow_mb_per_s=40 warm=${WARM:-40} measure=${MEASURE:-10}
case $system in
  pulsar | rabbitmq) client=$system ;;
  kafka | kafka-flush | ringlog) client=kafka ;;
  *) fail "SYSTEM must be pulsar, rabbitmq, kafka, kafka-flush or ringlog" ;;
esac
[[ $# != 5 && $partitions != tailing || $client == kafka ]] ||
  fail "consume and tailing work only with kafka, kafka-flush and ringlog"
adapter=${client^}${5:+Consumer}Adapter
here=$(dirname "$(realpath "$0")")
# shellcheck source=scripts/skip.sh
. "$here/../skip.sh"
need_programs java javac mvn
[ "$system" != rabbitmq ] || need_programs micromamba
[ "$rate" != slow ] || need_root
mkdir -p "$1/$client"
cache=$(realpath "$1")
jars=$cache/$client
classpath="$jars/classes:$jars/lib/*"

# Downloads the jars and compiles the load generator, unless the cache has them.
prepare() {
  if ! cmp -s "$here/$client/pom.xml" "$jars/pom.xml"; then
    rm -rf "${jars:?}/lib" "$jars/pom.xml" "$jars/sources"
    mvn -q -B -f "$here/$client/pom.xml" dependency:copy-dependencies -DincludeScope=runtime \
      -DoutputDirectory="$jars/lib" >"$jars/maven.log" 2>&1 ||
      fail "$(tail -n 20 "$jars/maven.log")"
    cp "$here/$client/pom.xml" "$jars/pom.xml"
  fi
  local sources=("$here/src/Load.java" "$here/src/${client^}"*.java)
  if ! cat "${sources[@]}" | cmp -s - "$jars/sources"; then
    rm -rf "$jars/classes"
    javac -proc:none -nowarn -d "$jars/classes" -cp "$jars/lib/*" "${sources[@]}" >&2
    cat "${sources[@]}" >"$jars/sources"
  fi
}

# Installs conda-forge's build into the cache, because Debian's is years older.
prepare_rabbitmq() {
  [ -x "$jars/root/lib/rabbitmq/sbin/rabbitmq-server" ] ||
    micromamba create -q -y -p "$jars/root" -c conda-forge rabbitmq-server=4.2 >&2
}

# Kills processes that the script has started, with all their descendants.
kill_trees() { # [PID...]
  local pid children
  for pid; do
    kill -STOP "$pid" 2>/dev/null || continue
    read -ra children <<<"$(cat /proc/"$pid"/task/*/children 2>/dev/null || pgrep -d ' ' -P "$pid")"
    kill_trees "${children[@]}"
    { kill -9 "$pid" && wait "$pid"; } 2>/dev/null || true
  done
}

finish() {
  local status=$? started
  mapfile -t started <<<"$(jobs -p)"
  kill_trees "${started[@]}"
  [ $status = 0 ] || tail -n 20 "$work"/*.log >&2 || true
  if [ -n "${KEEP:-}" ]; then echo "kept $work" >&2; else rm -rf "$work"; fi
}

# Prints the first of ten free ports in a row.
free_ports() {
  local first
  for first in $(seq 26000 10 26990 | shuf); do
    grep -qsFf <(seq "$first" $((first + 9)) | xargs printf ':%04X \n') /proc/net/tcp{,6} ||
      { echo "$first"; return; }
  done
  fail "no free ports"
}

# Starts a process of the server, and waits until its output has a line that matches.
start() { # NAME PATTERN COMMAND...
  "${@:3}" </dev/null >"$work/$1.log" 2>&1 &
  pids+=($!)
  for _ in $(seq 1800); do
    grep -qsE -- "$2" "$work/$1.log" && return
    kill -0 "${pids[-1]}" 2>/dev/null || break
    sleep 0.1
  done
  fail "$1 did not start"
}

start_ringlog() {
  start ringlog '^kafka on ' "$ringlog" serve --data-dir "$data" --listen 127.0.0.1:0 \
    --kafka "127.0.0.1:$port" --shards 1 "${ringlog_flags[@]}"
}

start_kafka() { # [SETTING=VALUE...]
  local broker=127.0.0.1:$port controller=127.0.0.1:$((port + 1))
  printf '%s\n' "$@" >"$work/kafka.conf"
  cat >>"$work/kafka.conf" <<END
process.roles=broker,controller
node.id=1
controller.quorum.bootstrap.servers=$controller
listeners=PLAINTEXT://$broker,CONTROLLER://$controller
advertised.listeners=PLAINTEXT://$broker,CONTROLLER://$controller
controller.listener.names=CONTROLLER
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT
log.dirs=$data
END
  "${java[@]}" -XX:TieredStopAtLevel=1 kafka.tools.StorageTool format --standalone \
    -t ringlogPeerBroker0000A -c "$work/kafka.conf" >"$work/format.log" 2>&1
  start kafka 'Kafka Server started' "${broker_java[@]}" kafka.Kafka "$work/kafka.conf"
}

start_pulsar() {
  cat >"$work/pulsar.conf" <<END
clusterName=standalone
bindAddress=127.0.0.1
advertisedAddress=127.0.0.1
brokerServicePort=$port
webServicePort=$((port + 1))
managedLedgerDefaultEnsembleSize=1
managedLedgerDefaultWriteQuorum=1
managedLedgerDefaultAckQuorum=1
loadBalancerEnabled=false
loadManagerClassName=org.apache.pulsar.broker.loadbalance.NoopLoadManager
functionsWorkerEnabled=false
webSocketServiceEnabled=false
brokerClient_dnsLookupBindAddress=127.0.0.1
# The bookie. Without bookieId it asks a DNS server for the name of its address, and without
# allowEphemeralPorts it ignores the port that it is given.
bookieId=127.0.0.1:$((port + 2))
listeningInterface=lo
allowLoopback=true
allowEphemeralPorts=true
httpServerEnabled=false
diskUsageThreshold=0.99
diskUsageWarnThreshold=0.98
journalSyncData=true
journalWriteData=true
# These are as in the bookkeeper.conf of Pulsar's release.
journalMaxGroupWaitMSec=1
journalAlignmentSize=4096
numAddWorkerThreads=0
flushInterval=60000
flushEntrylogBytes=33554432
ledgerStorageClass=org.apache.bookkeeper.bookie.storage.ldb.DbLedgerStorage
END
  start pulsar 'setup completed' "${broker_java[@]}" -XX:MaxDirectMemorySize=4g \
    -Dotel.sdk.disabled=true -Dpulsar.allocator.exit_on_oom=true \
    -Dio.netty.recycler.maxCapacityPerThread=4096 org.apache.pulsar.PulsarStandaloneStarter \
    --config "$work/pulsar.conf" --no-functions-worker --no-stream-storage \
    --metadata-dir "$data/metadata" --bookkeeper-dir "$data/bookie" \
    --zookeeper-dir "$data/unused" --bookkeeper-port $((port + 2))
}

start_rabbitmq() {
  local erlang=$jars/root/lib/erlang loopback='{127,0,0,1}'
  local programs
  programs=$(echo "$erlang"/erts-*/bin)
  cat >"$work/rabbitmq.conf" <<END
listeners.tcp.1 = 127.0.0.1:$port
distribution.listener.interface = 127.0.0.1
log.console = true
log.file = false
END
  echo '[].' >"$work/plugins"
  # Erlang resolves names from this file alone.
  printf '%s\n' '{resolv_conf, ""}.' '{hosts_file, ""}.' '{lookup, [file]}.' \
    "{host, $loopback, [\"localhost\", \"$HOSTNAME\"]}." >"$work/inetrc"
  # If RabbitMQ had to name the node itself, it would try the port on all addresses first.
  local distribution="-sname rabbit@localhost -start_epmd false
    -kernel inet_dist_use_interface $loopback
    -kernel inet_dist_listen_min $((port + 2)) -kernel inet_dist_listen_max $((port + 2))"
  start epmd 'epmd running' "$programs/epmd" -d -address 127.0.0.1 -port $((port + 1))
  start rabbitmq 'Server startup complete' env -i LANG=C.UTF-8 HOME="$work" \
    PATH="$erlang/bin:$PATH" ERL_INETRC="$work/inetrc" \
    ERL_EPMD_ADDRESS=127.0.0.1 ERL_EPMD_PORT=$((port + 1)) \
    RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS="$distribution" \
    RABBITMQ_NODENAME=rabbit@localhost RABBITMQ_DIST_PORT=$((port + 2)) \
    RABBITMQ_CONF_ENV_FILE="$work/none" RABBITMQ_ADVANCED_CONFIG_FILE="$work/none.config" \
    RABBITMQ_CONFIG_FILE="$work/rabbitmq.conf" RABBITMQ_CONFIG_FILES="$work/none" \
    RABBITMQ_ENABLED_PLUGINS_FILE="$work/plugins" RABBITMQ_MNESIA_BASE="$data" \
    RABBITMQ_LOG_BASE="$work/log" "$jars/root/lib/rabbitmq/sbin/rabbitmq-server"
}

# Prints the version of the server that is measured.
version() {
  local file
  case $system in
    ringlog) "$ringlog" --version | awk 'NR == 1 { print $2 }'; return ;;
    rabbitmq) file=$(echo "$jars"/root/lib/rabbitmq/plugins/rabbit-[0-9]*) ;;
    kafka*) file=$(echo "$jars"/lib/kafka_*.jar) ;;
    *) file=$(echo "$jars/lib/$system"-broker-[0-9]*.jar) ;;
  esac
  file=${file%.jar}
  echo "${file##*-}"
}

# Prints whether an ack waits until its records are flushed to the disk.
durable() {
  local policy=group
  if [[ ${RINGLOG_FLAGS:-} =~ .*--flush[\ =]+([a-z]+) ]]; then policy=${BASH_REMATCH[1]}; fi
  case $system:$policy in
    kafka:*) echo no ;;
    ringlog:group | ringlog:each | ringlog:dsync) echo yes ;;
    ringlog:*) echo no ;;
    *) echo yes ;;
  esac
}

drive_bytes() {
  awk '{ printf "%.0f", $7 * 512 }' "/sys/dev/block/$(mountpoint --fs-devno "$DRIVE_DIR")/stat"
}

# Sends with as much in flight as Kafka's producer buffers by default. A server may ack what it has yet
# to write, or to write a second time. So its share is at most the inverse of its write amplification,
# which includes the warm-up, a clean stop and a sync.
measure_slow() {
  local first
  sync --file-system "$DRIVE_DIR"
  first=$(drive_bytes)
  "${load[@]}" -Dwindow=32768 -Drecords=1000000 Load "$label" "$adapter" \
    "$port" "$partitions" 0 "$warm" 20 "${pids[@]}" >"$work/line" 2>"$work/load.log" &
  wait $!
  kill "${pids[@]}"
  wait "${pids[@]}" || true
  sync --file-system "$DRIVE_DIR"
  awk -F '[ =]' -v speed="${slow_mb_per_s}e6" -v written=$(($(drive_bytes) - first)) '{
    for (i = 2; i < NF; i += 2) field[$i] = $(i + 1)
    share = field["records/s"] * 1000 / speed
    amplification = written / (1000 * (field["warm_up_records"] + field["records"]))
    if (share > 1 / amplification) share = 1 / amplification
    printf "%s share=%.3f written=%.2f\n", $0, share, amplification
  }' "$work/line"
}

read -ra ringlog_flags <<<"${RINGLOG_FLAGS:-}"
if [[ $system == ringlog || $partitions == tailing ]]; then
  ringlog=$(command -v "${RINGLOG:-ringlog}") || fail "set RINGLOG, or put ringlog on the PATH"
  ringlog=$(realpath "$ringlog")
fi
prepare
[ "$system" != rabbitmq ] || prepare_rabbitmq
# The downloads are done, and the rest needs only loopback.
[ -n "${IN_RENO_NAMESPACE:-}" ] || exec "$here/../with_reno.sh" "$here/peers.sh" "$@"
[[ $rate != slow || -n ${DRIVE_DIR:-} ]] ||
  exec unshare --mount python3 -B "$here/../known_drives/mount.py" \
    "{\"write_mb_per_s\": $slow_mb_per_s, \"read_mb_per_s\": $slow_mb_per_s, \"sync_ms\": 0.5}" \
    "$here/peers.sh" "$@"

work=$(mktemp -d "$cache/run.XXXXXX")
data=${DRIVE_DIR:-$work}/data
trap finish EXIT
trap 'exit 130' INT TERM HUP
cd "$work"
ulimit -n "$(ulimit -Hn)"
port=$(free_ports)
pids=()

# The JVMs resolve names from this file alone, and keep their files in the work folder.
echo "127.0.0.1 localhost $HOSTNAME" >"$work/hosts"
java=(java -cp "$classpath" "-Djdk.net.hosts.file=$work/hosts" -Djava.net.preferIPv4Stack=true
  "-Duser.home=$work" "-Djava.io.tmpdir=$work" -XX:-UsePerfData
  "-Dlog4j2.configurationFile=$here/log4j2.properties" -Dio.netty.tryReflectionSetAccessible=true)
for package in java.{io,lang,nio,util.zip} jdk.internal.{misc,platform,ref} sun.{net,nio.ch}; do
  java+=("--add-opens=java.base/$package=ALL-UNNAMED")
done
java+=(--add-opens=java.management/sun.management=ALL-UNNAMED
  --add-opens=jdk.management/com.sun.management.internal=ALL-UNNAMED)
broker_java=("${java[@]}" -XX:+UseG1GC -XX:MaxGCPauseMillis=20 -Xms2g -Xmx2g -XX:+AlwaysPreTouch)
load=("${java[@]}" -XX:+UseG1GC -Xms1g -Xmx1g -XX:+AlwaysPreTouch)

case $system in
  kafka-flush) start_kafka log.flush.interval.messages=1 ;; # The default of flush.messages.
  *) "start_$system" ;;
esac

label="$system version=$(version) durable=$(durable)"
label+=" congestion=$(cat /proc/sys/net/ipv4/tcp_congestion_control)"
# The load runs in the background, so that a signal ends the script at once.
if [ "$partitions" = tailing ]; then
  "$here/tailing.py" "$label" "$ringlog-bench" --kafka "127.0.0.1:$port" --pid "${pids[0]}" \
    --rate 0 --warm-up "$warm" --duration "${measure}s" --dir . 2>"$work/load.log" &
elif [ "$rate" = slow ]; then
  measure_slow
  exit
else
  "${load[@]}" Load "$label" "$adapter" \
    "$port" "$partitions" "$rate" "$warm" "$measure" "${pids[@]}" 2>"$work/load.log" &
fi
wait $!

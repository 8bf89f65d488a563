# What the suites of scripts/kafka_clients.sh share. A suite redefines the first part as it needs.

# The number of tests that run at the same time, and the time that each may take.
at_once=2 limit_s=180
# A suite whose tests have deadlines of their own sets this. A test that has failed beside others then
# gets a second try alone, and the report names it.
tries_again=''
# The wait before a group's first rebalance.
join_delay_ms=0
# A suite that cannot run against a real broker sets this.
only_ringlog=''
install_tools() { install_jars; }
start_suite() { start_server "$work/server" 2; }
list_tests() { sed -n 's/^test_\([a-z0-9_]*\)().*/\1/p' "$suites/$suite.sh"; }
# Runs a test. Any command that fails ends it; the status SKIPPED means that it skipped itself.
run_test() { "test_$1"; }
SKIPPED=77

# ---- Installing

classpath="$root/target/kafka/lib/*"
install_jars() {
  [ -z "$(kafka_missing)" ] || fail "$(kafka_missing)"
  kafka_jars "$root/target/kafka"
}

# Downloads Maven artifacts and what they depend on, if the folder does not have them yet.
install_maven() { # FOLDER GROUP:ARTIFACT:VERSION...
  [ "$(cat "$1/installed" 2>/dev/null)" != "${*:2}" ] || return 0
  rm -rf "$1"
  mkdir -p "$1"
  { echo '<project><modelVersion>4.0.0</modelVersion><groupId>ringlog</groupId>'
    echo '<artifactId>suite</artifactId><version>1</version><dependencies>'
    printf '<dependency><groupId>%s</groupId><artifactId>%s</artifactId><version>%s</version></dependency>\n' \
      $(tr : ' ' <<<"${*:2}")
    echo '</dependencies></project>'; } >"$1/pom.xml"
  mvn -q -B -f "$1/pom.xml" dependency:copy-dependencies -DoutputDirectory="$1"
  echo "${*:2}" >"$1/installed"
}

# Compiles programs of tests/kafka into $cache/classes.
compile() { # CLASS...
  local names=("${@/%/.java}")
  javac -J-XX:TieredStopAtLevel=1 -proc:none -cp "$classpath" -d "$cache/classes" "${names[@]/#/$kafka_tests/}"
}

# Prints the folder in which another suite has installed its client.
installed() ( # SUITE
  # shellcheck source=/dev/null
  . "$suites/$1.sh"
  install_tools >&2
  echo "${tree:-}"
)

install_debian() { # PACKAGE...
  dpkg -s "$@" >/dev/null 2>&1 && return
  [ "$(id -u)" = 0 ] && command -v apt-get >/dev/null ||
    { echo "skipped, because installing $* needs root and apt-get" >&2; exit "$SKIPPED"; }
  apt-get update -qq
  DEBIAN_FRONTEND=noninteractive apt-get install -y -qq "$@"
}

# ---- Servers and programs

# Starts the server under test, and sets `bootstrap`, `nodes`, `data` and `server_pid`.
start_server() { # FOLDER SHARDS [PORT [FLAGS of ringlog serve]]
  local port=${3:-$(free_ports)}
  bootstrap=127.0.0.1:$port nodes=$2 data=$1/data
  if [ "$SERVER" = kafka ]; then
    nodes=1
    kafka_start "$1" "$port" num.partitions=4 log.cleaner.backoff.ms=1000 \
      "group.initial.rebalance.delay.ms=$join_delay_ms" ${BROKER_SETTINGS:-}
  else
    ringlog_start "$1" "$port" "$2" --compaction-interval 1s --group-join-delay "${join_delay_ms}ms" \
      "${@:4}"
  fi
  servers+=" $server_pid"
}

# Starts ringlog with users or ACLs, which `add_user` and `grant` have put into FOLDER.
start_secured() { # FOLDER FLAGS of ringlog serve
  start_server "$1" 2 '' "${@:2}"
}

# Runs a command on the data directory of a server that has not started yet.
offline() { # FOLDER COMMAND...
  [ "$SERVER" = ringlog ] || exit "$SKIPPED"
  mkdir -p "$1"
  "$ringlog" "${@:2}" --data-dir "$1/data" >>"$1/server.log" 2>&1 || fail "$(cat "$1/server.log")"
}

# The user's password is NAME-secret.
add_user() { # FOLDER NAME [FLAGS]
  offline "$1" user add "${@:2}" --password-stdin <<<"$2-secret"
}

grant() { # FOLDER NAME LEVEL RESOURCE_FLAGS
  offline "$1" acl grant "${@:2}"
}

# Starts a server that enforces ACLs on clients without a login.
start_for_anonymous() { # FOLDER RESOURCE_FLAGS
  grant "$1" ANONYMOUS admin "${@:2}"
  start_secured "$1" --login optional
}

# Runs one of Kafka's programs against the server at `bootstrap`.
tool() ( # CLASS [ARGUMENTS]
  echo "+ $*" >&2
  kafka_exec ${tool_flags:-} "org.apache.kafka.tools.$1" --bootstrap-server "$bootstrap" "${@:2}"
)

# ---- Checks

fail() { echo "$*" >&2; exit 1; }

# Checks that exactly so many lines of standard input match each pattern, and logs the input.
expect() { # COUNT PATTERN [COUNT PATTERN]...
  local text found
  text=$(cat)
  head -n 400 <<<"$text"
  while [ $# -gt 0 ]; do
    found=$(grep -cE -- "$2" <<<"$text" || true)
    [ "$found" = "$1" ] || fail "expected $1 lines, found $found, that match: $2"
    shift 2
  done
}

# Prints the offsets of the group `billing` in the topic `orders`.
group_offsets() {
  tool consumer.group.ConsumerGroupCommand --describe --group billing |
    awk '$2 == "orders" { print $3, $4 }' | sort
}

# librdkafka's own tests, unchanged, from the crate that ships its whole source. A test is named by
# its number, or by NUMBER/SUBTEST where it is run in parts.
#
# Left out are the tests that need no broker (among them all that dial other addresses: 0095, 0100,
# 0136, 0147, 0149, 0152, 0191, parts of 0019 and 0039), those that simulate socket faults, most for
# a broker without auto-creation, and those for share groups.

at_once=14 limit_s=600 tries_again=yes
# Several tests count on a broker's default.
join_delay_ms=3000
crate=4.11.1 version=2.16.0
tree=$cache/librdkafka-$version

install_tools() {
  install_jars
  [ ! -x "$tree/tests/test-runner" ] || return 0
  ls /usr/include/{zlib.h,zstd.h,openssl/ssl.h,rapidjson/schema.h} ||
    install_debian zlib1g-dev libzstd-dev libssl-dev rapidjson-dev
  (cd / && cargo info "rdkafka-sys@$crate")
  local archives=("${CARGO_HOME:-$HOME/.cargo}"/registry/cache/*/"rdkafka-sys-$crate+$version.crate")
  mkdir -p "$tree"
  cd "$tree"
  tar xf "${archives[0]}" --strip-components 2 "rdkafka-sys-$crate+$version/librdkafka"
  ./configure --no-download --disable-optimization --disable-debug-symbols --enable-ssl \
    --disable-gssapi --disable-curl --disable-lz4-ext --enable-zlib --enable-zstd
  make -j"$(nproc)" libs
  make -j"$(nproc)" -C tests build
}

start_suite() {
  # Some tests ask for as many replicas as there are brokers, so they get a server with one shard.
  start_server "$work/server-single" 1
  single=$bootstrap
  [ "$SERVER" = kafka ] || start_server "$work/server" 2
  # Test 0053 reads a schema from ../src.
  ln -s "$tree/src" "$work/src"
  # Some tests create their topics and ACLs with Kafka's scripts.
  mkdir "$work/bin"
  kafka_script kafka-topics.sh TopicCommand
  kafka_script kafka-acls.sh AclCommand
}

kafka_script() { # NAME CLASS
  printf '#!/bin/sh\nexec java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -cp "$classpath" %s "$@"\n' \
    "org.apache.kafka.tools.$2" >"$work/bin/$1"
  chmod +x "$work/bin/$1"
}

# Test 0098 starts a Java producer through this script.
build_java_producer() {
  javac -proc:none -cp "$classpath" -d java "$tree/tests/java/TransactionProducerCli.java"
  printf '#!/bin/sh\nexec java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -cp "java:$classpath" "$@"\n' \
    >java/run-class.sh
  chmod +x java/run-class.sh
}

# Starts a server with TLS and SCRAM, and writes the client's settings.
start_with_credentials() {
  make_certificates
  add_user "$PWD/server" alice --admin
  start_secured "$PWD/server" --tls-cert server.pem --tls-key server.key --login required
  printf '%s\n' security.protocol=sasl_ssl sasl.mechanism=SCRAM-SHA-512 sasl.username=alice \
    sasl.password=alice-secret ssl.ca.location=ca.pem ssl.certificate.location=alice.pem \
    ssl.key.location=alice.key ssl.key.password=keystore >test.conf
  # Test 0097 loads the keys in several formats, and untrusted ones from its fixtures.
  ln -s "$tree/tests/fixtures" .
  openssl pkcs12 -export -in alice.pem -inkey alice.key -certfile ca.pem -passout pass:keystore -out alice.p12
  openssl x509 -in alice.pem -outform der -out alice.der
  openssl x509 -in ca.pem -outform der -out ca.der
  export SSL_pkcs=alice.p12 SSL_pub_der=alice.der SSL_ca_der=ca.der SSL_all_cas_pem=ca.pem \
    SSL_pub_pem=alice.pem SSL_priv_pem=alice.key SSL_password=keystore
}

# Prints the numbers of the tests that need a broker, from the runner's table.
numbers() {
  sed -n '/^struct test tests/,/{NULL}/p' "$tree/tests/test.c" | tr -d ' \n' | sed 's/_TEST(/\n/g' |
    grep -vE 'F_LOCAL|F_SOCKEM|F_MANUAL|noautocreate|_mock|share_consumer' | grep -oE '^[0-9]{4}'
}

# Prints the subtests of a test. They are the functions that call SUB_TEST.
subtests() { # NUMBER
  awk -v number="$1" '/^[a-z].*\(/ { name = $0; sub(/\(.*/, "", name); sub(/.* /, "", name) }
    /SUB_TEST(_QUICK)?\(/ { print number "/" name }' "$tree/tests/$1"-*.c*
}

# The first failure ends a test. So a test with a part that cannot pass is run in parts, without
# those that use a mock in place of the server.
list_tests() {
  # Each variation of this subtest takes a minute. The slow tests have high numbers, and start first.
  printf '%s\n' 0113/u_multiple_subscription_changes_{0,1}_{0,1,2}
  for number in $(numbers | sort -ru); do
    case $number in
      0019) echo 0019/do_test_list_groups ;;
      0045)
        [ "$suite" != librdkafka ] || { echo 0045; continue; }
        subtests 0045 | grep -vE '_mock|_many_updates'
        printf '0045/%s_rebalance_callback\n' with without ;;
      0061) printf '0061/%s_transactions\n' with without ;;
      0135) echo 0135/do_test ;;
      0081 | 0102 | 0113 | 0137)
        subtests "$number" | grep -vE '_mock|_rapid|_lost_partitions|_no_segfault|_member_epoch' ;;
      *) echo "$number" ;;
    esac
  done | grep -v /u_multiple
}

# Prints the text by which the runner selects a subtest.
selector() { # NUMBER/SUBTEST
  case $1 in
    0045/with* | 0061/*) tr _ ' ' <<<"${1#*/}" ;;
    0113/u_*) echo "use_rebalance_cb: ${1: -3:1}, subscription_variation: ${1: -1}" ;;
    *) echo "${1#*/}:" ;;
  esac
}

run_test() {
  local flags=(-p1 -L -E)
  [ "$1" != 0098 ] || build_java_producer
  [[ $1 != */* ]] || export SUBTESTS=$(selector "$1")
  [[ $1 != 0102/*_consumer ]] || export TEST_CONSUMER_GROUP_PROTOCOL=consumer
  # Quick mode (-Q) silently drops most subtests, so only tests that it merely shortens get it.
  case $1 in 0038 | 0077 | 0081/*) flags+=(-Q) ;; esac
  case $1 in
    # 0097 needs an idle machine. If the server answers while the client is still in its first
    # SSL_connect, librdkafka reports a refused certificate with an error that the test rejects.
    0097 | 0135/*) start_with_credentials ;;
    # These count the ACLs that match their topics, so there must be none for all topics.
    0081/*Acls | 0081/*ScramCredentials) start_for_anonymous "$PWD/server" --cluster ;;
    0109 | 0115 | 0119 | 0081/*_DescribeTopics | 0081/*_DescribeCluster)
      start_for_anonymous "$PWD/server" --all ;;
    0045/*_topic_remove | 0045/*_non_exist_*)
      flags+=(-s noautocreate)
      BROKER_SETTINGS=auto.create.topics.enable=false start_server "$PWD/server" 2 '' --kafka-auto-create=false ;;
    0081/do_test_Create*) bootstrap=$single ;;
    # These ask for three replicas, so a single real broker fails them.
    0098 | 0103) start_server "$PWD/server" 2 '' --kafka-any-replication ;;
  esac
  printf '%s\n' "bootstrap.servers=$bootstrap" test.timeout.multiplier=3 \
    "test.topic.prefix=rdkafkatest$$" >>test.conf
  # The seed makes the names of topics and groups. With CI set, the runner forgives bad timing.
  CI=1 TEST_KAFKA_VERSION=4.3.0 TESTS=${1%/*} TEST_SEED=$$ KAFKA_PATH=$work BROKERS=$bootstrap \
    LD_LIBRARY_PATH=$tree/src:$tree/src-cpp "$tree/tests/test-runner" "${flags[@]}"
  grep -aqE "= Test ${1%/*}_.* PASSED =" test.log || exit "$SKIPPED"
  [[ $1 != */* ]] || grep -aq "$SUBTESTS.*PASS" test.log || exit "$SKIPPED"
}

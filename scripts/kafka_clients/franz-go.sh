# The tests of franz-go's package kgo, unchanged. Only those that use the server are run and counted.
# The others test the client alone, and some of them dial closed ports.

at_once=4 limit_s=180 tries_again=yes
version=v1.22.3
tree=$cache/franz-go-$version

install_tools() {
  [ ! -x "$tree/kgo.test" ] || return 0
  local package=github.com/twmb/franz-go/pkg/kgo
  mkdir -p "$tree"
  cd "$tree"
  [ -e go.mod ] || go mod init suite
  go get -t "$package@$version"
  ln -sfn "$(go list -f '{{.Dir}}' "$package")" source
  go test -c -vet=off -o kgo.test "$package"
}

list_tests() {
  awk -F '[ (]' '/^func / { name = $2 }
    name ~ /^Test/ && /newTestClient|tmpTopic|testClientOpts|getSeedBrokers|scramSeeds|adm\(\)/ { print name }' \
    "$tree"/source/*_test.go | uniq
}

run_test() {
  if [[ $1 == TestSCRAM* ]]; then
    add_user "$PWD/server" alice
    start_secured "$PWD/server" --login required
    export KGO_TEST_SCRAM_SEEDS=$bootstrap KGO_TEST_SCRAM=alice:alice-secret
  fi
  export KGO_SEEDS=$bootstrap KGO_TEST_RF=1 KGO_TEST_RECORDS=10000
  # This test needs __consumer_offsets, which ringlog creates only for a group's first record.
  [ "$1" != Test848RegexBrokerResolves ] || "$tree/kgo.test" -test.run '^TestGroupSimple$'
  # In its first run, TestGroupSimple may skip KIP-848 before the client has asked the server for it.
  local runs=1
  [ "$1" != TestGroupSimple ] || runs=2
  "$tree/kgo.test" -test.v -test.parallel 4 -test.timeout "$((limit_s - 5))s" -test.count "$runs" \
    -test.run "^$1\$"
  case $1 in TestGroupETL | TestTxnEtl | TestGroupSimple) grep -aq -- "--- PASS: $1/.*848" test.log ;; esac
  grep -aq "^--- PASS: $1 " test.log || exit "$SKIPPED"
}

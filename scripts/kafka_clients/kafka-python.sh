# kafka-python's integration tests, unchanged, from its source package. The files for SASL and TLS
# are left out: they start brokers of their own. bootstrap_first.py avoids a race in the client.

at_once=4 limit_s=120 tries_again=yes
version=3.0.12
tree=$cache/kafka-python-$version

install_tools() {
  [ ! -e "$tree/test/service.py" ] || return 0
  python3 -m venv "$tree/venv"
  cd "$tree"
  venv/bin/pip install pytest==9.2.0 pytest-mock==3.17.0 pytest-timeout==2.4.0 crc32c==2.9.post0 \
    lz4==4.4.5 python-snappy==0.7.3 cramjam==2.15.0 zstandard==0.26.0
  venv/bin/pip download --no-deps --no-binary kafka-python "kafka-python==$version"
  tar xf "kafka_python-$version.tar.gz" --strip-components 1
  # The package lacks two files that the tests import. The second starts brokers, which is not
  # needed here, so a placeholder is enough.
  touch test/__init__.py
  echo 'ExternalService = SpawnedService = lambda *arguments: None' >test/service.py
}

list_tests() {
  sed -n 's/^def \(test_[a-z0-9_]*\)(.*/\1/p' "$tree"/test/integration/test_{consumer,producer,admin}_*.py
}

run_test() {
  # This test expects the records of six partitions from one poll, so they must be on one node.
  [ "$1" != test_delete_records ] || start_server "$PWD/server" 1
  # These tests have the same transactional id, so on one server they would fence each other.
  [[ $1 != test_transactional_* ]] || start_server "$PWD/server" 2
  [[ $1 != *_acls ]] || start_for_anonymous "$PWD/server" --cluster
  KAFKA_URI=kafka://$bootstrap KAFKA_VERSION=4.3.0 KAFKA_ROOT=$PWD PYTHONPATH=$tree:$suites \
    PYTHONPYCACHEPREFIX=$tree/compiled "$tree/venv/bin/pytest" -p bootstrap_first \
    -p no:cacheprovider -ra --log-level INFO --timeout $((limit_s - 10)) \
    "$(grep -l "^def $1(" "$tree"/test/integration/test_*.py)::$1"
  grep -qE '^=.* [0-9]+ passed' test.log || exit "$SKIPPED"
}

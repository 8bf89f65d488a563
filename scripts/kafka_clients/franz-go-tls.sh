# shellcheck shell=bash disable=SC2034,SC2154 # kafka_clients.sh shares its variables with the suites.
# franz-go's tests once more, over TLS, with a client certificate as the login, and with ACLs
# enforced. The exceptions of franz-go apply too.

. scripts/kafka_clients/franz-go.sh
only_ringlog=yes

start_suite() {
  (cd "$work" && make_certificates)
  grant "$work/server" alice admin --all
  start_secured "$work/server" --tls-cert "$work/server.pem" --tls-key "$work/server.key" \
    --tls-client-ca "$work/ca.pem" --login required
  export KGO_TEST_TLS=ca:$work/ca.pem,cert:$work/alice.pem,key:$work/alice.key
}

# shellcheck shell=bash disable=SC2034,SC2154 # kafka_clients.sh shares its variables with the suites.
# TLS, logins and ACLs with four clients and Kafka's tools, and the commands of docs/security.md.
#
# Each client has a driver, which reads lines "TOPIC BOOTSTRAP MECHANISM USER PASSWORD". For each it
# produces 100 records, consumes them in the group TOPIC and commits. It prints "TOPIC ok", or TOPIC
# and the error. The mechanism `certificate` logs in with USER.pem and USER.key.

at_once=2 limit_s=240 only_ringlog=yes

install_tools() {
  install_jars
  compile Logins
  shopt -s inherit_errexit
  installed kcat
  local tree
  tree=$(installed kafka-python)
  ln -sfn "$tree" "$cache/kafka-python"
  tree=$(installed franz-go)
  [ "$cache/logins" -nt "$suites/logins.go" ] || go build -C "$tree" -o "$cache/logins" "$suites/logins.go"
}

# Starts two servers, because one that asks for client certificates takes no client without one.
start_suite() {
  (cd "$work" && make_certificates)
  local server tls=(--tls-cert "$work/server.pem" --tls-key "$work/server.key" --login required)
  for server in "$work"/server-{certificates,passwords}; do
    grant "$server" alice admin --topic 'ok-*' --topic 'no-group-*' --group 'ok-*'
  done
  add_user "$server" alice
  add_user "$server" admin --admin
  start_secured "$work/server-certificates" "${tls[@]}" --tls-client-ca "$work/ca.pem"
  with_certificates=$bootstrap
  start_secured "$server" "${tls[@]}"
  native=$(sed -n '1s/^listening on //p' "$server/server.out")
}

# Gives a driver every kind of login, wrong passwords, and topics and groups that it may not use.
try_logins() { # NAME LOGIN_ERROR TOPIC_ERROR GROUP_ERROR DRIVER...
  local mechanism
  cp "$work"/*.{pem,key} .
  {
    for mechanism in PLAIN SCRAM-SHA-256 SCRAM-SHA-512; do
      echo "ok-$1-$mechanism $bootstrap $mechanism alice alice-secret"
      echo "wrong-$mechanism $bootstrap $mechanism alice guessed"
    done
    echo "ok-$1-certificate $with_certificates certificate alice -"
    echo "forbidden-password $bootstrap SCRAM-SHA-256 alice alice-secret"
    echo "forbidden-certificate $with_certificates certificate alice -"
    echo "no-group-$1 $bootstrap PLAIN alice alice-secret"
  } | "${@:5}" | expect 4 '^ok-[^ ]* ok$' 3 "^wrong-.*$2" 2 "^forbidden-.*$3" 1 "^no-group-.*$4"
  cat "$work"/server-*/server.log | expect 0 'alice-secret|guessed' >/dev/null
}

kcat_driver() {
  local topic address mechanism user password
  seq -f '%01000g' 100 >sent
  while read -r topic address mechanism user password; do
    if [ "$mechanism" = certificate ]; then
      printf '%s\n' security.protocol=SSL "ssl.certificate.location=$user.pem" "ssl.key.location=$user.key"
    else
      printf '%s\n' security.protocol=SASL_SSL "sasl.mechanism=$mechanism" "sasl.username=$user" \
        "sasl.password=$password"
    fi >kcat.conf
    local kcat=(timeout 60 kcat -F kcat.conf -b "$address" -X ssl.ca.location=ca.pem)
    if { "${kcat[@]}" -P -t "$topic" -p 0 <sent &&
      "${kcat[@]}" -G "$topic" -X auto.offset.reset=earliest -e "$topic" | cmp - sent; } 2>errors; then
      echo "$topic ok"
    else
      echo "$topic $(head -n 5 errors | tr '\n' ' ')"
    fi
  done
}

java_driver() (classpath=$cache/classes:$classpath kafka_exec Logins)

test_kcat() {
  try_logins kcat 'SASL authentication error' 'Topic authorization failed' \
    'not authorized for Describe on the group' kcat_driver
}

test_java() {
  try_logins java SaslAuthenticationException TopicAuthorizationException \
    GroupAuthorizationException java_driver
}

test_franz_go() {
  try_logins go SASL_AUTHENTICATION_FAILED TOPIC_AUTHORIZATION_FAILED GROUP_AUTHORIZATION_FAILED \
    "$cache/logins"
}

# This client drops a response that it reads together with the end of the stream, as a refusal's is.
test_kafka_python() {
  PYTHONPATH=$cache/kafka-python PYTHONPYCACHEPREFIX=$cache/kafka-python/compiled \
    try_logins python '(SaslAuthenticationFailedError|socket disconnected)' \
    TopicAuthorizationFailedError GroupAuthorizationFailedError \
    "$cache/kafka-python/venv/bin/python" "$suites/logins.py"
}

admin_tool() { # CLASS [ARGUMENTS]
  tool "$@" --command-config client.properties
}

admin() { # COMMAND...
  "$ringlog" "$@" --server "$native" --tls-ca ca.pem --user admin --password-file admin.password
}

# What Kafka's tools set up takes effect, and ringlog's commands show it.
test_acl_and_config_tools() {
  cp "$work/ca.pem" .
  echo admin-secret >admin.password
  security_commands '### Java' | sed s/server.pem/ca.pem/ | sh -e
  local bob="tools $bootstrap SCRAM-SHA-512 bob bob-secret"
  local rules=(--allow-principal User:bob --producer --consumer --topic tools --group tools)
  admin_tool ConfigCommand --alter --user bob \
    --add-config 'SCRAM-SHA-512=[iterations=8192,password=bob-secret]' | expect 1 '^Completed updating'
  admin user list | expect 1 '^bob'
  kcat_driver <<<"$bob" | expect 1 'Topic authorization failed'

  admin_tool AclCommand --add "${rules[@]}"
  kcat_driver <<<"$bob" | expect 1 '^tools ok$'
  admin acl grant bob read --topic 'audit-*'
  admin_tool AclCommand --list --principal User:bob |
    expect 1 'TOPIC, name=tools, patternType=LITERAL' 1 'GROUP, name=tools, patternType=LITERAL' \
      1 'TOPIC, name=audit-, patternType=PREFIXED' 7 'principal=User:bob, host=\*.*=ALLOW'
  admin_tool AclCommand --remove --force "${rules[@]}"
  admin acl list | expect 0 tools
  kcat_driver <<<"$bob" | expect 1 'Topic authorization failed'

  admin_tool ConfigCommand --describe --entity-type users |
    expect 1 "'bob' are SCRAM-SHA-512=iterations=8192$" 1 "'alice' are SCRAM-SHA-256=.*SCRAM-SHA-512="
  admin_tool ConfigCommand --alter --user bob --delete-config SCRAM-SHA-512
  kcat_driver <<<"$bob" | expect 1 'SASL authentication error'
}

# The page's commands run as written. Only the ports differ.
test_manual() {
  local port heading
  port=$(free_ports)
  ringlog() { "$ringlog" "$@"; }
  export RINGLOG_LISTEN=127.0.0.1:$port RINGLOG_SERVER=127.0.0.1:$port RINGLOG_SHARDS=2
  for heading in '## Five commands' '## Users' '## Access rules' '### librdkafka and kcat'; do
    security_commands "$heading"
  done | sed "s/:9092/:$((port + 5))/" >pasted.sh
  # shellcheck source=/dev/null
  . ./pasted.sh >printed
  expect 1 '^hello$' <printed
  stat -c %a admin.password server.key d/ringlog-access.toml | expect 3 '^600$'
  { RINGLOG_USER=alice RINGLOG_PASSWORD_FILE=alice.password ringlog topic delete orders 2>&1 || true; } |
    expect 1 'TOPIC_AUTHORIZATION_FAILED'
}

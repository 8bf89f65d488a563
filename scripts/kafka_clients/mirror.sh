# MirrorMaker 2 copies a topic and a group's offsets from the server to a real broker. Its settings
# are those of mirror.properties; only the two addresses are replaced.

limit_s=300
version=4.4.0
tree=$cache/mirror-$version

install_tools() {
  install_jars
  for jar in connect-mirror connect-mirror-client; do
    [ -e "$tree/$jar-$version.jar" ] || mvn -q -B -f "$kafka_tests/pom.xml" dependency:copy \
      -Dartifact="org.apache.kafka:$jar:$version" -DoutputDirectory="$tree"
  done
}

start_suite() {
  start_server "$work/server" 2
  target=127.0.0.1:$(free_ports)
  kafka_start "$work/server-target" "${target#*:}" auto.create.topics.enable=false
  servers+=" $server_pid"
}

records() { # [FLAGS of the console consumer]
  tool consumer.ConsoleConsumer --topic orders --from-beginning --max-messages 2000 \
    --timeout-ms 150000 --formatter-property=print.{timestamp,partition,offset,headers,key}=true \
    --command-property metadata.max.age.ms=1000 "$@" | sort
}

test_topic_and_group() {
  tool TopicCommand --create --topic orders --partitions 4
  [ "$SERVER" = kafka ] ||
    tool ConfigCommand --alter --topic orders --add-config flush.policy=group
  seq 2000 | sed 's/.*/number:&\tkey &\tvalue &/' |
    tool ConsoleProducer --topic orders --reader-property=parse.{headers,key}=true
  records --group billing >source.records
  wc -l <source.records | expect 1 '^2000$'
  group_offsets | tee source.offsets | expect 4 '^[0-3] [1-9]'

  sed -e "s/^\(ringlog.bootstrap.servers =\).*/\1 $bootstrap/" \
    -e "s/^\(kafka.bootstrap.servers =\).*/\1 $target/" "$suites/mirror.properties" >mirror.properties
  classpath="$classpath:$tree/*" kafka_exec org.apache.kafka.connect.mirror.MirrorMaker \
    mirror.properties >mirror.log 2>&1 &

  bootstrap=$target
  records >target.records
  cmp source.records target.records
  for _ in $(seq 20); do
    group_offsets | diff - source.offsets && return
    sleep 2
  done
  fail "the group's offsets did not arrive"
}

# Debian's kcat. Its old librdkafka silently stops compressing if it misses certain API versions, so
# the codec is looked up in the segment file.

at_once=4 limit_s=60
install_tools() { command -v kcat || install_debian kcat; }
client() { kcat -b "$bootstrap" "$@"; }

test_metadata() {
  echo one | client -P -t listed
  client -L -t listed | expect "$nodes" 'broker [0-9]+ at 127.0.0.1:' 1 '\(controller\)' \
    4 'partition [0-3], leader ([12]), replicas: \1, isrs: \1$'
  client -L | expect 1 'topic "listed" with 4 partitions'
}

round_trip() { # CODEC NUMBER_OF_THE_CODEC
  seq -f '%0200g' 2000 >sent
  client -P -t "$1" -p 0 -z "$1" <sent
  client -C -t "$1" -p 0 -e -X check.crcs=true | cmp - sent
  # The low three bits of byte 22 of a batch name its codec.
  echo "codec $(($(od -An -tu1 -j22 -N1 "$data/$1-0/00000000000000000000.log") & 7))" |
    expect 1 "codec $2"
}
test_none() { round_trip none 0; }
test_gzip() { round_trip gzip 1; }
test_snappy() { round_trip snappy 2; }
test_lz4() { round_trip lz4 3; }
test_zstd() { round_trip zstd 4; }

test_keys_and_headers() {
  seq 1000 | sed 's/.*/&:value &/' >sent
  client -P -t keyed -K : -H from=kcat -X enable.idempotence=true <sent
  client -C -t keyed -e -f '%k:%s %h\n' | sort -n | cmp - <(sed 's/$/ from=kcat/' sent)
}

test_offsets() {
  seq 10 | client -P -t timed -p 1
  local between=$(($(date +%s%3N) + 1))
  sleep 0.1
  seq 11 30 | client -P -t timed -p 1
  client -Q -t timed:1:-2 | expect 1 'offset 0$'
  client -Q -t timed:1:-1 | expect 1 'offset 30$'
  client -Q -t "timed:1:$between" | expect 1 'offset 10$'
  client -C -t timed -p 1 -o -5 -e | cmp - <(seq 26 30)
}

test_group_goes_on() {
  for range in '1 100' '101 200'; do
    seq $range | sed 's/.*/&:&/' | client -P -t grouped -K :
    client -G readers -X auto.offset.reset=earliest -e grouped | sort -n | cmp - <(seq $range)
  done
}

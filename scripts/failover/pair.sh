# shellcheck shell=bash
# The ports of a pair on one machine, and the HAProxy in front of it. The scripts of the failover
# stage include this file with `.`, after scripts/kafka.sh.
packaged_config=$PWD/packaging/haproxy.cfg

# Both sides and HAProxy each take two neighbouring blocks of ten ports: Kafka's, then the native.
# The metrics pages of the sides are at `port` and the next one. Call this once the store has its ports.
choose_ports() {
  native_after=10 port=$(BLOCKS=7 free_ports)
  kafka_ports=($((port + 10)) $((port + 30)) $((port + 50)))
}

# The packaged configuration gets other addresses, and an offset from its ports to each server's. It
# loses the lines that need root or a system log.
start_haproxy() { # CERTIFICATE (empty without TLS)
  local first=${kafka_ports[2]} native=$((kafka_ports[2] + native_after)) side offset edits=()
  if [ -n "$1" ]; then edits+=(-e "s|/etc/haproxy/server.pem|$1|"); else edits+=(-e /check-ssl/d); fi
  for side in 0 1; do
    offset=$(printf %+d $((kafka_ports[side] - first)))
    edits+=(-e "s/192.0.2.$((side + 1))\$/127.0.0.1:$offset port $((port + side))/")
  done
  sed "${edits[@]}" -Ee '/^ *(log|option tcplog|chroot|stats socket|user|group)\b/d' \
    -e "s/:9092-9099/127.0.0.1:$first-$((first + 7))/" \
    -e "s/:7440-7447/127.0.0.1:$native-$((native + 7))/" "$packaged_config" >haproxy.cfg
  haproxy -db -f haproxy.cfg >haproxy.log 2>&1 &
}

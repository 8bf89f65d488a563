# shellcheck shell=bash
# Functions for the scripts that need a real S3 server. The scripts include this file with `.`, from
# the root of the repository; it does nothing by itself. It needs curl.
. scripts/conda.sh
. scripts/kafka.sh
. scripts/skip.sh

# Installs SeaweedFS from conda-forge unless its program is on PATH.
seaweedfs_install() {
  need_programs curl
  command -v weed >/dev/null || use_from_conda weed seaweedfs=4.18
}

# Starts SeaweedFS on 127.0.0.1, without telemetry, and creates the bucket `ringlog`. Sets
# `seaweedfs_pid` and `endpoint`, and exports dummy keys. Its data and its log go to FOLDER; a
# second call with that folder starts it again at the same endpoint.
seaweedfs_start() { # FOLDER
  local folder=$1 port
  mkdir -p "$folder"
  [ -e "$folder/port" ] || free_ports >"$folder/port"
  port=$(<"$folder/port")
  endpoint=http://127.0.0.1:$((port + 3))
  use_dummy_keys
  # The paths are relative because that of a Unix socket is limited to 107 bytes.
  (cd "$folder" && exec weed server -dir=. -ip=127.0.0.1 -ip.bind=127.0.0.1 \
    -master.telemetry=false -master.volumeSizeLimitMB=1024 -volume.max=32 \
    -master.port="$port" -volume.port=$((port + 1)) -filer.port=$((port + 2)) \
    -s3 -s3.port=$((port + 3)) -s3.port.iceberg=0 \
    -master.port.grpc=$((port + 4)) -volume.port.grpc=$((port + 5)) \
    -filer.port.grpc=$((port + 6)) -s3.port.grpc=$((port + 7)) \
    -filer.localSocket=filer.sock -s3.localSocket=s3.sock) >>"$folder/store.log" 2>&1 &
  seaweedfs_pid=$!
  # SeaweedFS takes a first object at once, and then holds the next one back for 19 s.
  await_bucket "$seaweedfs_pid" "$folder" && await_bucket "$seaweedfs_pid" "$folder"
}

use_dummy_keys() {
  export AWS_ACCESS_KEY_ID=dummykey AWS_SECRET_ACCESS_KEY=dummysecret
  export AWS_EC2_METADATA_DISABLED=true NO_PROXY=127.0.0.1 no_proxy=127.0.0.1
  unset AWS_SESSION_TOKEN RINGLOG_REMOTE_CREDENTIALS
}

# The port opens before a volume is writable, so only a stored object shows that a store is ready.
await_bucket() { # PID FOLDER
  for _ in $(seq 600); do
    s3_request PUT '' >/dev/null 2>&1 || true
    s3_request PUT /ready --data-binary @"$2/port" >/dev/null 2>&1 && return
    kill -0 "$1" 2>/dev/null || break
    sleep 0.1
  done
  tail -n 20 "$2/store.log" >&2
  echo "the store did not start at $endpoint; the end of its log is above" >&2
  return 1
}

# Kills SeaweedFS, which takes many seconds to stop by itself, and removes the sockets that it
# always creates in /tmp.
seaweedfs_stop() {
  [ -n "${seaweedfs_pid:-}" ] || return 0
  kill_trees "$seaweedfs_pid"
  seaweedfs_pid=
  local port=${endpoint##*:} part
  for part in master volume filer s3; do rm -f "/tmp/seaweedfs-$part-grpc-$((++port)).sock"; done
}

# Sends a signed request about the bucket, and prints the response's body.
s3_request() { # METHOD /KEY|?QUERY [FLAGS of curl]
  curl -fsS --max-time 20 -X "$1" --aws-sigv4 aws:amz:us-east-1:s3 \
    -u "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" -H x-amz-content-sha256:UNSIGNED-PAYLOAD \
    "${@:3}" "$endpoint/ringlog$2"
}

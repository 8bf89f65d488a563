# shellcheck shell=bash disable=SC2034 # the including script uses `endpoint`.
# MinIO in place of SeaweedFS, with the functions of scripts/seaweedfs.sh, which must be included too.

# Installs MinIO from conda-forge unless its program is on PATH.
minio_install() {
  need_programs curl
  command -v minio >/dev/null || use_from_conda minio minio-server=2025.01.20
}

# MinIO would otherwise look for updates, and open its console on all addresses.
minio_start() { # FOLDER
  local folder=$1 port
  mkdir -p "$folder/data"
  [ -e "$folder/port" ] || free_ports >"$folder/port"
  port=$(<"$folder/port")
  endpoint=http://127.0.0.1:$port
  use_dummy_keys
  MINIO_ROOT_USER=$AWS_ACCESS_KEY_ID MINIO_ROOT_PASSWORD=$AWS_SECRET_ACCESS_KEY MINIO_UPDATE=off \
    MINIO_BROWSER=off MINIO_CALLHOME_ENABLE=off HOME=$folder minio server "$folder/data" \
    --address "127.0.0.1:$port" --console-address "127.0.0.1:$((port + 1))" \
    --certs-dir "$folder/certs" >>"$folder/store.log" 2>&1 &
  minio_pid=$!
  await_bucket "$minio_pid" "$folder"
}

minio_stop() {
  [ -z "${minio_pid:-}" ] || kill_trees "$minio_pid"
  minio_pid=
}

#!/usr/bin/env bash
# Builds the container image `ringlog` from local files. It needs no registry and no base image.
#
# Needs: buildah (or BUILDER=podman, BUILDER=docker), python3, and cargo build --release --workspace
#        (or programs in RINGLOG_BIN_DIR)
# Usage: packaging/container/build.sh [IMAGE]
set -euo pipefail
cd "$(dirname "$0")/../.."
ringlog=${RINGLOG_BIN_DIR:-target/release}/ringlog
[ -x "$ringlog" ] || { echo "build first: cargo build --release --workspace" >&2; exit 2; }

umask 022
context=$(mktemp -d)
trap 'rm -rf "$context"' EXIT
mkdir -p "$context"/{root/usr/bin,data}
strip -o "$context/root/usr/bin/ringlog" "$ringlog"
ldd "$ringlog" | grep -o '/[^ ]*' | xargs cp --dereference --parents --target-directory "$context/root"
# An object store behind https needs these.
install -D -m 644 "${SSL_CERT_FILE:-/etc/ssl/certs/ca-certificates.crt}" \
  "$context/root/etc/ssl/certs/ca-certificates.crt"
install -D -m 644 packaging/container/ringlog.toml "$context/root/etc/ringlog/ringlog.toml"
install -D -m 644 -t "$context/root/usr/share/doc/ringlog" LICENSE
packaging/notices.py >"$context/root/usr/share/doc/ringlog/THIRD-PARTY-NOTICES"
cp packaging/container/Containerfile "$context"
"${BUILDER:-buildah}" build --file "$context/Containerfile" --tag "${1:-ringlog}" "$context"

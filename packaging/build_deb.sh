#!/usr/bin/env bash
# Builds the Debian package, and prints its path. [package.metadata.deb] in Cargo.toml lists the
# contents; this script makes those that the programs generate.
#
# With CPU=x86_64 or CPU=aarch64 it packs the programs that release.sh has built for that CPU.
#
# Needs: cargo-deb, dpkg-dev, python3, and cargo build --release --workspace (or programs in
#        RINGLOG_BIN_DIR)
set -euo pipefail
cd "$(dirname "$0")/.."
bin=${RINGLOG_BIN_DIR:-target/release}
for program in ringlog ringlog-bench; do
  [ -x "$bin/$program" ] || { echo "build first: cargo build --release --workspace" >&2; exit 2; }
done
cargo deb --version >/dev/null 2>&1 ||
  { echo "install cargo-deb first: cargo install --locked cargo-deb" >&2; exit 2; }

packed=$bin
if [ -n "${CPU:-}" ]; then
  packed=target/$CPU-unknown-linux-gnu/release
  set -- --target "$CPU-unknown-linux-gnu" "$@"
fi

stage=target/deb-assets
rm -rf "$stage"
mkdir -p "$stage"/{bin,man,doc}
for program in ringlog ringlog-bench; do
  "${CPU:+$CPU-linux-gnu-}strip" --remove-section=.comment -o "$stage/bin/$program" "$packed/$program"
done

# The builder's RINGLOG_* variables must not end up in the files.
generate() { env -i "$bin/$1" "${@:2}"; }
generate ringlog man --dir "$stage/man"
generate ringlog-bench man >"$stage/man/ringlog-bench.1"
gzip -9n "$stage"/man/*.1
for shell in bash zsh fish; do generate ringlog completions "$shell" >"$stage/completions.$shell"; done
# Nor must its cores: dpkg would ask about a changed settings file at every upgrade.
generate ringlog serve --print-config |
  sed -E 's/^# shards = .*/# shards = 4/; s/^# cores = .*/# cores = "0,1,2,3"/' >"$stage/ringlog.toml"

# The manual comes with the files that it links to. The pages of docs/ move up by one directory, and
# the links into and out of it follow them. Results that begin with a date are the builder's own.
cp -r --parents ./*.md docs results/[!0-9]* client/README.md bench/experiments \
  scripts/{README.md,kafka_clients,prepare_device.sh} tests/fixtures/native_frames.md \
  packaging/{container,grafana,prometheus,haproxy.cfg,ringlog.service} "$stage/doc"
(
  cd "$stage/doc"
  sed -i 's#](\.\./#](#g' docs/*.md
  sed -i 's#](\.\./\.\./#](../#g' docs/*/*.md
  mv docs/* . && rmdir docs
  find . -name '*.md' -exec sed -Ei 's#(\]\((\.\./)*)docs/#\1#g' {} +
)

packaging/notices.py >"$stage/doc/THIRD-PARTY-NOTICES"
cp LICENSE "$stage/doc"

cargo deb --package ringlog --no-build --no-strip "$@"

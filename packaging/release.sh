#!/usr/bin/env bash
# Makes the files of a release in target/dist: for x86-64 and for arm64 a tarball and a Debian
# package, and SHA256SUMS. The programs are static, so they need only the kernel.
#
# Needs: Debian or Ubuntu with the cross compiler for the other CPU, such as gcc-aarch64-linux-gnu;
#        `rustup target add` of that CPU, or micromamba; and what build_deb.sh needs
set -euo pipefail
cd "$(dirname "$0")/.."
. scripts/cross.sh
need_programs cargo-deb dpkg-deb python3
need_cross_compilers
build_static "${CPUS[@]}"

dist=target/dist
rm -rf "$dist" && mkdir -p "$dist"
SOURCE_DATE_EPOCH=$(git log -1 --format=%ct)
export SOURCE_DATE_EPOCH RINGLOG_BIN_DIR=target/$HOSTTYPE-unknown-linux-gnu/release
version=$("$RINGLOG_BIN_DIR/ringlog" --version | cut -d ' ' -f 2)
for cpu in "${CPUS[@]}"; do
  deb=$(CPU=$cpu packaging/build_deb.sh --output "$dist/")
  # The tarball has the package's programs, manual and completions, for a prefix such as /usr/local.
  name=ringlog-$version-$cpu-linux
  dpkg-deb --extract "$deb" "$dist/files"
  tar --create --gzip --file "$dist/$name.tar.gz" --directory "$dist/files/usr" \
    --transform "s|^|$name/|" --sort=name --owner=0 --group=0 --numeric-owner \
    --mtime="@$SOURCE_DATE_EPOCH" bin share
  rm -r "$dist/files"
done
cd "$dist"
sha256sum -- *.deb *.tar.gz | tee SHA256SUMS

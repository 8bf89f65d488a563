# shellcheck shell=bash
# Builds for x86-64 and for arm64 on either of them. The scripts include this file with `.`, from the
# root of the repository.
. scripts/conda.sh

CPUS=(x86_64 aarch64)

# Makes sure that there are a C compiler and Rust's standard library for both CPUs. If rustup has not
# added the other target, it takes conda-forge's build of the oldest Rust that ringlog supports.
need_cross_compilers() {
  local cpu version
  version=$(sed -n 's/^rust-version = "\(.*\)"/\1/p' Cargo.toml)
  for cpu in "${CPUS[@]}"; do
    command -v "$cpu-linux-gnu-gcc" >/dev/null ||
      skip "it needs: apt-get install gcc-${cpu/_/-}-linux-gnu"
    export "CARGO_TARGET_${cpu^^}_UNKNOWN_LINUX_GNU_LINKER=$cpu-linux-gnu-gcc"
    [ -d "$(rustc --print target-libdir --target "$cpu-unknown-linux-gnu")" ] ||
      use_from_conda rustc "rust=$version" "rust-std-$cpu-unknown-linux-gnu=$version"
  done
}

# Builds the two programs with the C library linked in, into target/CPU-unknown-linux-gnu/release.
build_static() { # CPU...
  local targets=("${@/%/-unknown-linux-gnu}")
  RUSTFLAGS="-C target-feature=+crt-static" \
    cargo build --locked --release --workspace --bins "${targets[@]/#/--target=}"
}

#!/usr/bin/env bash
# Runs a command as root under one of Debian's kernels, in QEMU, and ends with its exit code.
#
# Usage: guest.sh KERNEL SECTOR_BYTES DIR COMMAND...       such as: guest.sh 6.1 512 out uname -r
#
# KERNEL is a series or one build, such as 6.1.0-53. For Arm, add the flavour: 6.1+arm64, or
# 6.12+arm64-16k with pages of 16 KiB. There /usr has only the packages of ARM_PACKAGES below.
#
# Each file DIR/NAME.drive becomes /dev/drive/NAME. `data` is an NVMe drive with a write cache and
# FUA. The guest has no network but its loopback. It sees this machine's files read-only, and these:
#   /run/repo   the repository, where the command starts
#   /run/bin    RINGLOG_BIN_DIR, which is in the PATH
#   /run/out    DIR, writable
# Its two CPUs are emulated, so it shows behaviour and never speed.
set -euo pipefail
repo=$(realpath "$(dirname "$0")/../..")
ARM_PACKAGES=(bash busybox-static coreutils dash diffutils e2fsprogs findutils grep kcat kmod libc-bin
  libgcc-s1 mount procps sed util-linux xfsprogs)
series=${1%+*} flavour=amd64 sector=$2 out=$(realpath "$3") cache=$repo/target/kernels/$1
[[ $1 != *+* ]] || flavour=${1#*+}
shift 3

# Points apt to a state of its own for arm64, and downloads the programs that the guest needs.
fetch_arm_packages() {
  mkdir -p apt/{lists,archives}/partial && touch apt/status
  export APT_CONFIG=$cache/apt/config
  printf '%s "%s";\n' APT::Architecture arm64 APT::Architectures:: arm64 APT::Sandbox::User root \
    Dir::State "$cache/apt" Dir::State::status "$cache/apt/status" Dir::Cache "$cache/apt" \
    >"$APT_CONFIG"
  apt-get update -qq
  apt-get install -qq --download-only --no-install-recommends "${ARM_PACKAGES[@]}"
  mv apt/archives/*.deb .
}

# Unpacks the newest kernel of the series, and builds an initramfs that can mount this machine.
fetch_kernel() {
  local name="^linux-image-${series//./\\.}\.[0-9]+(-[0-9]+|\+deb[0-9]+)-$flavour$" package dir
  [[ $series != *-* ]] || name="^linux-image-$series-$flavour$"
  rm -rf "$cache" && mkdir -p "$cache"/{initramfs/{bin,host},kernel/usr/{bin,lib,sbin}} && cd "$cache"
  for dir in bin lib sbin; do ln -s usr/$dir kernel/$dir; done
  if [ "$flavour" = amd64 ]; then cp /bin/busybox kernel/bin/; else fetch_arm_packages; fi
  package=$(apt-cache pkgnames linux-image- | grep -E "$name" | sort -V | tail -n 1) ||
    { echo "apt knows no Linux $series: this needs Debian 12 and apt-get update" >&2; exit 1; }
  apt-get download -qq -o APT::Sandbox::User=root "$package"
  for package in ./*.deb; do
    dpkg-deb --fsys-tarfile "$package" | tar --extract --keep-directory-symlink -C kernel
  done
  rm -rf ./*.deb apt
  local release number module
  release=$(ls kernel/lib/modules)
  depmod --basedir kernel "$release"
  modprobe --dirname kernel --set-version "$release" --show-depends --all virtio_pci 9pnet_virtio 9p |
    awk '$1 == "insmod" && !seen[$2]++ { print $2 }' |
    nl --starting-line-number 10 |
    while read -r number module; do xzcat --force "$module" >"initramfs/$number.ko"; done
  cp kernel/bin/busybox initramfs/bin/
  install "$repo/scripts/kernels/init.sh" initramfs/init
  (cd initramfs && find . | cpio --create --format newc --quiet) >initrd.new
  mv initrd.new initrd
}
[ "$cache/initrd" -nt "$repo/scripts/kernels/init.sh" ] || (fetch_kernel)

rm -f "$out/exit-code"
ln -sfn "$repo" "$out/repo"
ln -sfn "$cache/kernel" "$out/kernel"
ln -sfn "$(realpath "${RINGLOG_BIN_DIR:-$repo/target/release}")" "$out/bin"
echo "${*@Q}" >"$out/command"
drives=()
for file in "$out"/*.drive; do
  [ -e "$file" ] || continue
  name=$(basename "$file" .drive)
  # As the log of dm-log-writes, QEMU 7.2's NVMe drive can slow down to one write a minute.
  [ "$name" = data ] && model=nvme || model=virtio-blk-pci
  drives+=(-drive "file=$file,format=raw,if=none,id=d$name,discard=unmap,cache=unsafe"
    -device "$model,drive=d$name,serial=$name,logical_block_size=$sector,physical_block_size=4096")
done
if [ "$flavour" = amd64 ]; then
  machine=(qemu-system-x86_64 -machine q35 -cpu "Nehalem,+aes,+pclmulqdq") console=ttyS0
else
  machine=(qemu-system-aarch64 -machine virt -cpu neoverse-n1) console=ttyAMA0
fi
# With a thread for each CPU, QEMU 7.2 can crash a kernel that patches its own code.
# Without random addresses, it translates a program once, and not at each start.
timeout 2h "${machine[@]}" -nodefaults -nic none -display none -serial stdio -no-reboot \
  -accel tcg,thread=single -smp 2 -m 4G "${drives[@]}" \
  -virtfs local,path=/,mount_tag=host,security_model=none,readonly=on,multidevs=remap \
  -virtfs "local,path=$out,mount_tag=out,security_model=none" \
  -kernel "$cache"/kernel/boot/vmlinuz-* -initrd "$cache/initrd" \
  -append "console=$console quiet loglevel=1 panic=-1 mitigations=off norandmaps" </dev/null |
  sed -u -e 's/\r//' -e '/sysrq: Power Off/d'
[ -e "$out/exit-code" ] || { echo "Linux $series ended before the command did" >&2; exit 1; }
exit "$(cat "$out/exit-code")"

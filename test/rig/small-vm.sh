#!/bin/bash
# small-vm.sh DIRECTORY: builds the image of a small QEMU host there, unless it exists. The host has Debian's kernel,
# DRBD, LVM, XFS, PostgreSQL and BusyBox, but no systemd and no Docker. test/kit/small-vms.ts starts it.
#
# The directory gets root.img, which all hosts share read-only, and a kernel and an initrd for each of the hosts a and b.
set -euo pipefail

target=${1:?usage: small-vm.sh DIRECTORY}
work=$target.new
root=$work/root
PATH=$PATH:/usr/sbin:/sbin
postgres=$(printf '%s\n' /usr/lib/postgresql/*/bin | sort -V | tail -n 1)

unpack() { # PACKAGE DIRECTORY
  (cd "$work" && apt-get -qq download "$1" && dpkg -x "$1"_*.deb "$2" && rm "$1"_*.deb)
}

# Adds a module to an initrd, after those that it needs. A module that is built into the kernel has no file.
add_module() { # KERNEL INITRD NAME
  local copy=$2/${3//-/_}.ko file needed
  file=$(find "$1" -name "${3//[-_]/[-_]}.ko*")
  if [ -z "$file" ] || [ -e "$copy" ]; then return 0; fi
  xz -dcf "$file" >"$copy"
  for needed in $(grep -aoP 'depends=\K[\w,-]*' "$copy" | tr , ' '); do add_module "$1" "$2" "$needed"; done
  echo "insmod /${copy##*/}" >>"$2/init"
}

make_kernel() { # HOST METAPACKAGE
  local kernel=$work/kernel-$1 initrd=$work/initrd-$1 module
  unpack "$(apt-cache depends "$2" | awk '/Depends/ { print $2; exit }')" "$kernel"
  mkdir -p "$initrd"/{bin,dev,proc,root}
  cp /bin/busybox "$initrd/bin/sh"
  ln -s sh "$initrd/bin/mount"
  printf '%s\n' '#!/bin/sh' '/bin/mount -t proc - /proc' 'mount -t devtmpfs - /dev' >"$initrd/init"
  for module in crc32c_generic virtio_pci virtio_blk virtio_net ext4 xfs loop dm_mod drbd; do
    add_module "$kernel" "$initrd" "$module"
  done
  printf '%s\n' 'mount -t ext4 -o ro /dev/vda /root' 'exec switch_root /root /init' >>"$initrd/init"
  chmod 755 "$initrd/init"
  (cd "$initrd" && find . | busybox cpio -o -H newc 2>/dev/null) >"$work/$1.initrd"
  cp "$kernel"/boot/vmlinuz-* "$work/$1.kernel"
  rm -r "$kernel" "$initrd"
}

# BusyBox's shell prefers its own programs to the PATH. So scripts name those of /real with their path.
add_programs() {
  local package program
  for package in drbd-utils lvm2 dmsetup libdevmapper1.02.1 libdevmapper-event1.02.1 libaio1; do unpack "$package" "$root"; done
  mkdir -p "$root"/{bin,real,proc,sys,dev,tmp,run,data,var/lib}
  cp /bin/busybox "$root/bin"
  for program in $(busybox --list | grep -vx busybox); do ln -s busybox "$root/bin/$program"; done
  for program in losetup setpriv cp chattr mkfs.xfs xfs_growfs xfs_io xfs_repair; do
    cp "$(command -v "$program")" "$root/real"
  done
  cp -r --parents "$postgres"/{postgres,initdb} "$postgres"/../lib/{plpgsql,dict_snowball}.so \
    /usr/share/{postgresql,zoneinfo} "$root"
  ln -s "$postgres/postgres" "$root/real/postgres"
  find "$root" -type f \( -name 'drbd*-84' -o -name lvm -o -name 'libdevmapper.so*' \) -print0 | xargs -0 ldd "$root"/real/* "$postgres/initdb" |
    grep -oP '\s\K/\S+' | sort -u | xargs cp -L --parents -t "$root"
  # The root is read-only, so what DRBD's programs write goes to /run.
  rm -rf "$root"/etc/drbd.conf "$root"/var/{run,lock,lib/drbd}
  ln -s /run/drbd.conf "$root/etc/drbd.conf"
  for program in run lock lib/drbd; do ln -s /run "$root/var/$program"; done
}

# An empty database in /empty-database, because initdb takes minutes in an emulator.
add_database() {
  local data=$root/empty-database
  echo 'nobody:x:65534:65534::/:/bin/sh' >"$root/etc/passwd"
  mknod -m 666 "$root/dev/null" c 1 3
  install -d -o 65534 "$data"
  chroot --userspec=65534:65534 "$root" "$postgres/initdb" -D /empty-database -A trust --data-checksums --no-sync \
    --locale=C >/dev/null
  echo 'host all all 10.79.0.0/16 trust' >>"$data/pg_hba.conf"
  printf '%s\n' "listen_addresses='*'" "unix_socket_directories=''" shared_buffers=16MB max_connections=20 jit=off \
    autovacuum=off max_wal_size=64MB min_wal_size=32MB recovery_init_sync_method=syncfs >"$data/postgresql.conf"
}

# The kernel's command line sets the variables. Port 23 is a shell of root, which only the test's network reaches.
add_init() {
  cat >"$root/init" <<'INIT'
#!/bin/sh
export PATH=/bin:/sbin:/usr/sbin
/bin/mount -t proc - /proc
mount -t sysfs - /sys
mount -t devtmpfs - /dev
mount -t cgroup2 - /sys/fs/cgroup
mkdir /dev/shm
for directory in /tmp /run /dev/shm; do mount -t tmpfs -o size=100% - $directory; done
mount -t $data_type /dev/vdb /data
echo +memory +io >/sys/fs/cgroup/cgroup.subtree_control
echo -1000 >/proc/self/oom_score_adj
hostname $name
ifconfig lo up
ifconfig eth0 $outer netmask 255.255.255.0
ifconfig eth1 $inner netmask 255.255.255.0
nc -ll -p 23 -e /bin/sh &
while :; do sleep 3600 & wait $!; done
INIT
  chmod 755 "$root/init"
}

umask 022
exec 9>"$target.lock"
flock -w 1200 9
[ ! -e "$target" ] || exit 0
rm -rf --one-file-system "$work"
mkdir -p "$root"
make_kernel a linux-image-cloud-amd64
# Debian 12 also has the kernel of Debian 13. Then a pair tries both.
newer=linux-image-6.12-cloud-amd64
apt-cache show "$newer" &>/dev/null || newer=linux-image-cloud-amd64
make_kernel b "$newer"
add_programs
add_database
add_init
mkfs.ext4 -q -O ^has_journal -d "$root" "$work/root.img" 400M >/dev/null
rm -rf --one-file-system "$root"
mv "$work" "$target"

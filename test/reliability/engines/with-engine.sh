#!/bin/bash
# Runs a command beside a container engine that this machine does not have.
#   with-engine.sh podman-4|podman-5|docker-containerd COMMAND...
# Both get a network, processes, control groups and a /run of their own, and DOCKER_HOST leads to that engine. They
# share /tmp and /var/tmp with this machine. The unpacked packages stay in SKEP_ENGINES for the next run.
set -euo pipefail
self=$(readlink -f "$0")
cache=${SKEP_ENGINES:-/var/tmp/skep-engines}

hierarchies() { findmnt -rn -t cgroup,cgroup2 -o TARGET,FSTYPE,FS-OPTIONS; }

outside() {
  local name=$1 target
  case $name in
    podman-4) set -- "bookworm podman crun netavark aardvark-dns catatonit iptables" "$@" ;;
    podman-5) set -- "trixie podman crun netavark aardvark-dns catatonit iptables nftables" "$@" ;;
    docker-containerd) set -- "unstable docker.io iptables procps" "$@" ;;
    *) echo "there is no engine $name: choose podman-4, podman-5 or docker-containerd" >&2 && exit 2 ;;
  esac
  mkdir -p "$cache"
  # shellcheck disable=SC2086
  flock "$cache/$name.lock" "${self%/*}/../../rig/unpack.sh" "$cache/$name" $1 mount coreutils dash >&2
  shift
  state=$(mktemp -d "/var/tmp/skep-$name.XXXXXX")
  trap clean EXIT
  trap 'kill -KILL $!' INT TERM
  (
    while read -r target _; do
      mkdir "$target/${state##*/}"
      for file in cpuset.cpus cpuset.mems; do
        [ ! -f "$target/$file" ] || cat "$target/$file" >"$target/${state##*/}/$file"
      done
      echo $BASHPID >"$target/${state##*/}/cgroup.procs"
    done < <(hierarchies)
    exec unshare --mount --net --ipc --uts --cgroup --pid --fork --kill-child --mount-proc "$self" --inside "$state" "$@"
  ) <&0 &
  wait $!
}

# The kernel needs a moment to end the processes of a namespace.
clean() {
  local target
  while read -r target _; do
    for _ in $(seq 50); do
      [ -d "$target/${state##*/}" ] || break
      find "$target/${state##*/}" -depth -type d -delete 2>/dev/null || sleep 0.2
    done
  done < <(hierarchies)
  rm -rf --one-file-system "$state"
}

own_cgroups() {
  local target type options all
  all=$(hierarchies)
  while read -r target type options; do
    umount -l "$target"
    mount -t "$type" -o "$options" "$type" "$target"
  done <<<"$all"
  # In version 2, a group that gives controllers to others may hold no process.
  [ -f /sys/fs/cgroup/cgroup.controllers ] || return 0
  mkdir /sys/fs/cgroup/init
  for pid in 0 1; do echo $pid >/sys/fs/cgroup/init/cgroup.procs; done
  sed 's/[^ ]*/+&/g' /sys/fs/cgroup/cgroup.controllers >/sys/fs/cgroup/cgroup.subtree_control
}

inside() {
  local state=$1 name=$2
  shift 2
  ip link set lo up
  mount -t tmpfs tmpfs /run
  own_cgroups
  case $name in podman-*) socket=/run/podman/podman.sock ;; *) socket=/run/docker.sock ;; esac
  mkdir -p "${socket%/*}"
  export DOCKER_HOST=unix://$socket SKEP_TEST_ENGINE=$name
  unshare --mount "$self" --engine "$state" "$name" >"$state/log" 2>&1 &
  until curl -sf -o /dev/null --max-time 10 --unix-socket "$socket" http://engine/_ping; do
    if ! kill -0 $! 2>/dev/null || [ $SECONDS -gt 180 ]; then
      echo "$name does not answer: $(tail -n 20 "$state/log")" >&2 && exit 1
    fi
    sleep 0.5
  done
  # Tests that run at the same time would all make it, and the containerd store refuses the second one.
  sh "${self%/*}/../../../scripts/test-image.sh" skep-test/busybox:1
  "$@"
}

engine() {
  local state=$1 name=$2 root=$1/root directory
  mkdir "$root" "$state"/{upper,work,data}
  mount -t overlay overlay -o "lowerdir=$cache/$name,upperdir=$state/upper,workdir=$state/work" "$root"
  for directory in dev proc sys run tmp var/tmp; do
    mkdir -p "$root/$directory"
    mount --rbind "/$directory" "$root/$directory"
  done
  mkdir -p "$root"/{old,root,etc/containers}
  ln -s ../run "$root/var/run"
  echo 'root:x:0:0::/root:/bin/sh' >"$root/etc/passwd"
  echo 'root:x:0:' >"$root/etc/group"
  echo '127.0.0.1 localhost' >"$root/etc/hosts"
  touch "$root/etc/resolv.conf"
  printf '[storage]\ndriver = "overlay"\ngraphroot = "%s"\nrunroot = "/run/containers"\n' "$state/data" >"$root/etc/containers/storage.conf"
  # There is no systemd here, and this machine may allow fewer open files than Podman asks for.
  printf '[containers]\ndefault_ulimits = ["nofile=1024:1024", "nproc=4096:4096"]\n[engine]\ncgroup_manager = "cgroupfs"\nevents_logger = "file"\n' >"$root/etc/containers/containers.conf"
  # Docker talks to the registries of the tests without TLS because they are on loopback. Podman must be told.
  printf '[[registry]]\nlocation = "127.0.0.1"\ninsecure = true\n' >"$root/etc/containers/registries.conf"
  cd "$root"
  pivot_root . old
  hash -r
  umount -l /old
  case $name in
    podman-*) exec env -i PATH=/usr/sbin:/usr/bin HOME=/root podman system service --time=0 "$DOCKER_HOST" ;;
    *) exec env -i PATH=/usr/sbin:/usr/bin dockerd --host "$DOCKER_HOST" --data-root "$state/data" --feature containerd-snapshotter=true ;;
  esac
}

case ${1:-} in
  --inside) shift && inside "$@" ;;
  --engine) shift && engine "$@" ;;
  *) outside "$@" ;;
esac

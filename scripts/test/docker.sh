# shellcheck shell=sh disable=SC2154 # scripts/test.sh sets $work
# A Docker daemon for one run of the tests, when none answers.

docker_answers() { timeout 20 docker version >/dev/null 2>&1; }

# Root in an unprivileged container cannot run Docker or test hosts.
has_full_root() {
  [ "$(id -u)" = 0 ] && unshare --mount --net --pid --fork mount -t proc proc /proc 2>/dev/null
}

# Fails when no daemon answers and none starts.
ensure_docker() {
  if docker_answers; then return 0; fi
  say 'no Docker daemon answers: starting one'
  DOCKER_HOST=unix://$work/docker.sock
  export DOCKER_HOST
  mount_cgroups
  grep -q "docker0:" /proc/net/dev || : >"$work/bridge-is-ours"
  iptables-save 2>/dev/null | grep -q DOCKER || : >"$work/rules-are-ours"
  driver=overlay2
  # overlayfs does not stack on overlayfs.
  case $(stat -f -c %T "$work") in overlay* | tmpfs | ramfs | UNKNOWN*) driver=vfs ;; esac
  for attempt in "$driver" "vfs" "vfs --iptables=false --ip6tables=false --bridge=none"; do
    # shellcheck disable=SC2086 # a driver and flags
    if start_dockerd --storage-driver=$attempt; then return 0; fi
  done
  say 'Docker does not start here:'
  tail -n 5 "$work/dockerd.log"
  return 1
}

start_dockerd() {
  setsid dockerd --host "$DOCKER_HOST" --data-root "$work/docker" --exec-root "$work/exec" \
    --pidfile "$work/docker.pid" --containerd-namespace skep-test --containerd-plugins-namespace skep-test-plugins \
    "$@" >"$work/dockerd.log" 2>&1 </dev/null &
  dockerd=$!
  tries=0
  while [ "$tries" -lt 60 ] && alive "$dockerd"; do
    if docker_answers; then return 0; fi
    tries=$((tries + 1))
    sleep 0.5
  done
  stop_dockerd
  return 1
}

stop_dockerd() {
  if alive "$dockerd"; then
    # shellcheck disable=SC2046 # a list of ids
    set -- $(timeout 20 docker ps -aq 2>/dev/null)
    if [ $# -gt 0 ]; then timeout 60 docker rm -f "$@" >/dev/null 2>&1 || true; fi
  fi
  stop 20 "$dockerd"
  stop 5 "-$dockerd"
  dockerd=
  # Unmount everything under our directory, innermost first.
  awk -v under="$work/" 'index($5, under) == 1 { print $5 }' /proc/self/mountinfo | sort -r |
    while IFS= read -r mount; do umount -l "$mount" 2>/dev/null || true; done
  if [ -e "$work/bridge-is-ours" ] && command -v ip >/dev/null; then ip link del docker0 2>/dev/null || true; fi
  if [ -e "$work/rules-are-ours" ]; then drop_rules; fi
  if [ -e "$work/cgroups-are-ours" ]; then umount -l /sys/fs/cgroup 2>/dev/null || true; fi
  rm -rf "$work/docker" "$work/exec" 2>/dev/null || true
}

# A machine without an init system may lack the cgroup mounts that Docker wants.
mount_cgroups() {
  [ ! -d /sys/fs/cgroup ] || [ -z "$(ls /sys/fs/cgroup)" ] || return 0
  mkdir -p /sys/fs/cgroup
  if mount -t cgroup2 cgroup2 /sys/fs/cgroup 2>/dev/null; then : >"$work/cgroups-are-ours"; fi
}

# Docker leaves its iptables chains behind: take out every rule that names them, then the chains.
drop_rules() {
  for table in filter nat raw; do
    iptables-save -t "$table" 2>/dev/null | grep -E '^-A .*(DOCKER|docker0)' | sed 's/^-A/-D/' |
      while IFS= read -r rule; do printf '%s' "$rule" | xargs iptables -t "$table" 2>/dev/null || true; done
    iptables-save -t "$table" 2>/dev/null | sed -n 's/^:\(DOCKER[^ ]*\) .*/\1/p' |
      while IFS= read -r chain; do
        iptables -t "$table" -F "$chain" 2>/dev/null || true
        iptables -t "$table" -X "$chain" 2>/dev/null || true
      done
  done
}

#!/bin/bash
# Runs several hosts on one machine, each with its own address, disk, PID 1 and Docker daemon, and injects faults.
# Used by tests and benchmarks that need more than one host. See README.md.
#
#   rig.sh check                     report missing requirements
#   rig.sh up [N]                    hosts h1..hN (3) and "client", which has no Docker
#   rig.sh up 4 --internet           h1 and h2 are public; h3 and h4 are 60 ms away, each behind a random-nat
#   rig.sh base                      build the root file systems of bare hosts ahead of the first "up"
#   rig.sh down                      remove everything
#   rig.sh leftovers                 list the rig's remaining resources, and exit with 1 if there are any
#   rig.sh status                    print one line per host
#   rig.sh exec HOST COMMAND...      run a command in the host
#   rig.sh net HOST COMMAND...       run a command on this machine, in the host's network namespace
#   rig.sh spawn HOST NAME COMMAND.. run a background process in the host: /var/log/NAME.log, /run/NAME.pid
#   rig.sh put HOST FILE PATH        copy a file into the host, with its mode
#   rig.sh load FILE.tar [HOST...]   docker load, on all hosts unless named
#   rig.sh ip|pid|sock|root HOST     address; PID 1; DOCKER_HOST and the root folder, seen from this machine
#   rig.sh hosts                     list the hosts that have Docker
#   rig.sh weigh N                   on a busy machine, give the whole rig the CPU share of N processes
#   rig.sh weigh N HOST              that host gets the CPU share of N hosts
#   rig.sh memory HOST SIZE          limit its memory, including the page cache, until it reboots
#
#   rig.sh kill HOST                 cut the power: kill all processes without notifying peers, and keep the disk
#   rig.sh kill HOST --drop-writes   the same, and the disk loses every write that was not synced
#   rig.sh start HOST                power on: same disk, same address
#   rig.sh shutdown HOST             shut down cleanly
#   rig.sh reboot HOST [--hard]
#   rig.sh renumber HOST ADDRESS     reboot with a new IP address
#   rig.sh partition HOST [--link]   drop all of the host's traffic (--link: also take its link down)
#   rig.sh partition A B [--oneway]  only between these two (--oneway: only what A sends to B)
#   rig.sh heal [HOST [HOST]]        remove these partitions, or all of them
#   rig.sh loss HOST PERCENT         drop this share of incoming packets
#   rig.sh rate HOST RATE            limit outgoing bandwidth, such as 1mbit, or none
#   rig.sh line HOST KIND            reboot with a dedicated uplink. KIND: public, nat (keeps ports), random-nat,
#                                    cloud (1:1 NAT), or cloud-private (such hosts also reach each other's inner address)
#   rig.sh delay HOST MS             add round-trip latency to that uplink
#   rig.sh mtu HOST BYTES            silently drop larger packets on that uplink
#   rig.sh block HOST PORT[/tcp]     a firewall drops UDP or TCP to that port (or 20:30) of the host, until "heal" alone
#   rig.sh capture [FILTER...]       everything that crosses the switch, as pcap on stdout, until it is killed
#   rig.sh freeze|thaw HOST          every process hangs; the kernel still answers pings and TCP SYNs
#   rig.sh stop-docker|kill-docker|start-docker|restart-docker HOST
#
# Executables in a host's /etc/rig-boot.d, such as an agent, start at every boot. Environment: RIG
# (name), RIG_NET (10.77.0), RIG_DIR, RIG_DISK, RIG_LIVE_RESTORE, RIG_SHARE, RIG_INIT, RIG_DEBIAN, RIG_ENGINE,
# RIG_POOLS; see host.sh. Two rigs at once need different names; their addresses may be the same.
set -uo pipefail
here=$(dirname "$(readlink -f "$0")")
# shellcheck source=/dev/null
. "$here/host.sh"
# shellcheck source=/dev/null
. "$here/base.sh"
: "${switch:?}" "${RIG_NET:?}"

image=skep-test/busybox:1

docker_hosts() {
  local name
  for name in $(list_hosts); do
    if [ "$(kind_of "$name")" != plain ]; then echo "$name"; fi
  done
}

check() {
  local command engine obstacle missing=
  [ "$(id -u)" = 0 ] || die 'only root can make hosts out of namespaces'
  for command in ip ebtables iptables nsenter unshare losetup mkfs.ext4 containerd dockerd docker runc curl flock busybox; do
    command -v "$command" >/dev/null || missing="$missing $command"
  done
  [ -z "$missing" ] || die "missing commands:$missing (Debian: iproute2 iptables ebtables util-linux e2fsprogs docker.io curl busybox-static)"
  unshare --mount --uts --ipc --pid --net --cgroup --fork true 2>/dev/null ||
    die 'this machine allows no new namespaces (in a container: run it privileged)'
  obstacle=$(cgroups_obstacle)
  [ -z "$obstacle" ] || die "$obstacle"
  losetup -f >/dev/null 2>&1 || die 'there is no free loop device'
  case $RIG_INIT in '' | systemd) ;; *) die "RIG_INIT is systemd or empty, not $RIG_INIT" ;; esac
  for engine in $RIG_ENGINE; do
    case $engine in default | newest) ;; *) die "RIG_ENGINE takes default and newest, not $engine" ;; esac
  done
  [ ${#RIG} -le 6 ] || die "the name $RIG is too long: 6 letters at most"
}

load_image() { # FILE HOST...
  local file=$1 name
  shift
  for name in "$@"; do run_in "$name" docker load -q <"$file" >/dev/null || die "docker load failed on $name"; done
}

# Made once and copied, so that it has the same id on every host: a second import would give another one.
share_image() {
  local name
  [ -f "$RIG_DIR/image.tar" ] || {
    DOCKER_HOST=$(socket_of h1) sh "$here/../../scripts/test-image.sh" "$image" || die 'the test image could not be made'
    DOCKER_HOST=$(socket_of h1) docker save "$image" >"$RIG_DIR/image.tar"
  }
  for name in $(docker_hosts); do
    if ! run_in "$name" docker image inspect "$image" >/dev/null 2>&1; then load_image "$RIG_DIR/image.tar" "$name"; fi
  done
}

# The last entry of the list also applies to all further hosts.
entry_for() { # INDEX LIST
  echo "$2" | awk -v host="$1" '{ print (host < NF ? $host : $NF) }'
}

up() {
  local count=${1:-3} index name
  check
  lock
  mkdir -p "$RIG_DIR/program"
  # Lets scripts/sweep.sh remove the hosts if their test run is interrupted.
  [ -f "$RIG_DIR/run" ] || echo "${TMPDIR:-}" >"$RIG_DIR/run"
  for name in host.sh cgroups.sh line.sh engine.sh delay.py docker-service.sh; do
    [ -f "$RIG_DIR/program/$name" ] || cp "$here/$name" "$RIG_DIR/program/$name"
  done
  switch_up
  define_host client "$RIG_NET.3" plain
  for index in $(seq 1 "$count"); do
    define_host "h$index" "$RIG_NET.$((10 + index))" "${RIG_INIT:-host}" "$RIG_BASE-$(entry_for "$index" "$RIG_DEBIAN")" \
      "$(entry_for "$index" "$RIG_ENGINE")"
    if has_newest_engine "h$index"; then fetch_newest_engine; fi
  done
  if [ -n "$RIG_INIT" ]; then make_bases && make_ssh_keys; fi
  if [ "${2:-}" = --internet ]; then
    for index in $(seq 3 "$count"); do
      set_line "h$index" random-nat
      echo 60 >"$(dir_of "h$index")/delay"
    done
  fi
  for name in $(list_hosts); do boot "$name"; done
  for name in $(list_hosts); do wait_for_boot "$name"; done
  [ -n "$RIG_INIT" ] || share_image
  note "up: $(docker_hosts | wc -l) hosts on $RIG_NET.0/24"
}

wait_for_boot() { within 120 booted "$1" || die "$1 is not ready: see $(dir_of "$1")/supervisor.log"; }

down() {
  local name netns
  [ -d "$RIG_DIR" ] || return 0
  lock
  for name in $(list_hosts); do
    power_off "$name"
    line_down "$name"
  done
  for netns in $(ip netns list | awk -v prefix="$RIG-" 'index($1, prefix) == 1 { print $1 }'); do ip netns del "$netns"; done
  remove_cgroups
  rm -rf "$RIG_DIR"
  rmdir "$(dirname "$RIG_DIR")" 2>/dev/null || true
}

leftovers() {
  local found
  found=$(
    ip netns list 2>/dev/null | awk -v prefix="$RIG-" 'index($1, prefix) == 1 { print "network namespace " $1 }'
    for top in $(hierarchies); do if [ -d "$top/$RIG" ]; then echo "cgroup $top/$RIG"; fi; done
    losetup -l -n -O NAME,BACK-FILE 2>/dev/null | grep -F "$RIG_DIR/"
    grep -sF "$RIG_DIR/" /proc/mounts
    if [ -d "$RIG_DIR" ]; then echo "folder $RIG_DIR"; fi
    for process in /proc/[0-9]*; do
      if tr '\0' ' ' 2>/dev/null <"$process/cmdline" | grep -qF -e "$RIG_DIR/program/host.sh __" -e "$RIG_DIR/program/delay.py"; then echo "process ${process#/proc/}"; fi
    done
  )
  [ -z "$found" ] || {
    echo "$found"
    return 1
  }
}

status() {
  local name state docker
  printf '%-8s %-15s %-7s %-7s %s\n' HOST ADDRESS STATE DOCKER PARTITION
  for name in $(list_hosts); do
    state=down docker=-
    if is_up "$name"; then
      state=up
      if is_frozen "$name"; then state=frozen; fi
      if [ "$state" = up ] && [ "$(kind_of "$name")" != plain ]; then
        docker=down
        if DOCKER_HOST=$(socket_of "$name") timeout 3 docker version >/dev/null 2>&1; then docker=up; fi
      fi
    fi
    printf '%-8s %-15s %-7s %-7s %s\n' "$name" "$(address_of "$name")" "$state" "$docker" "$(cat "$(dir_of "$name")/partition" 2>/dev/null)"
  done
  ip netns exec "$switch" ebtables -L FORWARD 2>/dev/null | awk '/^-i .*DROP/ { print "cut:", $2, "->", $4 }'
}

root_of() {
  local pid
  pid=$(pid_of "$1") || die "$1 is down"
  echo "/proc/$pid/root"
}
socket_of() { echo "unix://$(root_of "$1")/run/docker.sock"; }

spawn() { # HOST NAME COMMAND...
  local host=$1 name=$2
  shift 2
  # shellcheck disable=SC2016 # the inner shell's variables
  run_in "$host" sh -c 'name=$1; shift; setsid "$@" >>"/var/log/$name.log" 2>&1 </dev/null & echo $! >"/run/$name.pid"' sh "$name" "$@"
}

put() { # HOST FILE PATH
  # shellcheck disable=SC2016,SC2094 # the inner shell's variables; the file is only read
  run_in "$1" sh -c 'mkdir -p "$(dirname "$1")" && cat >"$1" && chmod "$2" "$1"' sh "$3" "$(stat -c %a "$2")" <"$2"
}

power_on() {
  boot "$1"
  wait_for_boot "$1"
}

renumber() { # HOST ADDRESS
  local name
  case ${2:-} in "$RIG_NET".*) ;; *) die "renumber needs an address in $RIG_NET.0/24" ;; esac
  shut_down "$1"
  echo "$2" >"$(dir_of "$1")/address"
  for name in $(list_hosts); do
    if is_up "$name"; then hosts_file >"$(root_of "$name")/etc/hosts"; fi
  done
  power_on "$1"
}

partition() { # HOST [--link] | A B [--oneway]
  need_host "$1"
  case ${2:-} in
    '' | --link)
      if [ "${2:-}" = --link ]; then echo link; else echo drop; fi >"$(dir_of "$1")/partition"
      apply_partition "$1"
      ;;
    *)
      need_host "$2"
      cut_oneway "$1" "$2"
      [ "${3:-}" = --oneway ] || cut_oneway "$2" "$1"
      ;;
  esac
}

heal() { # [HOST [HOST]]
  local name
  if [ $# = 2 ]; then
    heal_oneway "$1" "$2"
    heal_oneway "$2" "$1"
    return 0
  fi
  [ $# = 0 ] || need_host "$1"
  for name in ${1:-$(list_hosts)}; do
    rm -f "$(dir_of "$name")/partition"
    apply_partition "$name"
  done
  if [ $# = 0 ]; then
    ip netns exec "$switch" ebtables -F FORWARD
  else
    for name in $(list_hosts); do heal "$1" "$name"; done
  fi
}

loss() { # HOST PERCENT
  local file probability
  file=$(dir_of "$1")/loss
  if probability=$(cat "$file" 2>/dev/null); then loss_rule -D "$1" "$probability" 2>/dev/null; fi
  rm -f "$file"
  [ "$2" != 0 ] || return 0
  probability=$(awk -v percent="$2" 'BEGIN { printf "%.2f", percent / 100 }')
  echo "$probability" >"$file"
  loss_rule -I "$1" "$probability"
}

block() { # HOST PORT[/PROTOCOL]
  local protocol=udp
  case $2 in */*) protocol=${2#*/} ;; esac
  ip netns exec "$switch" ebtables -A FORWARD -o "$(port_of "$1")" -p IPv4 --ip-proto "$protocol" --ip-dport "${2%/*}" -j DROP
}

rate() { # HOST RATE
  ip netns exec "$RIG-$1" tc qdisc del dev eth0 root 2>/dev/null
  [ "$2" = none ] || ip netns exec "$RIG-$1" tc qdisc add dev eth0 root tbf rate "$2" burst 64kbit latency 200ms
}

set_line() { # HOST KIND
  local command
  case $2 in public | nat | random-nat | cloud | cloud-private) ;; *) die "there is no line '$2': see rig.sh help" ;; esac
  for command in python3 nft; do command -v "$command" >/dev/null || die "a line needs $command"; done
  echo "$2" >"$(dir_of "$1")/line"
}

tune_line() { # delay|mtu HOST NUMBER
  [ -n "$(line_of "$2")" ] || die "$2 has no line of its own: rig.sh line $2 public"
  echo "${3:?$1 needs a number}" >"$(dir_of "$2")/$1"
}

usage() { sed -n '2,/^set -u/p' "$0" | sed '$d; s/^# \{0,1\}//'; }

command=${1:-help}
[ $# = 0 ] || shift
case $command in
  check) check ;;
  up) up "$@" ;;
  base) make_bases ;;
  down) down ;;
  leftovers) leftovers ;;
  status) status ;;
  hosts) docker_hosts ;;
  weigh) weigh_hosts "${1:?weigh needs a number}" "${2:-}" ;;
  heal) heal "$@" ;;
  capture) exec ip netns exec "$switch" tcpdump -i br0 -n -U -Z root -B 32768 -w - "$@" ;;
  load)
    file=$1
    shift
    # shellcheck disable=SC2046 # a list of names
    [ $# -gt 0 ] || set -- $(docker_hosts)
    load_image "$file" "$@"
    ;;
  help | --help | -h) usage ;;
  *)
    need_host "${1:-}"
    case $command in
      exec) run_in "$@" ;;
      net)
        is_up "$1" || die "$1 is down"
        exec nsenter --net="/run/netns/$RIG-$1" "${@:2}"
        ;;
      spawn) spawn "$@" ;;
      put) put "$@" ;;
      partition) partition "$@" ;;
      loss) loss "$@" ;;
      memory) limit_memory "$@" ;;
      rate) rate "$@" ;;
      line) lock && set_line "$1" "${2:-}" && shut_down "$1" && power_on "$1" ;;
      delay | mtu) tune_line "$command" "$@" ;;
      block) block "$@" ;;
      ip) address_of "$1" ;;
      pid) pid_of "$1" || die "$1 is down" ;;
      sock) socket_of "$1" ;;
      root) root_of "$1" ;;
      kill) lock && power_off "$@" ;;
      start) lock && power_on "$1" ;;
      shutdown) lock && shut_down "$1" ;;
      reboot)
        lock
        if [ "${2:-}" = --hard ]; then power_off "$1"; else shut_down "$1"; fi
        power_on "$1"
        ;;
      renumber) lock && renumber "$@" ;;
      freeze) freeze_host "$1" ;;
      thaw) thaw_host "$1" ;;
      stop-docker) run_in "$1" sh /run/docker-service dockerd stop ;;
      kill-docker) run_in "$1" sh /run/docker-service dockerd kill ;;
      start-docker) run_in "$1" sh /run/docker-service containerd start && run_in "$1" sh /run/docker-service dockerd start ;;
      restart-docker) run_in "$1" sh /run/docker-service dockerd stop && run_in "$1" sh /run/docker-service dockerd start ;;
      *)
        usage >&2
        exit 2
        ;;
    esac
    ;;
esac
exit

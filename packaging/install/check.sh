# shellcheck shell=sh disable=SC2034,SC2153 # the parts share their variables; install.sh loads them all
# Checks this machine before anything changes. It reports all problems at once, each with what to do.

PROBLEMS=
CHECK_STATUS=4

# problem WHAT REMEDY
problem() {
  PROBLEMS="$PROBLEMS  - $1
      $2
"
}

step_check() {
  step 'Checking this machine'
  check_all
  if [ -n "$PROBLEMS" ]; then
    echo failed
    STEP_OPEN=
    {
      echo 'install.sh: Skep cannot be installed here. Nothing was changed.'
      printf '%s' "$PROBLEMS"
    } >&2
    exit "$CHECK_STATUS"
  fi
  unpack_kit
  open_journal
  step_ok "$SYSTEM, $INIT_NAME"
}

check_only() {
  STEPS=1
  begin_run
  settle_choices
  DRY_RUN=1
  step_check
  echo 'You can install Skep on this machine.'
}

check_all() {
  check_system
  if [ "$(id -u)" != 0 ]; then
    problem 'root privileges are required' "run it as root: ${SUDO}$AGAIN"
    return 0
  fi
  check_commands
  check_etcd
  check_choices
  if [ -n "$DEMO" ] && [ "$ROLE" = cell ] && ! has_api; then
    problem 'the demo requires the API, which is only available on servers' 'remove --demo, and use skep run on a server instead'
  fi
  check_confinement
  check_engine
  check_space
  check_folders
  check_release
  if [ "$ROLE" != cli ]; then check_ports; fi
}

check_system() {
  SYSTEM=$(sed -n 's/^PRETTY_NAME="\{0,1\}\([^"]*\).*/\1/p' /etc/os-release 2>/dev/null) || SYSTEM=
  SYSTEM=${SYSTEM:-$(uname -s)}
  INIT_NAME='no systemd'
  case $INIT in
    systemd) INIT_NAME=systemd ;;
    openrc) INIT_NAME=OpenRC ;;
  esac
  if [ "$(uname -s)" != Linux ]; then
    problem "unsupported operating system: $(uname -s)" 'install Skep on a Linux host'
  fi
  case $(uname -m) in
    x86_64 | aarch64) ;;
    *) problem "unsupported CPU architecture: $(uname -m)" 'Skep runs only on x86_64 and aarch64' ;;
  esac
  if [ ! -e /lib64/ld-linux-x86-64.so.2 ] && [ ! -e /lib/ld-linux-aarch64.so.1 ]; then
    problem 'glibc not found' 'use a distribution with glibc 2.28 or later, such as Debian 12'
  fi
}

check_commands() {
  for command in awk cmp cut flock grep mktemp readlink sed setsid sha256sum sort tail tar timeout; do
    have "$command" || problem "command $command not found" \
      "install it: apt-get install coreutils diffutils gawk grep sed tar util-linux"
  done
  case $ROOT in
    *[[:space:]]*) problem "SKEP_INSTALL_ROOT is '$ROOT'" 'choose a directory without spaces in its name' ;;
    '' | /*) ;;
    *) problem "SKEP_INSTALL_ROOT is '$ROOT'" 'choose an absolute path' ;;
  esac
}

# skep host add checks with this script alone, and sets SKEP_INSTALL_BRINGS_ETCD: its release file will have one.
check_etcd() {
  if ! is_server || [ -n "$FROM_FILE$OFFLINE${SKEP_INSTALL_BRINGS_ETCD:-}" ]; then return 0; fi
  if is_release_file "$SELF" || [ -x "$HERE/etcd" ]; then return 0; fi
  if have etcd && etcd_is_old; then
    problem "etcd $(etcd_version) is installed, but Skep requires 3.4 or later" "$NEWER_ETCD"
  elif ! have etcd && ! have apt-get; then
    problem 'etcd is missing, and apt-get is not available' \
      'install etcd 3.4 or later and add it to PATH'
  fi
}

# A container engine is installed only on request, through a prompt or an option.
check_engine() {
  if ! runs_containers || find_engine; then return 0; fi
  if have dockerd || podman_can_start; then return 0; fi
  if have podman && [ -z "$INSTALL_DOCKER" ]; then
    problem "Podman is installed, but its API socket $PODMAN_SOCKET is not responding" \
      "start its service: podman system service --time=0 unix://$PODMAN_SOCKET (OpenRC: rc-update add podman; rc-service podman start); or install Docker: --install-docker"
  elif ! have apt-get; then
    problem 'neither Docker nor Podman is responding, and apt-get is not available' \
      'install Docker Engine and start it, or Podman and enable podman.socket'
  elif [ -z "$INSTALL_DOCKER$YES$DRY_RUN" ] && [ -t 0 ] && [ "$MODE" = install ]; then
    printf '\nNeither Docker nor Podman is responding. Install Docker with apt-get? [y/N] ' >&2
    read -r answer || answer=
    case $answer in
      y | Y | yes) INSTALL_DOCKER=1 ;;
      *) problem 'neither Docker nor Podman is responding' 'install and start one of them, or use --install-docker' ;;
    esac
  elif [ -z "$INSTALL_DOCKER$YES" ]; then
    problem 'neither Docker nor Podman is responding' 'start one of them, or install Docker with --install-docker'
  fi
}

check_space() {
  memory_mb=$(awk '/^MemTotal:/ { print int($2 / 1024) }' /proc/meminfo)
  if [ "$memory_mb" -lt 700 ]; then
    problem "this machine has only $memory_mb MB of memory" 'add memory: Skep, etcd and Docker need 700 MB before running any containers'
  fi
  need_space "$DATA" 1000 'Skep, its previous release and the cluster state'
}

# need_space PATH MB WHAT
need_space() {
  at=$1
  while [ ! -d "$at" ]; do at=$(dirname "$at"); done
  free_mb=$(df -Pm "$at" | awk 'NR == 2 { print $4 }')
  if [ "$free_mb" -lt "$2" ]; then
    problem "$at has $free_mb MB free, but $3 need $2 MB" "free up space in $at"
  fi
}

check_folders() {
  for folder in "$OPT" "$DATA" "$RELEASES" "$(dirname "$CONFIG")" "$RUN" "$(dirname "$LAUNCHER")"; do
    at=$folder
    while [ ! -e "$at" ]; do at=$(dirname "$at"); done
    if [ ! -d "$at" ]; then
      problem "$at is not a directory" "move it aside so that $folder can be created"
    elif ! can_make_folder "$at"; then
      problem "$at is not writable" "mount it read-write so that $folder can be created"
    fi
  done
  if [ -e "$LAUNCHER" ] && ! is_our_launcher; then
    problem "$LAUNCHER already exists and was not installed by this script" 'move it aside'
  fi
  if [ -d "$CURRENT" ] && [ ! -L "$CURRENT" ]; then
    problem "$CURRENT is a directory, not a symlink" 'move it aside'
  fi
}

# The lock protects this name. So the next run also removes what a killed run has left.
can_make_folder() {
  rmdir "$1/.skep-probe" 2>/dev/null || :
  mkdir -m 700 "$1/.skep-probe" 2>/dev/null && rmdir "$1/.skep-probe"
}

check_ports() {
  case $PORT_BASE in
    '' | *[!0-9]*) problem "SKEP_INSTALL_PORT_BASE is '$PORT_BASE'" 'specify a number, such as 7400' && return 0 ;;
  esac
  # A host that is only a cell uses no ports, and a running agent already has its own.
  if ! is_server || set_as_cell || agent_runs; then return 0; fi
  for port in "$(port_setting api 0)" "$(port_setting etcdClient 1)" "$(port_setting etcdPeer 2)"; do
    owner=$(port_owner "$port") || continue
    # The new agent adopts an etcd that still runs.
    case $owner in *"--data-dir=$(data_folder)/etcd/"*) continue ;; esac
    problem "port $port is already in use: ${owner:-unknown process}" \
      "stop that process, or use other ports: set 'ports: { api: N, etcdClient: N, etcdPeer: N }' in $CONFIG"
  done
}

# port_setting NAME OFFSET: the configured port, or the default.
port_setting() {
  port=
  if [ -f "$CONFIG" ]; then
    port=$(sed 's/#.*//' "$CONFIG" | grep -oE "(^|[^A-Za-z])$1:[[:space:]]*[0-9]+" | grep -oE '[0-9]+$' | head -n 1) || port=
  fi
  printf '%s' "${port:-$((PORT_BASE + $2))}"
}

# port_owner PORT: succeeds and prints the process if the port is in use on the agent's address.
port_owner() {
  # The kernel's notation: each four bytes backwards, in hexadecimal. All zeroes: every address.
  address=$(setting address 127.0.0.1)
  # shellcheck disable=SC2046,SC2183 # four numbers
  case $address in
    *:*) mine=$(hex_ipv6 "$address" | tr a-f A-F | sed 's/\(..\)\(..\)\(..\)\(..\)/\4\3\2\1/g') ;;
    *) mine=$(printf '%02X%02X%02X%02X' $(printf '%s' "$address" | awk -F . '{ print $4, $3, $2, $1 }')) ;;
  esac
  # State 0A is LISTEN; field 10 is the socket's inode.
  inode=$(awk -v end="(^|0)($mine|00000000):$(printf '%04X' "$1")\$" \
    '$4 == "0A" && $2 ~ end { print $10; exit }' /proc/net/tcp /proc/net/tcp6 2>/dev/null)
  if [ -z "$inode" ]; then return 1; fi
  for folder in /proc/[0-9]*; do
    # shellcheck disable=SC2010 # the targets of links, which only ls shows for all at once
    if ls -l "$folder/fd" 2>/dev/null | grep -qF "socket:[$inode]"; then
      words=$({ tr '\0' ' ' <"$folder/cmdline"; } 2>/dev/null | cut -c 1-300) || words=
      printf '%s (pid %s)' "$words" "${folder#/proc/}"
      return 0
    fi
  done
}

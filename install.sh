#!/bin/sh
# Installs Skep's dependencies, program and agent. See docs/reference/installer.md. In a checkout it builds the program;
# a release file (npm run release) combines this script with the program. It is POSIX sh, and every step is idempotent.
# shellcheck disable=SC2034 # what is set here is for the parts in packaging/install
set -eu

HERE=$(cd "$(dirname "$0")" && pwd -P)
SELF=$HERE/$(basename "$0")
# The command that reruns this script, for use in messages. A machine may have no sudo.
SUDO='sudo '
if [ "$(id -u)" = 0 ] && [ -z "${SUDO_USER:-}" ]; then SUDO=''; fi
AGAIN="sh $0"
case $0 in */*) if [ -x "$0" ]; then AGAIN=$0; fi ;; esac
PATH=$PATH:/usr/local/sbin:/usr/sbin:/sbin
export PATH
umask 022

# The public key that must have signed a release file, as base64 DER. scripts/install-script.ts fills it in.
PINNED_KEY=''

usage() {
  cat <<END
Usage: ${SUDO}$AGAIN [both | server | cell | cli] [OPTIONS]
       ${SUDO}$AGAIN --rollback | --uninstall [--purge] [OPTIONS]

Installs Skep on this machine and waits for the cluster to be ready. It is safe to run
again. Running another version upgrades Skep, and rolls back automatically if the upgrade
fails. Containers keep running.

Host options (saved for later runs):
  both                  act as a server and run containers (default)
  server | cell         only act as a server, or only run containers. With --join, the
                        default is cell
  cli                   install only the skep CLI, to manage a remote cluster
  --role ROLE           alternative way to specify one of the roles above
  --join HOST:PORT      join the cluster through this server (requires a token)
  --token-file FILE     read the join token from this file
  --token -             read the join token from standard input
  --rejoin              with --join and a new token, replace certificates that the
                        cluster no longer accepts. Volumes are kept
  --advertise-addr IP   address that other hosts use to reach this one
  --mesh                encrypt all traffic between hosts with WireGuard. Must be set
                        on every host, starting with the first
  --endpoint IP[:PORT]  with --mesh, the address that other hosts connect to (UDP 7403).
                        Required on the first host (default: "none", behind NAT)
  --mesh-range RANGE    mesh IP range, set on the first host (default: 198.18.0.0/16)
  --name NAME           this host's name in the cluster (default: its hostname)
  --zone ZONE           failure zone, such as a rack
  --labels K=V,...      host labels
  --allow-reboot        allow 'skep host reboot' to restart this host
  --firewall            manage ufw or firewalld rules for cluster traffic and routes.
                        --no-firewall turns this off and leaves the rules in place
  --init NAME           systemd, openrc or none (default: detected automatically)

Installation source (default: this file or checkout):
  --from-file FILE      install from a release file, without network access
  --offline DIR         use the newest release file for this architecture in DIR
  --release-key FILE    public key (PEM) to verify the release file with
  --allow-unsigned      accept a release file without a signature

Other options:
  --storage-size SIZE   store volumes in an XFS pool of this size, such as 100G
  --storage-device DEV  store volumes in an XFS pool on this empty disk or partition
  --install-docker      install the distribution's Docker if no engine is running
  --allow-selinux       install even if SELinux is in enforcing mode
  --demo                also build a small image offline and run three instances of
                        it; installs Docker if it is missing
  --check               check the requirements without changing anything
  --dry-run             preview the changes without applying them
  --rollback            roll back to the previous release
  --force               with --rollback, continue even if that release cannot read
                        all records
  --uninstall           drain the host, stop the agent and remove Skep, keeping its
                        configuration, data and logs
  --purge               with --uninstall, also remove configuration, data, logs and
                        any packages installed by this script that nothing else uses
  --delete-volumes      with --purge, also delete the volumes on this host. Otherwise
                        they are kept unless you confirm a separate prompt
  --no-drain            with --uninstall, remove containers without draining first
  --yes                 skip confirmation prompts
  --quiet               print only errors
  --verbose             also print the output of each command
  --log FILE            append all output to FILE, with timestamps
  --version             print the version that would be installed
  --help                show this help

You can also set options with SKEP_INSTALL_ environment variables, such as
SKEP_INSTALL_FROM_FILE=skep.run or SKEP_INSTALL_YES=1. Flags take precedence.

Exit status:
  0 success                           7 could not install the release
  1 other failure                     8 configuration or service setup failed
  2 invalid usage                     9 the agent failed to start
  3 another installation is running  10 not confirmed
  4 this machine cannot run Skep     11 the demo failed
  5 the release file was rejected    12 uninstalling failed
  6 Docker or etcd setup failed      13 the storage pool could not be created
With 2 to 5 and 10, nothing was changed. With 6 to 9, changes are rolled back unless
the host has already joined a cluster.

Examples:
  $ ${SUDO}$AGAIN --demo
  $ ${SUDO}sh skep-0.3.0-linux-x64.run cell --join 10.0.0.11:7400 --token-file token
END
}

# from_environment: reads the options that are set as environment variables.
from_environment() {
  MODE=install
  ROLE=${SKEP_INSTALL_ROLE:-}
  JOIN=${SKEP_INSTALL_JOIN:-}
  TOKEN_FILE=${SKEP_INSTALL_TOKEN_FILE:-}
  REJOIN=''
  ADDRESS=${SKEP_INSTALL_ADVERTISE_ADDR:-}
  MESH=${SKEP_INSTALL_MESH:+1}
  ENDPOINT=${SKEP_INSTALL_ENDPOINT:-}
  MESH_RANGE=${SKEP_INSTALL_MESH_RANGE:-}
  NAME=${SKEP_INSTALL_NAME:-}
  ZONE=${SKEP_INSTALL_ZONE:-}
  LABELS=${SKEP_INSTALL_LABELS:-}
  ALLOW_REBOOT=${SKEP_INSTALL_ALLOW_REBOOT:-}
  FIREWALL=${SKEP_INSTALL_FIREWALL:+yes}
  INIT=${SKEP_INSTALL_INIT:-}
  FROM_FILE=${SKEP_INSTALL_FROM_FILE:-}
  OFFLINE=${SKEP_INSTALL_OFFLINE:-}
  RELEASE_KEY=${SKEP_INSTALL_RELEASE_KEY:-}
  ALLOW_UNSIGNED=${SKEP_INSTALL_ALLOW_UNSIGNED:-}
  INSTALL_DOCKER=${SKEP_INSTALL_INSTALL_DOCKER:-}
  ALLOW_SELINUX=${SKEP_INSTALL_ALLOW_SELINUX:-}
  STORAGE_SIZE=${SKEP_INSTALL_STORAGE_SIZE:-}
  STORAGE_DEVICE=${SKEP_INSTALL_STORAGE_DEVICE:-}
  DEMO=${SKEP_INSTALL_DEMO:-}
  DRY_RUN=${SKEP_INSTALL_DRY_RUN:-}
  PURGE=''
  DELETE_VOLUMES=''
  FORCE=''
  NO_DRAIN=${SKEP_INSTALL_NO_DRAIN:-}
  YES=${SKEP_INSTALL_YES:-}
  QUIET=${SKEP_INSTALL_QUIET:-}
  VERBOSE=${SKEP_INSTALL_VERBOSE:-}
  LOG_FILE=${SKEP_INSTALL_LOG:-}
}

parse_flags() {
  from_environment
  while [ $# -gt 0 ]; do
    case $1 in
      both | server | cell | cli) value_flag --role "$1" ;;
      --role | --join | --token-file | --token | --advertise-addr | --name | --zone | --labels | --init | --from-file | \
        --endpoint | --mesh-range | --offline | --release-key | --log | --storage-size | --storage-device)
        if [ $# -lt 2 ]; then misuse "$1 requires a value"; fi
        value_flag "$1" "$2"
        shift
        ;;
      --role=* | --join=* | --token-file=* | --token=* | --advertise-addr=* | --name=* | --zone=* | --labels=* | --init=* | \
        --endpoint=* | --mesh-range=* | --from-file=* | --offline=* | --release-key=* | --log=* | \
        --storage-size=* | --storage-device=*)
        value_flag "${1%%=*}" "${1#*=}"
        ;;
      *) plain_flag "$1" ;;
    esac
    shift
  done
  check_usage
}

value_flag() {
  if [ -z "$2" ]; then misuse "$1 requires a value"; fi
  case $1 in
    --role) ROLE=$2 ;;
    --join) JOIN=$2 ;;
    --token-file) TOKEN_FILE=$2 ;;
    --token)
      if [ "$2" != - ]; then misuse "a token on the command line is visible to other users: use --token-file or --token -"; fi
      TOKEN_FILE=-
      ;;
    --advertise-addr) ADDRESS=$2 ;;
    --endpoint) ENDPOINT=$2 ;;
    --mesh-range) MESH_RANGE=$2 ;;
    --name) NAME=$2 ;;
    --zone) ZONE=$2 ;;
    --labels) LABELS=$2 ;;
    --init) INIT=$2 ;;
    --from-file) FROM_FILE=$2 ;;
    --offline) OFFLINE=$2 ;;
    --release-key) RELEASE_KEY=$2 ;;
    --storage-size) STORAGE_SIZE=$2 ;;
    --storage-device) STORAGE_DEVICE=$2 ;;
    --log) LOG_FILE=$2 ;;
  esac
}

plain_flag() {
  case $1 in
    --allow-unsigned) ALLOW_UNSIGNED=1 ;;
    --allow-reboot) ALLOW_REBOOT=1 ;;
    --firewall) FIREWALL=yes ;;
    --no-firewall) FIREWALL=no ;;
    --allow-selinux) ALLOW_SELINUX=1 ;;
    --install-docker) INSTALL_DOCKER=1 ;;
    --rejoin) REJOIN=1 ;;
    --mesh) MESH=1 ;;
    --demo) DEMO=1 ;;
    --check) MODE=check ;;
    --rollback) MODE=rollback ;;
    --force) FORCE=1 ;;
    --uninstall) MODE=uninstall ;;
    --purge) PURGE=1 ;;
    --delete-volumes) DELETE_VOLUMES=1 ;;
    --no-drain) NO_DRAIN=1 ;;
    --dry-run) DRY_RUN=1 ;;
    --yes | -y) YES=1 ;;
    --quiet | -q) QUIET=1 ;;
    --verbose | -v) VERBOSE=1 ;;
    --version) MODE=version ;;
    --help | -h) MODE=help ;;
    *) misuse "unknown option '$1'" ;;
  esac
}

check_usage() {
  case $ROLE in '' | both | server | cell | cli) ;; *) misuse "unknown role '$ROLE'" ;; esac
  case $INIT in '' | systemd | openrc | none) ;; *) misuse "--init must be systemd, openrc or none, not '$INIT'" ;; esac
  if [ -n "$PURGE" ] && [ "$MODE" != uninstall ]; then misuse "--purge requires --uninstall"; fi
  if [ -n "$FORCE" ] && [ "$MODE" != rollback ]; then misuse "--force requires --rollback"; fi
  if [ -n "$DELETE_VOLUMES" ] && [ -z "$PURGE" ]; then misuse "--delete-volumes requires --purge"; fi
  if [ -n "$DEMO" ] && [ "$MODE" = uninstall ]; then misuse "--demo cannot be used with --uninstall"; fi
  if [ -n "$FROM_FILE" ] && [ -n "$OFFLINE" ]; then misuse "use either --from-file or --offline, not both"; fi
  if [ -n "$QUIET" ] && [ -n "$VERBOSE" ]; then misuse "use either --quiet or --verbose, not both"; fi
  if [ "$ROLE" = cli ] && [ -n "$DEMO$JOIN" ]; then misuse "--demo and --join cannot be used with the cli role, which has no agent"; fi
  if [ "$ROLE" = server ] && [ -n "$DEMO" ]; then misuse "--demo cannot be used with the server role, which runs no containers"; fi
  if [ -n "$JOIN" ] && ! printf '%s' "$JOIN" | grep -qE '^([A-Za-z0-9][A-Za-z0-9.-]*|\[[0-9a-fA-F:]+\]):[0-9]{1,5}$'; then
    misuse "--join requires HOST:PORT, such as 10.0.0.11:7400"
  fi
  if [ -n "$TOKEN_FILE" ] && [ -z "$JOIN" ]; then misuse "a token requires --join HOST:PORT"; fi
  if [ -n "$REJOIN" ] && [ -z "$TOKEN_FILE" ]; then misuse "--rejoin requires --join and a new token"; fi
  if [ -n "$ADDRESS" ] && ! is_ipv4 "$ADDRESS" && ! is_ipv6 "$ADDRESS"; then
    misuse "--advertise-addr requires an IP address, such as 10.0.0.11 or fd00::11"
  fi
  case $ADDRESS in [fF][eE][89abAB]?:*) misuse "--advertise-addr requires an address that is not link-local, such as fd00::11" ;; esac
  check_mesh_usage
  if [ -n "$STORAGE_SIZE" ] && [ -n "$STORAGE_DEVICE" ]; then misuse "use either --storage-size or --storage-device, not both"; fi
  if [ -n "$STORAGE_SIZE" ] && ! printf '%s' "$STORAGE_SIZE" | grep -qiE '^[0-9]+(\.[0-9]+)?[MGT](i?B)?$'; then
    misuse "--storage-size requires a size such as 100G"
  fi
  if [ -n "$NAME" ] && ! printf '%s' "$NAME" | grep -qE '^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$'; then
    misuse "--name must start with a letter or digit and contain only letters, digits, dots, dashes and underscores"
  fi
  if [ -n "$ZONE" ] && ! printf '%s' "$ZONE" | grep -qE '^[A-Za-z0-9._-]{1,128}$'; then
    misuse "--zone can contain only letters, digits, dots, dashes and underscores"
  fi
  if [ -n "$LABELS" ] && ! printf '%s' "$LABELS" | grep -qE '^[A-Za-z0-9._/-]+=[A-Za-z0-9._-]*(,[A-Za-z0-9._/-]+=[A-Za-z0-9._-]*)*$'; then
    misuse "--labels requires NAME=VALUE,NAME=VALUE"
  fi
}

# The agent validates the values again, more strictly.
check_mesh_usage() {
  if [ "$ROLE" = cli ] && [ -n "$MESH" ]; then misuse "--mesh cannot be used with the cli role, which has no agent"; fi
  if [ -n "$MESH" ] && [ -n "$ADDRESS" ]; then misuse "with --mesh, the cluster assigns the address: use --endpoint instead of --advertise-addr"; fi
  case $ENDPOINT in
    '' | none) ;;
    *[!]0-9a-fA-F.:[]*) misuse "--endpoint requires an IP address, such as 203.0.113.5, not a hostname" ;;
    0.* | 127.* | 169.254.* | ::1 | '[::1]'*) misuse "--endpoint requires an address that other hosts can reach, not $ENDPOINT" ;;
    *:*:*) ;;
    *) is_ipv4 "${ENDPOINT%:*}" || misuse "--endpoint requires an IP address, such as 203.0.113.5 or 203.0.113.5:7403" ;;
  esac
  case $MESH_RANGE in
    '') ;;
    */[89] | */1[0-9] | */2[0-4]) is_ipv4 "${MESH_RANGE%/*}" || misuse "--mesh-range requires a range such as 10.213.0.0/16" ;;
    *) misuse "--mesh-range requires a range from /8 to /24, such as 10.213.0.0/16" ;;
  esac
}

is_ipv4() {
  printf '%s' "$1" | grep -qE '^((25[0-5]|2[0-4][0-9]|1[0-9]{2}|[1-9]?[0-9])\.){3}(25[0-5]|2[0-4][0-9]|1[0-9]{2}|[1-9]?[0-9])$'
}

# An IPv6 address has eight groups, or fewer with one "::".
is_ipv6() {
  printf '%s\n' "$1" | awk '{
    halves = split($0, half, "::")
    for (h = 1; h <= halves; h++) {
      count = split(half[h], group, ":")
      for (g = 1; g <= count; g++) if (group[g] !~ /^[0-9a-fA-F]+$/ || length(group[g]) > 4) exit 1
      groups += count
    }
    exit !(NR == 1 && (halves == 1 ? groups == 8 : halves == 2 && groups > 0 && groups < 8))
  }'
}

misuse() {
  echo "install.sh: $1. See $AGAIN --help" >&2
  exit 2
}

# Sets all paths. Tests can run alongside a real installation: SKEP_INSTALL_ROOT prefixes every path,
# SKEP_INSTALL_PORT_BASE moves the ports, and SKEP_INSTALL_INIT=none ignores systemd, as a custom root also does.
places() {
  ROOT=${SKEP_INSTALL_ROOT:-}
  PORT_BASE=${SKEP_INSTALL_PORT_BASE:-7400}
  OPT=$ROOT/opt/skep
  CURRENT=$OPT/current
  DATA=$ROOT/var/lib/skep
  RELEASES=$DATA/releases
  CONFIG=$ROOT/etc/skep/agent.yaml
  TOKEN=$ROOT/etc/skep/join-token
  STATE=$ROOT/var/lib/skep-install
  LOG=$ROOT/var/log/skep/agent.log
  RUN=$ROOT/run/skep
  LAUNCHER=$ROOT/usr/local/bin/skep
  UNIT=$ROOT/etc/systemd/system/skep.service
  OPENRC_SCRIPT=$ROOT/etc/init.d/skep
  GROUP=skep
  COMMAND=skep
  if [ -n "$ROOT" ]; then COMMAND=$LAUNCHER; fi
  # Installations on one machine share its images, so one under a custom root needs its own image name.
  DEMO_IMAGE=skep-demo/hello:1
  if [ -n "$ROOT" ]; then DEMO_IMAGE=skep-demo/hello:$PORT_BASE; fi
  KIT=$HERE
  INIT_GIVEN=$INIT
  if [ -z "$INIT" ]; then
    INIT=none
    if [ -z "$ROOT" ] && [ -d /run/systemd/system ]; then INIT=systemd; fi
    if [ -z "$ROOT" ] && [ -d /run/openrc ]; then INIT=openrc; fi
  fi
  if [ -n "$DEMO" ]; then INSTALL_DOCKER=1; fi
}

load() {
  # parts: begin (a built install.sh has them here)
  for part in say disk journal check confinement release packages engine choices join rejoin program agent service services shells mesh firewall demo rollback volumes storage uninstall; do
    if [ ! -r "$HERE/packaging/install/$part.sh" ]; then
      echo "install.sh: $HERE/packaging/install/$part.sh is missing: run install.sh from a complete checkout" >&2
      exit 1
    fi
    # shellcheck source=/dev/null # checked by itself
    . "$HERE/packaging/install/$part.sh"
  done
  # parts: end
}

install_skep() {
  begin_run
  count_steps
  step_check
  if runs_containers; then step_engine; fi
  if is_server; then step_etcd; fi
  step_program
  if [ "$ROLE" != cli ]; then step_settings; fi
  step_service
  step_agent
  step_answer
  commit_run
  if [ -n "$STORAGE_SIZE$STORAGE_DEVICE" ]; then step_storage; fi
  if [ -n "$DEMO" ]; then
    step_demo_image
    step_demo_run
  fi
  finish
}

main() {
  parse_flags "$@"
  if [ "$MODE" = help ]; then
    usage
    exit 0
  fi
  places
  load
  open_log "$*"
  case $MODE in
    version) program_version ;;
    check) check_only ;;
    rollback) rollback_skep ;;
    uninstall) uninstall_skep ;;
    install) install_skep ;;
  esac
  exit 0
}

main "$@"

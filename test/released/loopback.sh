# shellcheck shell=bash
# Shared by check.sh and skipped-release.sh: runs agents of several releases on loopback, counts checks, and cleans up.
# shellcheck disable=SC2015 # an assignment never fails
WORK=$(mktemp -d "${TMPDIR:-/tmp}/skep-kept.XXXXXX")
IMAGE=skep-kept/busybox:$$
PASSED=0 FAILED=0
declare -A PID=()
export NO_COLOR=1 SKEP_NO_INPUT=1 XDG_CONFIG_HOME=$WORK/config XDG_STATE_HOME=$WORK/state NODE_COMPILE_CACHE=$WORK/cache TZ=UTC
unset SKEP_SERVER SKEP_CONTEXT

say() { printf '== %3ss %s\n' "$SECONDS" "$*"; }
pass() { PASSED=$((PASSED + 1)); }
fail() { FAILED=$((FAILED + 1)); printf 'FAIL %s\n' "$*"; }
# expect WHAT COMMAND...: a check that it succeeds.
expect() { local what=$1; shift; if "$@" >"$WORK/last" 2>&1; then pass; else fail "$what: $(tail -n 3 "$WORK/last" | tr '\n' ' ')"; fi; }
until_ok() { local end=$((SECONDS + $1)); shift; until "$@" >"$WORK/tried" 2>&1; do [ $SECONDS -lt $end ] || { cat "$WORK/tried"; return 1; }; sleep 0.3; done; }
give_up() { fail "$*"; for log in "$WORK"/*/agent.log; do echo "--- $log"; tail -n 8 "$log"; done; exit 1; }
must() { "$@" >"$WORK/last" 2>&1 || give_up "$*: $(tail -n 4 "$WORK/last")"; }
free_ports() { # COUNT
  "$WORK/new/node" -e '
    const servers = Array.from({ length: process.argv[1] }, () => require("node:net").createServer().listen(0, "0.0.0.0"));
    Promise.all(servers.map((s) => new Promise((done) => s.once("listening", done)))).then(() => {
      console.log(servers.map((s) => s.address().port).join(" ")); servers.map((s) => s.close()); });' "$1"
}

containers() { # of this cluster that run: instance, id, when it started
  local ids; ids=$(docker ps -q --no-trunc --filter "label=skep.cluster=$CLUSTER"); [ -n "$ids" ] || return 0
  # shellcheck disable=SC2086 # a list
  docker inspect -f '{{.Name}} {{.Id}} {{.State.Pid}} {{.State.StartedAt}}' $ids | sort
}
stop() { # NAME: as a service manager does
  local pid=${PID[$1]:-}; [ -n "$pid" ] || return 0
  kill -TERM "$pid" 2>/dev/null; local end=$((SECONDS + 30))
  while kill -0 "$pid" 2>/dev/null && [ $SECONDS -lt $end ]; do sleep 0.1; done
  kill -KILL "$pid" 2>/dev/null; wait "$pid" 2>/dev/null; unset "PID[$1]"
}
start() { # NAME old|new [FLAGS]
  local name=$1 which=$2; shift 2
  # shellcheck disable=SC2086 # node and the program
  setsid ${!which} agent --config "$WORK/$name/agent.yaml" "$@" >>"$WORK/$name/agent.log" 2>&1 </dev/null &
  PID[$name]=$!
}
cleanup() {
  trap '' INT TERM; local name etcd ids
  for name in "${!PID[@]}"; do [ "$name" = docker ] || stop "$name"; done
  for etcd in "$WORK"/*/data/etcd/etcd.pid.json; do # of an agent that had to be killed
    etcd=$(grep -o '"pid": *[0-9]*' "$etcd" 2>/dev/null | grep -o '[0-9]*$') || continue
    if { tr '\0' ' ' <"/proc/$etcd/cmdline"; } 2>/dev/null | grep -qF "$WORK/"; then kill -TERM "$etcd"; fi
  done
  ids=$([ -z "${CLUSTER:-}" ] || docker ps -aq --filter "label=skep.cluster=$CLUSTER")
  # shellcheck disable=SC2086 # a list
  [ -z "$ids" ] || docker rm -f -v $ids >/dev/null
  docker image rm "$IMAGE" >/dev/null 2>&1
  stop docker
  if [ -n "${KEEP:-}" ]; then echo "kept: $WORK"; else rm -rf "$WORK"; fi
  printf '%s passed, %s failed\n' "$PASSED" "$FAILED"
}
trap 'cleanup; [ $FAILED = 0 ] && [ $PASSED -gt 0 ] || exit 1' EXIT
trap 'exit 130' INT TERM

# --- etcd and Docker ------------------------------------------------------------------------------------------------
packages() { # without starting the services that they bring
  local missing=() one policy=/usr/sbin/policy-rc.d
  for one in etcd:etcd-server dockerd:docker.io busybox:busybox-static openssl:openssl; do
    command -v "${one%:*}" >/dev/null || missing+=("${one#*:}")
  done
  [ ${#missing[@]} -gt 0 ] || return 0
  say "installing ${missing[*]}"
  [ -e $policy ] && policy= || { printf '#!/bin/sh\nexit 101\n' >$policy; chmod 755 $policy; }
  { apt-get -qq update; DEBIAN_FRONTEND=noninteractive apt-get -qq -y --no-install-recommends install "${missing[@]}"; } >"$WORK/apt.log" 2>&1 </dev/null
  local code=$?; [ -z "$policy" ] || rm -f $policy; return $code
}
own_docker() {
  export DOCKER_HOST=unix://$WORK/docker.sock
  setsid dockerd --host "$DOCKER_HOST" --data-root "$WORK/docker" --exec-root "$WORK/exec" --pidfile "$WORK/docker.pid" \
    --containerd-namespace skep-kept --containerd-plugins-namespace skep-kept-plugins >"$WORK/dockerd.log" 2>&1 </dev/null &
  PID[docker]=$!
  until_ok 30 docker version
}
packages || give_up "packages: $(tail -n 3 "$WORK/apt.log")"
docker version >/dev/null 2>&1 || own_docker || give_up "no Docker daemon: $(tail -n 5 "$WORK/dockerd.log")"

# --- the programs, as they are released -----------------------------------------------------------------------------
program() { # CHECKOUT FOLDER
  [ -x "$1/node_modules/.bin/node" ] || (cd "$1" && npm ci --no-audit --no-fund) >"$WORK/npm.log" 2>&1 || return 1
  (cd "$1" && npm run -s build -- --out "$2") >"$2.log" 2>&1 && cp "$(readlink -f "$1/node_modules/node/bin/node")" "$2/node"
}

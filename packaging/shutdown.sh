#!/bin/sh
# shutdown.sh AGENT_YAML [CONTAINER...]: stops these containers, or all of Skep's when the host shuts down.
# Each gets its own grace period. Services stop before their dependencies, and the containers of an instance stop in
# reverse start order.

# Restarting or removing the unit must not affect containers.
[ $# -gt 1 ] || [ "$(systemctl is-system-running)" = stopping ] || exit 0

engine=docker
host=$(sed -n "s/^dockerHost:[ \"']*\([^ \"']*\).*/\1/p" "$1")
case $host in
*podman*) engine=podman ;;
?*) export DOCKER_HOST="$host" ;;
esac

label() { printf '{{or (index .Config.Labels "skep.%s") "%s"}}' "$1" "$2"; }
format="$(label dependency-depth 0) $(label turn 0) $(label stop-grace-ms 10000) {{.Id}}"

shift
if [ $# -gt 0 ]; then echo "$@"; else timeout 30 "$engine" ps --quiet --filter label=skep.cluster; fi |
  xargs -r timeout 30 "$engine" inspect --format "$format" |
  sort -k1,1nr -k2,2nr | {
  stage=
  while read -r depth turn grace_ms id; do
    [ "$stage" = "$depth $turn" ] || wait
    stage="$depth $turn"
    seconds=$(((grace_ms + 999) / 1000))
    timeout $((seconds + 30)) "$engine" stop -t "$seconds" "$id" >/dev/null &
  done
  wait
}

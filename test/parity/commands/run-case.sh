#!/bin/sh
# run-case.sh compose|skep TOPIC CASE: runs one function of topics/TOPIC.sh in a new project directory.
# Facts go to standard output, and all messages of the tool to standard error. $PROGRAM is the tool's command.
tool=$1
project=$(echo "$3" | tr _ -)
image=skep-test/busybox:1
exec 3>&1 4>&2 1>&2 </dev/null

fact() { echo "$1: $(printf %s "$2" | tr '\n' '|')" >&3; }
# outcome NAME COMMAND...: records whether the command succeeds.
outcome() {
  name=$1 && shift
  if "$@"; then fact "$name" succeeds; else fact "$name" fails; fi
}
same() { if [ -z "$2" ]; then fact "$1" missing; elif [ "$2" = "$3" ]; then fact "$1" same; else fact "$1" changed; fi; }
eventually() {
  tries=400
  until "$@"; do
    [ $((tries -= 1)) -gt 0 ] || return 1
    sleep 0.3
  done
}

# services [FILE]: writes a Compose file with the services on standard input. `box`, `sharing` and `built` are idle services.
services() {
  cat >"${1:-compose.yaml}" <<END
x-idle: &idle {command: [sleep, '999'], stop_grace_period: 0s, x-skep: {update: {steadyMs: 0, watchMs: 0}}}
x-box: &box {<<: *idle, image: '$image', pull_policy: never}
x-sharing: &sharing {<<: *box, volumes: ['data:/data'], x-skep: {sharedMounts: [/data], update: {steadyMs: 0, watchMs: 0}}}
x-built: &built {<<: *idle, build: .}
volumes: {data: {}}
services:
$(sed 's/^/  /')
END
}
# sources VERSION: makes the image of `built` contain that text in /app/v.
sources() {
  echo "$1" >v
  printf 'FROM %s\nCOPY v /app/v\n' "$image" >Dockerfile
}
change() { sed -i "s/$1/$2/" compose.yaml; }

# The same operation in each tool's spelling. $global and $flags hold options for both.
# shellcheck disable=SC2086 # lists of words
if [ "$tool" = compose ]; then
  dc() { $PROGRAM ${global:-} "$@"; }
  up() { dc up -d --build "$@"; }
  run() { dc run --rm -T --build ${flags:-} "$@" | tail -n 1; }
  run_status() { dc run --rm -T --build "$@"; }
  run_deployed() { dc run --rm -T ${flags:-} "$@"; }
  config() { dc config; }
  skep_only() { :; }
  ids() { docker ps -q -f "label=com.docker.compose.project=$project" -f "label=com.docker.compose.service=$1" -f label=com.docker.compose.oneoff=False; }
  tasks() { docker ps -q -f "label=com.docker.compose.project=$project" -f label=com.docker.compose.oneoff=True; }
  clean() { dc --profile '*' down -v --remove-orphans -t 0; }
else
  dc() { $PROGRAM --yes ${global:-} "$@"; }
  up() { dc -p "$project" up "$@"; }
  run() { flags="--build ${flags:-}" run_deployed "$@"; }
  run_status() { run "$@"; }
  run_deployed() { service=$1 && shift && dc task run --like "$service" ${flags:-} -- "$@"; }
  config() { dc up --check; }
  skep_only() { echo "$1"; }
  ids() { docker ps -q -f "label=skep.guid=${project}_$1"; }
  tasks() { docker ps -q -f "label=skep.domain=$project" -f label=skep.kind=task; }
  clean() { dc down "$project" --remove-orphans -d; }
fi

# Observations ask the engine, so they are the same for both tools.
count() { ids "$1" | wc -l; }
running() { for one; do fact "$one instances" "$(count "$one")"; done; }
has() { [ "$(count "$1")" = "$2" ]; }
has_tasks() { [ "$(tasks | wc -l)" = "$1" ]; }
inside() { docker exec "$(ids "$1" | head -n 1)" sh -c "$2"; }
in_each() { for id in $(ids "$1"); do docker exec "$id" sh -c "$2"; done | sort; }
started() { docker inspect -f '{{.State.StartedAt}}' "$(ids "$1" | head -n 1)"; }
has_logged() { docker logs "$(ids "$1" | head -n 1)" 2>&1 | grep -q "$2"; }
# Prints the words that start with "line-" in the output of the logs command.
logged() { dc logs "$@" 2>&1 | tee -a /root/"$project".log | grep -o 'line-[a-z0-9]*'; cat /root/"$project".log >&4; }

# shellcheck disable=SC1090 # chosen by the caller
. "$(dirname "$0")/topics/$2.sh"
rm -rf "/root/$tool/$project" "/root/$project.log"
mkdir -p "/root/$tool/$project" && cd "/root/$tool/$project" || exit 1
"$3"
fact finished yes
clean >/dev/null 2>&1

#!/bin/sh
# Runs the tests, and needs only Node 20 or later and npm. As root on Debian or Ubuntu it installs the rest, and starts a
# Docker daemon if none answers. Elsewhere it runs what it can. It leaves nothing running or mounted.
# The last line is "N passed, N failed", with ", N skipped" when tests could not run here.
#
#     npm test                        all but the slow files of test/kit/test-files.ts
#     npm run test:slow               the slow files
#     npm test -- VITEST ARGUMENTS    chooses among all files, for example: npm test -- --project e2e
set -eu

cd "$(dirname "$0")/.."
PATH=$PWD/node_modules/.bin:$PATH:/usr/local/sbin:/usr/sbin:/sbin
export PATH

# /var/tmp first: in a container /tmp may be small; the daemon's data goes here too.
work=$(mktemp -d "${TMPDIR:-/var/tmp}/skep-test.XXXXXX")
# The TMPDIR of the tests, by which sweep.sh knows what they started.
run=$(mktemp -d "${TMPDIR:-/tmp}/skep-run-XXXXXX")
# Some tests run an agent as another user.
chmod 711 "$run"
runner=
dockerd=

say() { printf '==> %s\n' "$*"; }

# alive PID: whether the process exists and is not a zombie.
alive() {
  [ -r "/proc/$1/stat" ] && ! grep -q '^[0-9]* (.*) Z ' "/proc/$1/stat" 2>/dev/null
}

# stop SECONDS TARGET: TERM, then KILL after so many seconds. A negative target is a process group.
stop() {
  kill -s TERM -- "$2" 2>/dev/null || return 0
  tenths=$(($1 * 10))
  while [ "$tenths" -gt 0 ] && kill -s 0 -- "$2" 2>/dev/null; do
    case $2 in -*) ;; *) alive "$2" || break ;; esac
    tenths=$((tenths - 1))
    sleep 0.1
  done
  kill -s KILL -- "$2" 2>/dev/null || true
}

cleanup() {
  trap '' HUP INT TERM
  if [ -n "$runner" ]; then stop 5 "-$runner"; fi
  sh scripts/sweep.sh "$run"
  if [ -n "$dockerd" ]; then stop_dockerd; fi
  rm -rf "$work" 2>/dev/null || true
}

# result PASSED FAILED SKIPPED
result() {
  printf '%s passed, %s failed' "$1" "$2"
  if [ "$3" -gt 0 ]; then printf ', %s skipped' "$3"; fi
  printf '\n'
  if [ "$2" -gt 0 ] || [ "$1" -eq 0 ]; then exit 1; fi
  exit 0
}

give_up() {
  printf 'scripts/test.sh: %s\n' "$*" >&2
  result 0 1 0
}

trap cleanup EXIT
trap 'exit 129' HUP
trap 'exit 130' INT
trap 'exit 143' TERM

# shellcheck source=/dev/null
. scripts/test/packages.sh
# shellcheck source=/dev/null
. scripts/test/docker.sh

# Installs what is missing, if Docker can run here. Sets SKEP_TEST_LACKS to what is still missing then.
prepare_machine() {
  lacks=
  wanted=$(missing_packages)
  if ! has_full_root; then
    lacks=root
    say 'Containers and mounts need the full rights of root, so this run installs no system package.'
  elif has_program dockerd && has_program docker && has_program iptables && ! ensure_docker; then
    lacks=Docker
    say 'So this run installs no system package.'
  elif [ -n "$wanted" ] && has_program apt-get; then
    say "It installs these Debian packages, and starts none of their services: $wanted"
    if [ -t 0 ]; then say 'It begins in 5 seconds. Ctrl-C stops it.' && sleep 5; fi
    apt_install "$wanted"
    # Since Debian 13, the client is a separate package.
    has_program docker || apt_install docker-cli
  fi
  if [ -z "$lacks" ] && ! ensure_docker; then lacks=Docker; fi

  SKEP_TEST_LACKS=$(echo "$lacks $(missing_programs)" | xargs)
  export SKEP_TEST_LACKS
  if [ -z "$SKEP_TEST_LACKS" ]; then
    say "Docker $(docker version --format '{{.Server.Version}}'), $(etcd --version | head -n 1)"
    sh scripts/test-image.sh skep-test/busybox:1 || give_up 'could not make the test image'
  elif [ -n "${SKEP_TEST_STRICT:-}" ]; then
    give_up "every test must run, but this machine lacks: $SKEP_TEST_LACKS"
  else
    say "It skips the tests that need: $SKEP_TEST_LACKS"
  fi
}

check_shell_scripts() {
  if ! has_program shellcheck; then
    echo '1 skipped in the shell scripts: they need shellcheck'
    skipped=$((skipped + 1))
    return 0
  fi
  for script in install.sh scripts/*.sh scripts/test/*.sh test/rig/*.sh test/released/*.sh bin/skep .ci/run; do
    if shellcheck -x "$script"; then
      passed=$((passed + 1))
    else
      echo "FAIL shellcheck $script"
      failed=$((failed + 1))
    fi
  done
}

# Runs in its own session, so that leftover processes can be stopped with it. vitest.config.ts decides what runs in
# parallel.
run_vitest() {
  export SKEP_SIM_SEEDS="${SKEP_SIM_SEEDS:-32}"
  TMPDIR=$run SKEP_TEST_RUN=$work setsid vitest run --reporter=minimal --reporter=./scripts/test/progress.ts \
    --reporter=json --outputFile.json="$work/report.json" "$@" </dev/null &
  runner=$!
  status=0
  wait "$runner" || status=$?
  stop 5 "-$runner"
  runner=
  mkdir -p node_modules/.cache
  cp "$work/report.json" node_modules/.cache/test-report.json 2>/dev/null || true
  counts=$(node scripts/test/counts.ts "$work/report.json" "$status") || counts='0 1 0'
  # shellcheck disable=SC2086 # three numbers
  set -- $counts
  passed=$1
  failed=$2
  skipped=$3
}

SKEP_TEST_PART=
if [ $# -eq 0 ]; then
  SKEP_TEST_PART=quick
  # shellcheck disable=SC2034,SC2154 # both belong to packages.sh
  programs=$basic_programs
  say 'Running the fast tests. For the rest: npm run test:slow'
elif [ "$1" = --slow ]; then
  shift
  SKEP_TEST_PART=slow
  say 'The slow tests take up to an hour on two idle cores.'
fi
export SKEP_TEST_PART

prepare_machine
npm_packages
run_vitest "$@"
if [ "$SKEP_TEST_PART" = slow ]; then check_shell_scripts; fi
cleanup
result "$passed" "$failed" "$skipped"

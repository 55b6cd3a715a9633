# shellcheck shell=sh disable=SC2034,SC2153 # the parts share their variables; install.sh loads them all
# The demo: builds an image without a network, and runs three instances of it. If it fails, only the demo is undone.
# It also prints the last lines of an installation.

step_demo_image() {
  step 'Building the demo image' 11
  if "$ENGINE" image inspect "$DEMO_IMAGE" >/dev/null 2>&1; then
    step_ok "$DEMO_IMAGE already exists"
    return 0
  fi
  if ! static_busybox && change 'apt-get install busybox-static'; then
    have apt-get || fail 'statically linked busybox not found' 'put one on PATH as busybox'
    apt_install package busybox-static
    note 'installed busybox-static'
  fi
  if change "build $DEMO_IMAGE locally from busybox"; then
    made demo-image "$ENGINE"
    DEMO_UNDO=1
    quietly sh "$KIT/packaging/demo-image.sh" "$ENGINE" "$DEMO_IMAGE" ||
      fail 'the demo image could not be built' 'fix the error above, then run this again' "$WORK/step.log"
  fi
  step_ok "$DEMO_IMAGE"
}

# Uses the last match, as demo-image.sh does. In BusyBox's own shell, `command -v` does not return a path.
static_busybox() {
  box=
  for folder in /bin /usr/bin /usr/local/bin; do
    if [ -x "$folder/busybox" ]; then box=$folder/busybox; fi
  done
  [ -n "$box" ] && ! ldd "$(readlink -f "$box")" >/dev/null 2>&1
}

step_demo_run() {
  step 'Starting three instances of hello' 11
  if [ -n "$DRY_RUN" ]; then
    if [ ! -x "$CURRENT/node" ] || [ -z "$(hello_state)" ]; then change 'run hello' || true; fi
    step_ok
    return 0
  fi
  if [ -n "$(hello_state)" ]; then
    revive_hello
    return 0
  fi
  change 'run hello'
  DEMO_UNDO=2
  if ! quietly timeout 150 "$CURRENT/node" "$CURRENT/skep.mjs" --server "$(setting socket "$RUN/skep.sock")" \
    run hello "$DEMO_IMAGE" -n 3 -p 8080 -e DEMO_NAME=hello --check http:8080/ -m 32 --timeout 120s; then
    skep why hello >>"$WORK/step.log" 2>&1 || true
    fail 'hello is not running' "fix the error above, then run this again; for details: $LAUNCHER why hello" "$WORK/step.log"
  fi
  DEMO_UNDO=
  step_ok
}

# hello_state: such as "2/3 starting", or nothing if the service does not exist. Matches the full name, because "skep ps
# hello" would also find hello-world.
hello_state() { skep ps 2>/dev/null | awk '$1 == "hello" { print $2, $3 }'; }

hello_runs() {
  ready=$(hello_state | cut -d ' ' -f 1)
  [ "${ready%/*}" = "${ready#*/}" ] && [ "${ready:-0/0}" != 0/0 ]
}

hello_runs_or_crashed() { hello_runs || hello_state | grep -q crashed; }

# An existing hello service may be stopped, or may have crashed while its image was missing.
revive_hello() {
  case $(hello_state) in
    0/0*)
      change 'start three instances of hello, which was stopped'
      quietly skep scale hello 3 --timeout 120s || true
      ;;
    *) within 120 hello_runs_or_crashed || true ;;
  esac
  if hello_state | grep -q crashed; then
    change 'restart hello, which crashed'
    quietly skep restart hello --max-parallel 3 --ready-within 120s || true
  fi
  if ! within 10 hello_runs; then
    skep why hello >"$WORK/step.log" 2>&1 || true
    fail "hello is not running: $(hello_state)" \
      "fix the error above, then run this again; to start over: $COMMAND rm hello" "$WORK/step.log"
  fi
  step_ok "$(hello_state)"
}

undo_demo() {
  if [ "$DEMO_UNDO" = 2 ]; then skep rm hello --yes >/dev/null 2>&1; fi
  remove_demo_image
  echo '  Rolled back: the demo was removed.' >&2
}

remove_demo_image() {
  engine=$(all_made demo-image | tail -n 1)
  if [ -z "$engine" ]; then return 0; fi
  if "$engine" image inspect "$DEMO_IMAGE" >/dev/null 2>&1; then
    quietly "$engine" image rm "$DEMO_IMAGE" || note "could not remove image $DEMO_IMAGE: $(tail -n 1 "$WORK/step.log")"
  fi
  forget demo-image "$engine"
}

# Prints the result and the next commands to run.
finish() {
  if [ -n "$DRY_RUN" ]; then
    if [ -n "$CHANGED" ]; then echo 'Nothing was changed: this was a dry run.'; else echo 'Nothing to do.'; fi
    return 0
  fi
  # The work is done, so exit silently if the reader closes the pipe, as `| head` does.
  COMMITTED=
  rm -rf "$WORK"
  trap - PIPE
  echo
  next=next_without_demo
  if [ -n "$DEMO" ]; then
    show "$COMMAND ps"
    show "$COMMAND ps hello"
    next=next_with_demo
  elif [ "$ROLE" = cli ]; then
    next=next_of_command
  elif set_as_cell && ! has_api; then
    next=next_of_cell
  else
    show "$COMMAND status"
  fi
  if [ -z "$CHANGED" ]; then
    echo "Nothing to do: $RELEASE is already installed."
  else
    echo "Skep $(program_version) is installed."
  fi
  echo
  "$next"
}

show() {
  echo "\$ $1"
  # shellcheck disable=SC2086 # words
  skep ${1#"$COMMAND"} || true
  echo
}

next_with_demo() {
  address=$(skep ps hello 2>/dev/null | grep -oE '127\.[0-9.]+:[0-9]+' | head -n 1) || address=
  fetch=curl
  have curl || fetch='busybox wget -qO-'
  echo 'Next steps:'
  if [ -n "$address" ]; then hint "$fetch http://$address/" 'send a request to an instance'; fi
  hint "$COMMAND logs -f hello" 'follow the logs of all instances'
  hint "$COMMAND scale hello 5" 'start two more'
  hint "$COMMAND exec -it hello/0 -- sh" 'open a shell in the first one'
  hint "$COMMAND rm hello" 'remove the demo'
  hint "${SUDO}$CURRENT/install.sh --uninstall" 'uninstall (--purge also deletes data)'
}

next_without_demo() {
  echo 'Next steps:'
  hint "$COMMAND run web nginx:1.27 -n 3 -p 80" 'run three instances of an image'
  hint "$COMMAND --help" 'list all commands, with examples'
  hint "${SUDO}$CURRENT/install.sh --demo" 'run a demo that needs no registry'
  next_of_every_host
}

next_of_every_host() {
  if [ -n "$(release_before "$RELEASE")" ]; then
    hint "${SUDO}$CURRENT/install.sh --rollback" 'roll back to the previous release'
  fi
  hint "${SUDO}$CURRENT/install.sh --uninstall" 'uninstall (--purge also deletes data)'
}

# A host that is only a cell cannot report the cluster's status.
next_of_cell() {
  echo "This host is in the cluster as $(setting name host). Manage it from one of the servers."
  echo "Next steps, on a server${JOIN:+, such as ${JOIN%:*}}:"
  hint 'skep hosts' 'list all hosts, including this one'
  hint 'skep run web nginx:1.27 -n 3 -p 80' 'run three instances of an image'
  echo 'On this host:'
  next_of_every_host
}

next_of_command() {
  echo 'Next steps:'
  hint 'skep user add NAME --file NAME.json' 'on a server: create a user, then copy the file here'
  hint "$COMMAND ctx add NAME.json --name prod" 'here: import the credentials'
  hint "$COMMAND ctx use prod" 'here: make it the default'
  next_of_every_host
}

hint() { printf '  %-46s %s\n' "$1" "$2"; }

/**
 * The script that a container with steps gets, along with the host's static busybox. It makes no decisions. Its `init`
 * is the first process: it forwards output and signals, then exits or execs the container's own command.
 * A container keeps the script it was created with, so later agents must stay compatible with these verbs.
 */

export const toolsPath = '/.skep/bin';
/** A tmpfs with one directory per step, each created only once. */
export const statePath = '/.skep/run';

/** Builds the command line that runs one of the script's verbs. */
export const runnerCommand = (...words: readonly string[]): string[] => [
  `${toolsPath}/busybox`,
  'sh',
  `${toolsPath}/steps.sh`,
  ...words,
];

// Variables are prefixed with `skep_`, because assigning to one of the container's variables would change it for child
// processes.
export const runnerScript = `skep_box=${toolsPath}/busybox
skep_state=${statePath}
skep_init=$skep_state/init

box() { "$skep_box" "$@"; }
fail() { printf '%s\\n' "$2" >&2; exit "$1"; }

# cat would use sendfile, which locks a pipe while it waits for a socket.
pass() { exec "$skep_box" dd bs=65536 2>/dev/null; }

# soon TRIES COMMAND...: tries the command every 10 ms until it succeeds.
soon() {
  skep_tries=$1
  shift
  until "$@"; do
    [ $((skep_tries -= 1)) -gt 0 ] || return 1
    box usleep 10000
  done
}

has_init() { [ -p "$skep_init/orders" ]; }
has_init_later() { box sleep 1 && has_init; }
await_init() { soon 200 has_init || soon 20 has_init_later || fail 1 'its first process does not answer'; }

# The watcher of a step holds this pipe open.
await_step() { [ ! -p "$1/alive" ] || { read -r skep_line <&6; } 7<>"$1/alive" 6<"$1/alive" 7>&-; }

# The shell drops variables with names such as discovery.type, so they travel under other names.
pack_variables() {
  export skep_odd=0
  while IFS= read -r -d '' skep_line; do
    case \${skep_line%%=*} in
      [0-9]* | *[!A-Za-z0-9_]*) export "skep_odd_$((skep_odd += 1))=$skep_line" ;;
    esac
  done </proc/self/environ
}

# The shell would prefer a program of busybox to that of the image, so this searches PATH itself.
# An image without sh gets that of busybox.
launch() {
  [ $# -gt 0 ] || fail 127 'skep: the image has no command, and none was given'
  skep_program=$1 skep_rest=$PATH:
  shift
  while [ "\${skep_program#*/}" = "$skep_program" ]; do
    if [ -z "$skep_rest" ] && [ "$skep_program" = sh ]; then
      set -- sh "$@"
      skep_program=$skep_box
      break
    fi
    [ -n "$skep_rest" ] || fail 127 "skep: \${skep_program%% *}: executable file not found in \\$PATH"
    skep_file=\${skep_rest%%:*}/$skep_program skep_rest=\${skep_rest#*:}
    if [ -f "$skep_file" ] && [ -x "$skep_file" ]; then skep_program=$skep_file; fi
  done
  [ -e "$skep_program" ] || fail 127 "skep: \${skep_program%% *}: no such file or directory"
  set -- "$skep_program" "$@"
  if [ "$skep_odd" -gt 0 ]; then
    for skep_at in $(box seq "$skep_odd"); do
      eval "set -- \\"\\$skep_odd_$skep_at\\" \\"\\$@\\"; unset skep_odd_$skep_at"
    done
    set -- "$skep_box" env -- "$@"
  fi
  unset skep_odd SHLVL
  exec "$@"
}

# forward SIGNAL [MARK]: to each step, or to each that has this file.
forward() {
  for skep_pipe in "$skep_state"/[0-9]*/signals; do
    [ ! -p "$skep_pipe" ] || [ ! -e "\${skep_pipe%/*}/$2" ] || echo "$1" 1<>"$skep_pipe"
  done
}

is_drained() { ! kill -0 "$skep_out" && ! kill -0 "$skep_err"; } 2>/dev/null

# A step may have left a process that still writes. Its output still reaches the log.
drain() {
  exec 3>&- 4>&- 5>&-
  soon 100 is_drained
}

stop() {
  : >"$skep_init/stopping"
  forward "$1"
  for skep_step in "$skep_state"/[0-9]*; do
    await_step "$skep_step" &
    while kill -0 $! 2>/dev/null; do wait $!; done
  done
  drain
  exit 143
}

# init STOP_SIGNAL COMMAND...
do_init() {
  box mkdir -m 755 "$skep_init" && box mkfifo -m 666 "$skep_init/out" "$skep_init/err" || exit 1
  exec 4<>"$skep_init/out" 5<>"$skep_init/err"
  pass <"$skep_init/out" 4>&- 5>&- &
  skep_out=$!
  pass <"$skep_init/err" >&2 4>&- 5>&- &
  skep_err=$!
  for skep_name in INT QUIT; do trap "forward $skep_name" $skep_name; done
  for skep_name in HUP USR1 USR2 WINCH; do trap "forward $skep_name reloads" $skep_name; done
  for skep_name in TERM "$1"; do command trap 'stop '"$skep_name" "$skep_name" 2>/dev/null; done
  shift
  box mkfifo -m 600 "$skep_init/new" && exec 3<>"$skep_init/new" && box mv "$skep_init/new" "$skep_init/orders"
  # Only wait collects the processes that steps leave behind, and a signal ends it at once.
  until [ -s "$skep_init/order" ]; do
    if [ -z "$skep_reader" ] || ! kill -0 "$skep_reader" 2>/dev/null; then
      { read -r skep_line <&3 && echo "$skep_line" >"$skep_init/order"; } &
      skep_reader=$!
    fi
    wait "$skep_reader"
  done
  read -r skep_order <"$skep_init/order"
  drain
  [ "$skep_order" = command ] || exit "$skep_order"
  pack_variables
  launch "$@"
}

# end command|STATUS
do_end() { await_init && echo "$1" 1<>"$skep_init/orders"; }

# say out|err TEXT
do_say() { await_init && printf '%s\\n' "$2" 1<>"$skep_init/$1"; }

# run STEP DIRECTORY NOFILE [quiet|aside],[reloads] COMMAND...: starts the step unless it has begun, and prints its exit status.
do_run() {
  await_init
  skep_step=$skep_state/$1
  if [ ! -e "$skep_init/stopping" ] && box mkdir -m 755 "$skep_step" 2>/dev/null; then
    case $4 in *,reloads) : >"$skep_step/reloads" ;; esac
    box mkfifo -m 666 "$skep_step/alive" "$skep_step/signals"
    pack_variables
    # The second setsid forks. A job of the shell would ignore SIGINT and SIGQUIT for ever.
    box setsid "$skep_box" setsid "$skep_box" sh "$0" watch "$@" </dev/null \\
      7<>"$skep_step/alive" 8<>"$skep_step/signals" >"$skep_init/out" 2>"$skep_init/err"
  fi
  [ -d "$skep_step" ] || fail 1 'the container takes no more steps'
  await_step "$skep_step"
  if soon 200 test -s "$skep_step/status"; then box cat "$skep_step/status"; else echo lost; fi
}

relay_signals() {
  soon 3000 test -s "$skep_step/pid" && read -r skep_pid <"$skep_step/pid" || return
  while read -r skep_name <&8; do
    [ "$skep_name" != TERM ] || : >"$skep_step/cancelled"
    if [ "$skep_name" = KILL ]; then kill -KILL "-$skep_pid"; else kill "-$skep_name" "$skep_pid"; fi
  done
}

do_watch() {
  skep_step=$skep_state/$1
  case $4 in
    quiet*) exec >/dev/null 2>&1 ;;
    aside*) exec >&2 ;;
  esac
  exec 9>&2 2>/dev/null
  relay_signals >/dev/null 7>&- 9>&- &
  (exec "$skep_box" setsid "$skep_box" sh "$0" start "$@" 2>&9 7>&- 8>&- 9>&-)
  skep_status=$?
  kill -KILL $!
  wait
  # A shell that is cancelled leaves its child running.
  if [ -e "$skep_step/cancelled" ] && read -r skep_pid <"$skep_step/pid"; then kill -KILL "-$skep_pid"; fi
  echo "$skep_status" >"$skep_step/status"
}

do_start() {
  echo $$ >"$skep_state/$1/pid"
  [ -z "$2" ] || cd "$2" 2>/dev/null || fail 126 "skep: cannot enter the directory $2"
  [ -z "$3" ] || ulimit -n "$3" 2>/dev/null || fail 126 "skep: cannot allow $3 open files"
  shift 4
  launch "$@"
}

# signal STEP NAME: a step that has not begun never will.
do_signal() {
  skep_step=$skep_state/$1
  if box mkdir -m 755 "$skep_step" 2>/dev/null; then echo 143 >"$skep_step/status"; fi
  [ -s "$skep_step/status" ] || { soon 200 test -p "$skep_step/signals" && echo "$2" 1<>"$skep_step/signals"; }
}

# claim STEP: prints "first" only once.
do_claim() { if box mkdir -m 755 "$skep_state/$1" 2>/dev/null; then echo first; fi; }

# directory PATH: makes it, or prints the user who cannot write there.
do_directory() { box mkdir -p "$1" 2>/dev/null && [ -w "$1" ] || echo "$(box id -u):$(box id -g)"; }

# give PATH OWNER: as root. Only an empty directory changes its owner, and none behind a link or on a mount.
do_give() {
  box mkdir -p "$1" && cd -P "$1" || exit 1
  [ "$PWD" = "$1" ] && [ -z "$(box ls -A)" ] && ! box grep -qF " $1 " /proc/self/mounts || exit 0
  # In the container of another user, root has no capabilities. It has the user's group.
  box chown "$2" . 2>/dev/null || { box chgrp "\${2#*:}" . && box chmod g+rwx .; }
}

# links PATH: fails if a line of its input names a link below PATH. tar replaces a link to a file, but enters one to a directory.
do_links() {
  while IFS= read -r skep_line; do
    [ ! -L "$1/$skep_line" ] || fail 1 "$1/$skep_line is a link, and Skep unpacks nothing through a link"
  done
}

do_unpack() { exec "$skep_box" tar -x -o -f - -C "$1"; }

do_read() {
  [ ! -d "$1" ] || fail 1 "$1 is a directory: pack it into one file first"
  [ -f "$1" ] || fail 1 "there is no file $1"
  exec "$skep_box" cat "$1"
}

# connect HOST PORT: prints a plus sign when it is connected. nc gives the socket to relay as input and output.
do_connect() { exec "$skep_box" nc -w 15 "$1" "$2" -e "$skep_box" sh "$0" relay 3<&0 4>&1; }

do_relay() {
  printf + >&4
  exec 5<&0 2>/dev/null
  pass <&5 >&4 &
  skep_reader=$!
  { (pass <&3) && kill "$skep_reader"; } 4>&- &
  wait "$skep_reader"
}

skep_verb=$1
shift
"do_$skep_verb" "$@"
`;

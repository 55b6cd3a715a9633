# shellcheck shell=sh disable=SC2034,SC2153 # the parts share their variables; install.sh loads them all
# Starts, stops and queries the agent: skep.service under systemd, or a process with a PID file if there is no init
# system.

PID_FILE=$RUN/agent.pid
# The agent records its cluster here: see src/daemon/membership.ts.
MEMBERSHIP=$STATE/cluster-id

# setting KEY DEFAULT: a top-level setting of the agent's file.
setting() {
  found=
  if [ -f "$CONFIG" ]; then
    found=$(sed -n "s/^$1:[[:space:]]*\"\{0,1\}\([^\"#[:space:]]*\).*/\1/p" "$CONFIG" | head -n 1)
  fi
  printf '%s' "${found:-$2}"
}

data_folder() { setting dataDir "$DATA"; }

# skep ARGS...: runs the installed CLI against this host's agent, regardless of the environment.
skep() {
  SKEP_SERVER=$(setting socket "$RUN/skep.sock") NODE_COMPILE_CACHE=$CURRENT/cache \
    "$CURRENT/node" "$CURRENT/skep.mjs" "$@" 9>&-
}

# has_api: whether this host's agent serves the API, which only servers do.
has_api() { skep status >/dev/null 2>&1; }

agent_pid() {
  case $INIT in
    systemd) pid=$(systemctl show -p MainPID --value skep.service 2>/dev/null) || pid= ;;
    # The pid file names the supervisor. The agent is its child.
    openrc) pid=$(child_of "$(cat "$PID_FILE" 2>/dev/null)") || pid= ;;
    *) pid=$(cat "$PID_FILE" 2>/dev/null) || pid= ;;
  esac
  case $pid in '' | 0 | *[!0-9]*) return 1 ;; esac
  # The PID may have been reused.
  case $(readlink "/proc/$pid/exe" 2>/dev/null) in
    "$RELEASES"/*) printf '%s' "$pid" ;;
    *) return 1 ;;
  esac
}

child_of() {
  if [ -n "$1" ]; then cut -d ' ' -f 1 "/proc/$1/task/$1/children" 2>/dev/null; fi
}

agent_runs() { agent_pid >/dev/null; }

# agent_is_of_current: whether the agent is running from the current release.
agent_is_of_current() {
  pid=$(agent_pid) && [ "$(readlink "/proc/$pid/exe")" = "$(readlink -f "$CURRENT")/node" ]
}

start_agent() {
  AGENT_STARTED=$(date +%s)
  case $INIT in
    systemd)
      quietly systemctl restart skep.service
      return
      ;;
    openrc)
      quietly rc-service skep restart
      return
      ;;
  esac
  make_folder "$RUN" 755
  make_folder "$(dirname "$LOG")" 755
  printf -- '--- %s: install.sh is starting the agent\n' "$(date)" >>"$LOG"
  # The agent gets a session of its own. It must not inherit the lock, nor our ignored signals.
  # shellcheck disable=SC2046 # flags without blanks, or none
  (
    trap - HUP INT TERM PIPE
    cd / || exit
    MALLOC_ARENA_MAX=2 NODE_OPTIONS=--max-semi-space-size=4 PATH=$CURRENT:$PATH exec setsid \
      "$CURRENT/node" "$CURRENT/skep.mjs" agent --config "$CONFIG" $(agent_flags) >>"$LOG" 2>&1 </dev/null 9>&-
  ) &
  echo $! >"$PID_FILE"
}

# announce_restart: extends the cell's lease to 90 s, so that a slow host is not marked as lost during the restart. The
# agent exits only once the servers have confirmed it. Older agents ignore this signal.
announce_restart() {
  if runs_containers && pid=$(agent_pid); then kill -s URG "$pid" 2>/dev/null || true; fi
}

# Stops the agent and then its etcd. Containers keep running.
stop_agent() {
  if [ "$INIT" = systemd ]; then
    if [ -f "$UNIT" ]; then systemctl stop skep.service >/dev/null 2>&1 || true; fi
  elif [ "$INIT" = openrc ]; then
    if [ -f "$OPENRC_SCRIPT" ]; then rc-service skep stop >/dev/null 2>&1 || true; fi
  elif agent_runs; then
    end_process "$(agent_pid)" 60
  fi
  rm -f "$PID_FILE"
}

# end_process PID SECONDS: sends SIGTERM, waits, then sends SIGKILL.
end_process() {
  kill "$1" 2>/dev/null || return 0
  within "$2" process_ended "$1" || kill -s KILL "$1" 2>/dev/null || true
}

process_ended() { [ ! -r "/proc/$1/stat" ] || grep -q '^[0-9]* (.*) Z ' "/proc/$1/stat" 2>/dev/null; }

# Stops Skep's etcd if it is still running without its agent.
stop_left_etcd() {
  # The brackets keep grep from finding itself.
  grep -lz -e "^--data-dir[=]$(data_folder)/etcd/" /proc/[0-9]*/cmdline 2>/dev/null | cut -d / -f 3 |
    while read -r pid; do end_process "$pid" 15; done
}

# The last lines of the agent's log, in $WORK/agent.log.
agent_log_tail() { agent_log_since_start | tail -n 20 >"$WORK/agent.log" || true; }

# The flags of the agent: the file with the join token, if there is one.
agent_flags() {
  if [ -f "$TOKEN" ]; then printf -- '--token-file %s' "$TOKEN"; fi
}

# The role cli has no agent, so this only switches to the new release.
step_agent() {
  if [ "$ROLE" = cli ]; then
    step 'Activating the CLI' 7
    if [ "$BEFORE" != "$RELEASE" ] && change "point $CURRENT at $RELEASE"; then
      undo_by point "$BEFORE"
      point_current "$RELEASE"
    fi
    step_ok
    return 0
  fi
  step 'Starting the agent' 9
  drop_certificates
  wanted_stamp="$RELEASE $CONFIG_SUM $UNIT_SUM"
  if [ "$(current_release)" = "$RELEASE" ] && agent_is_current; then
    step_ok "already running, pid $(agent_pid)"
    return 0
  fi
  if change "point $CURRENT at $RELEASE and start the agent"; then
    undo_by point "$BEFORE"
    point_current "$RELEASE"
    record_older_membership
    journal_new_data
    undo_by agent-started
    set_started_aside
    announce_restart
    if [ "$INIT" != systemd ]; then stop_agent; fi
    start_agent || {
      cp "$WORK/step.log" "$WORK/start.log"
      agent_log_tail
      cat "$WORK/start.log" >>"$WORK/agent.log"
      fail "$INIT could not start the skep service" 'for details: systemctl status skep, rc-service skep status' "$WORK/agent.log"
    }
  fi
  step_ok
}

# Agents before 0.5.0 did not record their cluster. This runs only once, so that an operator can delete the record.
record_older_membership() {
  if [ -e "$MEMBERSHIP" ] || was_made record cluster-id; then return 0; fi
  # When an interrupted upgrade resumes, the old agent's version is in started.skep-before.
  if ! grep -qs '^0\.[1-4]\.' "$STATE/started" "$STATE/started.skep-before"; then return 0; fi
  cluster_id >"$WORK/cluster-id"
  write_file "$WORK/cluster-id" "$MEMBERSHIP" 644
  made record cluster-id
}

# A failed run deletes the data that it created, but must never delete data on a disk that was mounted in the meantime.
journal_new_data() {
  if has_state "$(data_folder)"; then return 0; fi
  # This unit waits for the data disk.
  if [ "$INIT" = systemd ]; then quietly timeout 120 systemctl start skep-shutdown.service || true; fi
  if has_state "$(data_folder)"; then return 0; fi
  if [ -e "$MEMBERSHIP" ]; then undo_by data-missing; else undo_by data "$(data_folder)"; fi
}

# The data folder also holds the releases, which are not part of the cluster's state.
has_state() { [ -n "$(find "$1" -mindepth 1 -maxdepth 1 ! -name releases 2>/dev/null | head -n 1)" ]; }

# Keep the keys of an unanswered join. The server may have accepted it, and the token can then be reused only with these
# keys.
remove_state() {
  find "$1" -mindepth 1 -maxdepth 1 ! -name releases ! -name volumes ! -name pki -exec rm -rf -- {} + 2>/dev/null || true
  if [ ! -f "$1/pki/joining.json" ] || [ -n "${ended:-}" ]; then rm -rf -- "$1/pki"; fi
}

agent_is_current() {
  [ "$(cat "$STATE/started" 2>/dev/null)" = "$wanted_stamp" ] && agent_runs &&
    [ "$(readlink "/proc/$(agent_pid)/exe")" = "$RELEASE_PATH/node" ]
}

step_answer() {
  if [ "$ROLE" = cli ]; then return 0; fi
  step 'Waiting for the cluster' 9
  if [ -n "$DRY_RUN" ]; then
    step_ok
    return 0
  fi
  restarts_before=$(restarts)
  ended=
  cut_off=
  if ! within 90 answered_or_ended || [ -n "$ended$cut_off" ]; then
    if [ -n "$cut_off" ]; then fail "$cut_off" "$(mesh_cut_off hint). Then run this again"; fi
    agent_log_tail
    if [ -z "$ended" ] && [ -n "$(etcd_down hint)" ]; then
      fail "etcd did not start within 90 s: $(etcd_down reason)" "$(etcd_down hint)"
    fi
    reason='the agent exited'
    if [ -z "$ended" ]; then reason="the cluster did not respond within 90 s: $(head -n 1 "$WORK/status")"; fi
    fail "$reason" "fix the error in the agent log (configuration: $CONFIG), then run this again" "$WORK/agent.log"
  fi
  printf '%s\n' "$wanted_stamp" >"$WORK/started"
  if ! same_file "$WORK/started" "$STATE/started"; then write_file "$WORK/started" "$STATE/started" 644; fi
  if [ "$BEFORE" != "$RELEASE" ]; then warm_up; fi
  step_ok "agent pid $(agent_pid)"
}

# etcd_down FIELD: from the line etcd.down, if the agent's log ends with one. The agent repeats it at each try.
etcd_down() {
  tail -n 3 "$WORK/agent.log" | grep -F '"msg":"etcd.down"' | tail -n 1 |
    sed -nE 's/.*"'"$1"'":"(([^"\\]|\\.)*)".*/\1/p' | sed 's/\\"/"/g'
}

answered_or_ended() {
  if cluster_answers; then return 0; fi
  if has_mesh && cut_off=$(mesh_cut_off reason) && [ -n "$cut_off" ]; then return 0; fi
  # systemd restarts the agent after two seconds unless its settings are invalid, so limit the number of restarts.
  if [ "$INIT" = systemd ]; then
    if [ $(($(restarts) - restarts_before)) -ge 2 ] || systemctl is-failed --quiet skep.service; then ended=1; fi
  elif [ "$INIT" = openrc ]; then
    agent_runs || ended=1
  # This is our own child process, which may not have started the agent yet on a busy machine.
  elif process_ended "$(cat "$PID_FILE")"; then
    ended=1
  fi
  [ -n "$ended" ]
}

# How many times systemd has restarted the agent automatically.
restarts() {
  count=
  if [ "$INIT" = systemd ]; then count=$(systemctl show -p NRestarts --value skep.service); fi
  printf '%s' "${count:-0}"
}

# Whether the cluster has a leader and this host is registered. If not, $WORK/status has the reason. A host that is only
# a cell has no API to query.
cluster_answers() {
  if set_as_cell; then
    cell_registered
    return
  fi
  timeout 15 "$CURRENT/node" "$CURRENT/skep.mjs" --server "$(setting socket "$RUN/skep.sock")" status -o json \
    >"$WORK/status.json" 2>"$WORK/status" 9>&- || {
    # A fallback message, in case the command printed nothing.
    asked=$?
    case $asked in
      124) echo 'the agent did not respond to "skep status" within 15 s' ;;
      *) echo "\"skep status\" exited with status $asked" ;;
    esac >>"$WORK/status"
    return 1
  }
  if ! grep -q '^  "leader": {' "$WORK/status.json"; then
    echo 'the cluster has no leader yet' >"$WORK/status"
    return 1
  fi
  if runs_containers && grep -q '^    "present": 0' "$WORK/status.json"; then
    echo 'no host has registered yet' >"$WORK/status"
    return 1
  fi
}

# A host that is only a cell logs its registration, unless its settings suppress that line.
cell_registered() {
  agent_runs || {
    echo 'the agent is not running' >"$WORK/status"
    return 1
  }
  case $(setting logLevel info) in warn | error) return 0 ;; esac
  agent_log_since_start | grep -qF presence.registered || {
    echo 'this host has not registered with a server yet' >"$WORK/status"
    return 1
  }
}

# The agent's log since its start, without systemd's own messages.
agent_log_since_start() {
  if [ "$INIT" = systemd ]; then
    journalctl -u skep.service ${AGENT_STARTED:+"--since=@$AGENT_STARTED"} --no-pager -o cat 2>&1 |
      grep -vE '^(skep\.service: |(Starting|Started|Stopping|Stopped) skep\.service)'
  else
    awk '/^--- / { text = "" } { text = text $0 "\n" } END { printf "%s", text }' "$LOG" 2>/dev/null
  fi
}

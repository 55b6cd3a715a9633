# shellcheck shell=sh disable=SC2034,SC2153 # the parts share their variables; install.sh loads them all
# Records a run's changes in two files in $STATE. `made` lists what Skep installed, for --uninstall. `undo` lists how to
# revert each change, and exists only during a run. Each line is synced before its change is made. If a step fails, all
# changes are reverted. After a kill or power cut, the next run keeps the lines and resumes, since every step is
# idempotent.

TAB=$(printf '\t')
UNDO=
COMMITTED=
WAS_CUT_SHORT=
BEFORE=
DEMO_UNDO=
WORK=
NEW_FOLDERS=

# Only one run at a time. The kernel frees the lock when the run ends, also when it is killed.
take_lock() {
  exec 9<"${ROOT:-/var/lib}"
  if ! flock -n 9; then
    FAIL_STATUS=3
    fail 'another install.sh is running on this machine' 'wait for it to finish, then try again'
  fi
}

begin_run() {
  take_lock
  make_work_folder
  trap end_run EXIT
  trap 'interrupted 129' HUP
  trap 'interrupted 130' INT
  trap 'interrupted 143' TERM
  # The output was closed, for example because the SSH connection ended.
  trap 'interrupted 141' PIPE
}

# The folder always has the same name, so the next run removes what a killed run left. A run without root ends in its
# first step, so it may use any folder.
make_work_folder() {
  if [ "$(id -u)" = 0 ]; then
    WORK=${ROOT:-/run}/.skep-install
    rm -rf "$WORK"
    mkdir -m 700 "$WORK"
  else
    WORK=$(mktemp -d "${TMPDIR:-/tmp}/skep-install.XXXXXX")
  fi
}

interrupted() {
  if [ -n "$STEP_OPEN" ]; then echo interrupted; fi
  STEP_OPEN=
  echo "install.sh: interrupted in step $STEP/$STEPS \"$STEP_NAME\"" >&2
  exit "$1"
}

# Begins the undo file. Call it after the checks and before the first change.
open_journal() {
  if [ -n "$DRY_RUN" ]; then return 0; fi
  BEFORE=$(current_release)
  mend_lines "$STATE/made" "$STATE/undo" "$HISTORY"
  go_on_from_cut_short
  make_folder "$STATE" 700
  touch "$STATE/made"
  chmod 600 "$STATE/made"
  # A run that was killed at this point may have made them without noting it.
  for folder in $NEW_FOLDERS "$STATE"; do made folder "$folder"; done
  # A power cut may have emptied the history. An upgrade would then delete the release that a rollback needs.
  if [ -n "$BEFORE" ] && [ ! -s "$HISTORY" ]; then remember_release "$BEFORE"; fi
  UNDO=$STATE/undo
  touch "$UNDO"
  if [ ! -s "$UNDO" ] && agent_runs; then undo_by agent-back; fi
  # The killed run may have ended between any two changes, so the agent must start again.
  if [ -n "$WAS_CUT_SHORT" ]; then set_started_aside; fi
}

# Resumes a run that was killed. Its journal is kept, so a failure reverts both runs. If the release that it installed
# now works, this run starts from that release instead.
go_on_from_cut_short() {
  if [ ! -e "$STATE/undo" ]; then return 0; fi
  note 'resuming an interrupted installation'
  # The line was written before the agent was started. So the agent that answers may still be the old one.
  if grep -q '^agent-started' "$STATE/undo" && agent_is_of_current && cluster_answers; then
    remember_release "$BEFORE"
    rm -f "$STATE/undo"
  else
    # The cluster may have used the data since then. Only an operator may remove them (--purge).
    if [ ! -e "$(data_folder)/etcd/never-served" ]; then drop_lines "$STATE/undo" '^data'; fi
    switched_from=$(grep '^point' "$STATE/undo" | head -n 1)
    if [ -n "$switched_from" ]; then BEFORE=${switched_from#*"$TAB"}; fi
  fi
  WAS_CUT_SHORT=1
  CHANGED=1
  finish_packages
}

# Clears the record of the agent's settings, which forces a restart.
set_started_aside() {
  if is_kept "$STATE/started" && [ -f "$STATE/started.skep-before" ]; then
    rm -f "$STATE/started"
  elif [ -f "$STATE/started" ]; then
    undo_by restore "$STATE/started"
    move_file "$STATE/started" "$STATE/started.skep-before"
  fi
}

# The releases that were in use, the newest last. --rollback goes back to the one before.
HISTORY=$STATE/releases

# remember_release RELEASE: makes it the newest.
remember_release() {
  if [ "$(tail -n 1 "$HISTORY" 2>/dev/null)" = "$1" ]; then return 0; fi
  { grep -vxF "$1" "$HISTORY" 2>/dev/null || true; printf '%s\n' "$1"; } >"$WORK/history"
  write_file "$WORK/history" "$HISTORY" 644
}

# made KIND NAME: notes what --uninstall must remove.
made() {
  was_made "$1" "$2" || add_line "$STATE/made" "$1$TAB$2"
}

was_made() { [ -f "$STATE/made" ] && grep -qxF "$1$TAB$2" "$STATE/made"; }

# all_made KIND: the names, oldest first.
all_made() {
  if [ -f "$STATE/made" ]; then awk -F '\t' -v kind="$1" '$1 == kind { print $2 }' "$STATE/made"; fi
}

forget() { drop_lines "$STATE/made" -xF "$1$TAB$2"; }

# undo_by VERB [ARGUMENT]: records how to revert the next change.
undo_by() {
  if [ -n "$UNDO" ]; then add_line "$UNDO" "$1$TAB${2:-}"; fi
}

# make_folder PATH MODE: also makes its parents. --uninstall removes those that are empty. open_journal notes the folders
# that were made before the journal existed.
make_folder() {
  missing=
  at=$1
  while [ ! -d "$at" ]; do
    missing="$at $missing"
    at=$(dirname "$at")
  done
  for folder in $missing; do
    undo_by rmdir "$folder"
    if [ -d "$STATE" ]; then made folder "$folder"; else NEW_FOLDERS="$NEW_FOLDERS $folder"; fi
    if [ "$folder" = "$1" ]; then mkdir -m "$2" "$folder"; else mkdir "$folder"; fi
    sync_folders "${folder%/*}/"
  done
}

# put_file SOURCE PATH MODE: replaces PATH in one step. Undo brings the old file back.
put_file() {
  make_folder "$(dirname "$2")" 755
  if [ ! -e "$2" ] || is_blank "$2"; then
    undo_by remove "$2"
  elif ! is_kept "$2"; then
    write_file "$2" "$2.skep-before"
    undo_by restore "$2"
  fi
  write_file "$1" "$2" "$3"
}

# is_kept PATH: whether the journal can already restore the original file.
is_kept() { [ -n "$UNDO" ] && grep -qxF -e "restore$TAB$1" -e "remove$TAB$1" "$UNDO"; }

same_file() { [ -f "$2" ] && cmp -s "$1" "$2"; }

# The cluster works, so later failures are not rolled back.
commit_run() {
  if [ -z "$UNDO" ]; then return 0; fi
  if [ "$MODE" = install ]; then
    remember_release "$RELEASE"
    rm -f "$STATE/install.sh"
  fi
  close_journal
  COMMITTED=1
  prune_releases
}

close_journal() {
  sync_places
  # This is the commit point. If the run is killed before it, a later failure still reverts its changes.
  rm -f "$UNDO"
  UNDO=
  sync_folders "$STATE"
  for file in "$CONFIG" "$CONFIG.new" "$TOKEN" "$LAUNCHER" "$OPENRC_SCRIPT"; do
    set -- "$@" "$file".skep-*
  done
  rm -f "$@" "${UNIT%/*}"/skep*.service.skep-* "$STATE"/*.skep-*
  drop_shell_drafts
}

end_run() {
  status=$?
  trap - EXIT
  trap '' HUP INT TERM PIPE
  set +e
  if [ "$status" -ne 0 ] && [ -n "$STEP_OPEN" ]; then unexpected_end "$status"; fi
  if [ "$status" -ne 0 ] && [ -n "$DEMO_UNDO" ]; then undo_demo; fi
  if [ "$status" -ne 0 ] && [ -n "$UNDO" ]; then
    keep_if_joined >&2 || undo_all >&2
  elif [ "$status" -ne 0 ] && [ -n "$COMMITTED" ]; then
    if [ "$status" = 13 ]; then extra='storage pool'; else extra=demo; fi
    echo "  Skep itself was installed successfully; only the $extra failed." >&2
  fi
  if [ -n "$WORK" ]; then rm -rf "$WORK"; fi
  exit "$status"
}

# Handles a failed command that the step has no message for. The command has already printed its own error.
unexpected_end() {
  echo failed
  STEP_OPEN=
  {
    printf 'install.sh: step %s/%s "%s" failed: a command exited with status %s\n' "$STEP" "$STEPS" "$STEP_NAME" "$1"
    printf '  What to do: check the output above and the free disk space (df -h %s %s), then run this again\n' \
      "$DATA" "${ROOT:-/}"
  } >&2
}

# A join is never reverted, because its token is spent and the cluster may rely on the host's vote.
keep_if_joined() {
  if ! is_joining; then return 1; fi
  if [ ! -f "$(data_folder)/pki/host.json" ]; then
    # The agent may be joining right now, so stop it before checking again.
    stop_agent
    if [ ! -f "$(data_folder)/pki/host.json" ]; then return 1; fi
    start_agent
  fi
  remember_release "$(current_release)"
  close_journal
  host=$(setting name host)
  echo "  Nothing was rolled back, because $host has joined the cluster."
  if agent_runs; then echo '  Its agent will keep retrying.'; fi
  echo "  To resume (no new token needed): ${SUDO}$CURRENT/install.sh"
  echo '  To cancel, run these in order:'
  if is_server; then hint '  skep server rm NAME' 'on another server; find NAME with skep server ls'; fi
  hint "  skep cert revoke $host" 'on a server'
  echo "    ${SUDO}$CURRENT/install.sh --uninstall --purge --no-drain"
}

# Whether this run has started the host's first agent, with settings that name a cluster.
is_joining() {
  grep -q '^agent-started' "$UNDO" && { [ -z "$BEFORE" ] || [ -n "$REJOIN" ] || grep -q '^data' "$UNDO"; } &&
    sed 's/#.*//' "$CONFIG" | grep '^join:' | grep -qv '\[ *\]'
}

undo_all() {
  reversed=$(whole_lines "$UNDO" | awk '{ line[NR] = $0 } END { for (i = NR; i > 0; i--) print line[i] }')
  UNDO=
  rm -f "$STATE/undo"
  printf '%s\n' "$reversed" >"$WORK/undo"
  while IFS="$TAB" read -r verb argument; do undo_one "$verb" "$argument" </dev/null; done <"$WORK/undo"
  if [ -L "$CURRENT" ]; then
    drop_bindings
    drop_fence_filters
    echo "  Rolled back: $(basename "$(readlink "$CURRENT")") is active again."
  else
    echo '  Rolled back: Skep is not installed here.'
    if [ -d "$(data_folder)" ]; then echo "  Existing data in $(data_folder) was kept."; fi
    packages=$(our_packages)
    if [ -n "$packages" ]; then
      echo "  These newly installed Debian packages were kept: $packages"
      echo "  (to remove them: ${SUDO}$AGAIN --uninstall --purge)"
    elif [ ! -e "$MEMBERSHIP" ]; then
      forget_everything
    fi
  fi
  sync_places
}

undo_one() {
  case $1 in
    remove) rm -rf -- "$2" "$2.skep-new" ;;
    rmdir) if [ "$2" != "$STATE" ]; then rmdir -- "$2" 2>/dev/null; fi ;;
    restore)
      rm -f "$2.skep-new"
      if has_text "$2.skep-before"; then move_file "$2.skep-before" "$2"; else rm -f "$2.skep-before"; fi
      ;;
    point) point_current "$2" ;;
    group) groupdel "$2" 2>/dev/null && forget group "$2" ;;
    data)
      undo_first_agent
      remove_state "$2"
      rm -f "$LOG" "$MEMBERSHIP"
      ;;
    agent-started)
      if [ -n "$BEFORE" ]; then announce_restart; fi
      stop_agent
      if [ -z "$BEFORE" ]; then undo_first_agent; fi
      ;;
    agent-back)
      agent_runs || start_agent
      within 10 agent_runs || echo '  The agent could not be restarted. Fix the cause, then run this again.'
      ;;
    unit) reload_units ;;
    enabled) disable_service ;;
    disable) systemctl disable "$2" >/dev/null 2>&1 || true ;;
    data-missing | '') ;;
    *) echo "install.sh: unknown entry in the undo log: $1 $2" ;;
  esac
}

# What an agent starts outlives it: etcd, name servers, rules and addresses.
undo_first_agent() {
  stop_left_etcd
  remove_services
  remove_mesh
  if keeps_firewall; then remove_firewall; fi
}

# Removes the journal and the folders that were made for it, the innermost first.
forget_everything() {
  folders=$(all_made folder | awk '{ print length($0) "\t" $0 }' | sort -rn | cut -f 2)
  rm -rf "$STATE"
  for folder in $folders; do rmdir -- "$folder" 2>/dev/null || true; done
}

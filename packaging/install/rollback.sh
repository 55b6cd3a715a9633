# shellcheck shell=sh disable=SC2034,SC2153 # the parts share their variables; install.sh loads them all
# Goes back to the previous release: switches the link, restarts the agent, and waits for its answer. If that fails,
# everything is as before. Settings, data and service stay as they are.

rollback_skep() {
  begin_run
  settle_choices
  STEPS=3
  if [ "$ROLE" = cli ]; then STEPS=2; fi
  step 'Looking for the previous release' 4
  if [ "$(id -u)" != 0 ]; then fail 'root privileges are required' 'run it as root'; fi
  now=$(current_release)
  RELEASE=$(release_before "$now")
  if [ -z "$RELEASE" ]; then
    fail "cannot roll back${now:+ from $now}: no previous release is installed" \
      "install one: ${SUDO}$AGAIN --from-file FILE. Installed here: $(cd "$RELEASES" 2>/dev/null && echo *)"
  fi
  case "$now $RELEASE" in
    0.6.*' 0.'[1-4].*)
      fail "cannot roll back from $now to $RELEASE: a rollback cannot skip a release" \
        "install 0.5 instead: ${SUDO}$AGAIN --from-file FILE"
      ;;
  esac
  RELEASE_PATH=$RELEASES/$RELEASE
  release_works "$RELEASE_PATH" || fail "$RELEASE failed to run" "install another one: ${SUDO}$AGAIN --from-file FILE" "$WORK/step.log"
  refuse_release_without_mesh
  refuse_newer_records
  # The settings and unit are unchanged, so reuse their recorded checksums.
  CONFIG_SUM=$(cut -d ' ' -f 2 "$STATE/started" 2>/dev/null) || CONFIG_SUM=
  UNIT_SUM=$(cut -d ' ' -f 3 "$STATE/started" 2>/dev/null) || UNIT_SUM=
  open_journal
  step_ok "$RELEASE"
  step_agent
  step_answer
  if [ -n "$DRY_RUN" ]; then
    echo 'Nothing was changed: this was a dry run.'
    return 0
  fi
  commit_run
  drop_bindings
  drop_fence_filters
  case $RELEASE in 0.5.*) find_volumes && delete_restore_points ;; esac
  forget_release "$now"
  # These releases cannot read the records that 0.6 has written, so a second rollback must not reach them.
  case $now in 0.6.*) drop_lines "$HISTORY" -E '^0\.[1-4]\.' ;; esac
  echo "Rolled back to $RELEASE. $now is kept in $RELEASES until the next upgrade."
}

# Only servers read records. An unresponsive server does not block the rollback, since it may be the reason for it.
refuse_newer_records() {
  case "$now $RELEASE" in 0.6.*' 0.5.'*) ;; *) return 0 ;; esac
  # A cell may have become a server since it was installed.
  case $ROLE in cli | cell) has_api || return 0 ;; esac
  if ! skep debug newer >"$WORK/step.log" 2>/dev/null </dev/null; then
    note "could not check for records that $RELEASE cannot read. After the rollback, check: skep status, skep routes"
  elif [ -s "$WORK/step.log" ]; then
    while IFS= read -r line; do note "$line"; done <"$WORK/step.log"
    if [ -n "$FORCE" ]; then return 0; fi
    fail "$RELEASE cannot read some records in the cluster state" \
      "follow the steps above, or force the rollback: ${SUDO}$AGAIN --rollback --force" "$WORK/step.log"
  fi
}

# release_before RELEASE: the newest other release in the history that is still installed.
release_before() {
  if [ ! -f "$HISTORY" ]; then return 0; fi
  whole_lines "$HISTORY" | { grep -vxF "$1" || true; } | while read -r name; do
    if [ -d "$RELEASES/$name" ]; then printf '%s\n' "$name"; fi
  done | tail -n 1
}

# forget_release RELEASE: makes a second rollback go further back instead of returning to this release.
forget_release() { drop_lines "$HISTORY" -xF "$1"; }

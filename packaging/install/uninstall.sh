# shellcheck shell=sh disable=SC2034,SC2153 # the parts share their variables; install.sh loads them all
# Removes what install.sh installed, and this cluster's containers on this host. It can be rerun after a failure. With
# --purge, it also removes the packages that nothing else uses.

uninstall_skep() {
  STEPS=5
  if [ -n "$PURGE" ]; then STEPS=7; fi
  begin_run
  settle_choices
  if [ "$(id -u)" != 0 ]; then
    FAIL_STATUS=4
    fail 'root privileges are required' "run it as root: ${SUDO}$AGAIN --uninstall"
  fi
  if ! anything_here; then
    echo 'Skep is not installed here: nothing to do.'
    return 0
  fi
  find_engine || true
  HOST_NAME=
  if [ -f "$CONFIG" ]; then HOST_NAME=$(setting name host); fi
  find_volumes
  announce_removal
  confirm 'Uninstall Skep?'
  ask_about_volumes
  drain_cell
  remove_agent
  remove_containers
  remove_service
  remove_program
  if [ -n "$PURGE" ]; then
    remove_data
    remove_debian_packages
  fi
  if [ -z "$DRY_RUN" ]; then sync_places; fi
  farewell
}

anything_here() {
  for path in "$OPT" "$RELEASES" "$UNIT" "$OPENRC_SCRIPT"; do
    if [ -e "$path" ]; then return 0; fi
  done
  if [ -e "$LAUNCHER" ] && is_our_launcher; then return 0; fi
  if [ -n "$PURGE" ]; then [ -e "$DATA" ] || [ -e "$STATE" ] || [ -e "$(dirname "$CONFIG")" ]; else return 1; fi
}

# Only servers have cluster.json.
cluster_id() {
  sed -n 's/.*"clusterId": *"\([^"]*\)".*/\1/p' "$(data_folder)/cluster.json" "$(data_folder)/pki/host.json" 2>/dev/null | head -n 1
}

ENGINE_DEADLINE=300

# A hung engine must not block the removal indefinitely.
run_engine() { timeout "$ENGINE_DEADLINE" "$ENGINE" "$@"; }

# This cluster's containers on this host.
our_containers() {
  id=$(cluster_id)
  if [ -n "$ENGINE" ] && [ -n "$id" ]; then run_engine ps -aq --filter "label=skep.cluster=$id"; fi
}

announce_removal() {
  echo 'The following will be removed:'
  echo "  the agent and its etcd, $OPT, $LAUNCHER$([ "$INIT" != systemd ] || printf ', %s' "$UNIT")"
  count=$(our_containers | wc -l)
  if [ "$count" -gt 0 ]; then
    echo "  $count containers belonging to this cluster:"
    run_engine ps -a --filter "label=skep.cluster=$(cluster_id)" --format '{{.Names}}  {{.Status}}' |
      sed 's/^/    /'
  elif [ -z "$ENGINE" ]; then
    echo '  but no containers, because neither Docker nor Podman is responding; start the engine first to remove them too'
  fi
  if [ -d "$(network_folder)" ]; then echo '  service DNS names, addresses and networks'; fi
  if [ -s "$(mesh_folder)/interface" ]; then echo '  the mesh interface'; fi
  if has_restore_points; then echo '  the restore points on this host'; fi
  if keeps_firewall; then echo "  Skep's rules in ufw or firewalld"; fi
  if [ -n "$PURGE" ]; then
    echo "  all data in: $(data_folder), $(dirname "$CONFIG"), $(dirname "$LOG")"
  fi
  announce_volumes
}

# If the cluster has other hosts, moves this host's workloads to them first.
drain_cell() {
  step 'Draining this host' 12
  cells=$(skep cells -o name 2>/dev/null | wc -l) || cells=0
  if [ -n "$NO_DRAIN" ]; then
    step_ok 'skipped'
  elif [ ! -e "$CURRENT" ]; then
    step_ok 'nothing is running'
  elif [ -n "$DRY_RUN" ]; then
    if [ "$cells" -gt 1 ]; then change "drain host $(setting name host)" || true; fi
    step_ok
  elif [ "$cells" -gt 1 ] && runs_containers; then
    quietly timeout 900 "$CURRENT/node" "$CURRENT/skep.mjs" --server "$(setting socket "$RUN/skep.sock")" \
      cell drain "$(setting name host)" --yes ||
      fail 'the host could not be drained' 'free up capacity on other hosts, or stop its containers without replacing them: --no-drain' "$WORK/step.log"
    step_ok
  elif set_as_cell && [ -n "$(our_containers)" ]; then
    fail 'this host still has containers, and cannot drain itself because it is not a server' \
      "on a server: skep host drain $(setting name host); or stop them without replacing them: --no-drain"
  elif ! runs_containers; then
    step_ok 'this host does not run containers'
  elif [ "$cells" = 1 ]; then
    step_ok 'skipped: this is the only host'
  elif set_as_cell; then
    step_ok 'no containers are running'
  else
    step_ok 'skipped: the agent is not responding'
  fi
}

remove_agent() {
  step 'Stopping the agent and its etcd' 12
  if change 'stop the agent, then its etcd'; then
    stop_agent
    stop_left_etcd
  fi
  step_ok
}

remove_containers() {
  step 'Removing containers' 12
  retry="if $ENGINE is not responding, restart $ENGINE, then run this again"
  ids=$(our_containers) || fail "$ENGINE failed to list containers" "$retry"
  if [ -n "$ids" ] && change "remove the containers $(printf '%s' "$ids" | tr '\n' ' ')"; then
    # One at a time: Docker 20.10 can deadlock when several containers leave one network at once.
    for container in $ids; do
      quietly run_engine rm -f -v "$container" ||
        fail "$ENGINE failed to remove container $container" "$retry" "$WORK/step.log"
    done
  fi
  # A reinstalled cluster still has the hello service, so keep its image as long as the data.
  if [ -n "$PURGE" ] && [ -n "$(all_made demo-image)" ] && change "remove the image $DEMO_IMAGE"; then remove_demo_image; fi
  step_ok "$(printf '%s' "$ids" | grep -c . || true) containers"
}

remove_service() {
  step 'Removing the CLI, system service and group' 12
  remove_services
  remove_mesh
  remove_firewall
  remove_busybox
  remove_shell_files
  if [ -e "$OPENRC_SCRIPT" ] && [ "$INIT" = openrc ] && change "disable and remove $OPENRC_SCRIPT"; then
    disable_service
    rm -f "$OPENRC_SCRIPT" "$OPENRC_SCRIPT.skep-before" "$OPENRC_SCRIPT.skep-new"
  fi
  if [ "$INIT" = systemd ] && [ -e "$UNIT" ] && change "disable and remove $UNIT"; then
    systemctl disable skep.service >/dev/null 2>&1 || true
    rm -f "$UNIT" "$UNIT.skep-before" "$UNIT.skep-new"
    systemctl daemon-reload
    systemctl reset-failed skep.service 2>/dev/null || true
  fi
  if [ -e "$LAUNCHER" ] && is_our_launcher && change "remove $LAUNCHER"; then
    rm -f "$LAUNCHER" "$LAUNCHER.skep-before" "$LAUNCHER.skep-new"
  fi
  if was_made group "$GROUP" && change "remove the group $GROUP"; then
    quietly groupdel "$GROUP" || note "could not remove group $GROUP: $(tail -n 1 "$WORK/step.log")"
    forget group "$GROUP"
  fi
  step_ok
}

remove_program() {
  step 'Removing installed releases' 12
  if change "remove $OPT and $RELEASES"; then
    # Keep a copy of this release's install.sh, so that --purge can be run later.
    if [ -z "$PURGE" ] && is_installed_release; then
      write_file "$SELF" "$STATE/install.sh"
      AGAIN="sh $STATE/install.sh"
    fi
    delete_restore_points
    remove_but_volumes "$OPT"
    rm -rf "$RELEASES" "$ROOT/var/cache/skep-host-add"
    rm -f "$STATE/started" "$STATE/undo" "$HISTORY"
    # The pid file of a dockerd that we started is needed as long as it runs.
    if [ ! -e "$DOCKERD_PID" ]; then rm -rf "$RUN"; else rm -rf "$RUN"/skep.sock* "$PID_FILE"; fi
  fi
  step_ok
}

remove_data() {
  step 'Removing configuration, data and logs' 12
  if change "remove $(data_folder), $(dirname "$CONFIG") and $(dirname "$LOG")"; then
    if [ -n "$DELETE_VOLUMES" ]; then delete_volumes; fi
    remove_but_volumes "$(data_folder)"
    remove_but_volumes "$DATA"
    remove_but_volumes "$(dirname "$CONFIG")"
    if [ ! -e "$DOCKERD_PID" ]; then rm -rf "$(dirname "$LOG")"; else rm -f "$LOG"; fi
  fi
  step_ok
}

remove_debian_packages() {
  step 'Removing Debian packages installed by Skep' 12
  names=$(our_packages)
  kept=
  if [ -n "$names" ] && change "apt-get purge $names"; then
    if printf ' %s' "$names" | grep -q ' docker.io ' && ! engine_is_empty; then
      kept='Docker has containers, volumes or images that this script did not create'
    else
      stop_our_dockerd
      # shellcheck disable=SC2086 # a list of names
      remove_packages $names || kept='other packages need some of them, or apt-get failed'
      remove_docker_settings
    fi
  fi
  if [ -n "$kept" ]; then
    note "the packages were kept: $kept"
    note "to remove them manually: apt-get purge $names"
  fi
  step_ok
  if [ -z "$DRY_RUN" ]; then forget_everything; fi
}

# Includes the build packages of a run that was killed.
our_packages() {
  for name in $(all_made package) $(all_made build-package); do
    if is_installed "$name"; then printf '%s ' "$name"; fi
  done
}

# Whether the engine is empty now that the demo has been removed.
engine_is_empty() {
  docker_answers && [ -z "$(docker ps -aq)$(docker volume ls -q)$(docker image ls -q)" ]
}

# Stops the dockerd that this script started on a host without systemd.
stop_our_dockerd() {
  if [ ! -e "$DOCKERD_PID" ]; then return 0; fi
  pid=$(cat "$DOCKERD_PID")
  case $(readlink "/proc/$pid/exe" 2>/dev/null) in */dockerd) end_process "$pid" 30 ;; esac
  rm -rf "$RUN" "$(dirname "$LOG")"
}

dockerd_farewell() {
  if [ ! -e "$DOCKERD_PID" ]; then return 0; fi
  echo "The dockerd started by install.sh is still running (log: $DOCKERD_LOG). To stop it: kill \$(cat $DOCKERD_PID)"
}

# The remaining servers still list a removed host. A single host has no remaining cluster.
name_farewell() {
  if [ -z "$HOST_NAME" ] || [ "$ROLE" = cli ] || { [ "$cells" = 1 ] && [ -z "$JOIN" ]; }; then return 0; fi
  echo "If the cluster is still running on other hosts, release the name $HOST_NAME before reusing it. On a server:"
  echo "  skep server rm $HOST_NAME   # if skep server ls lists it"
  echo "  skep cert revoke $HOST_NAME"
  if [ "$ROLE" != server ]; then echo "  skep host forget $HOST_NAME   # otherwise it will still be drained when it rejoins"; fi
}

farewell() {
  if [ -n "$DRY_RUN" ]; then
    echo 'Nothing was changed: this was a dry run.'
    return 0
  fi
  if [ -n "$PURGE" ]; then
    if has_volumes; then
      echo 'Skep was removed with all its data, except for the volumes.'
      volumes_farewell
    else
      echo 'Skep was removed with all its data.'
    fi
    name_farewell
    dockerd_farewell
    return 0
  fi
  echo "Skep was removed. These directories were kept for reinstallation: $(dirname "$CONFIG"), $(data_folder), $(dirname "$LOG")."
  echo "To remove them too: ${SUDO}$AGAIN --uninstall --purge"
  volumes_farewell
  dockerd_farewell
  names=$(our_packages)
  if [ -n "$names" ]; then
    echo 'These Debian packages were kept; --purge removes them if nothing else uses them:'
    echo "  $names"
  fi
}

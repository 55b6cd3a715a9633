# shellcheck shell=sh disable=SC2034,SC2153 # the parts share their variables; install.sh loads them all
# Makes the program part of the host: the group, the settings, the command, and the service.

step_settings() {
  step 'Writing the configuration' 8
  mesh_packages
  make_group
  remember_choices
  write_settings
  write_token
  firewall_note
  step_ok "$CONFIG"
}

# Members may use the API socket. Skipped under a custom root, because groups are system-wide.
make_group() {
  if [ -n "$ROOT" ] || grep -q "^$GROUP:" /etc/group; then return 0; fi
  if change "create the group $GROUP, whose members can access the cluster"; then
    made group "$GROUP"
    undo_by group "$GROUP"
    quietly groupadd --system "$GROUP" ||
      fail "the group $GROUP could not be created" "create it manually: groupadd --system $GROUP" "$WORK/step.log"
    note "members of the group $GROUP can access the cluster; to add a user: usermod -aG $GROUP NAME"
  fi
}

# An edited file is kept, and the new version is saved next to it as .new.
write_settings() {
  settings_text >"$WORK/agent.yaml"
  CONFIG_SUM=$(sum_of "$WORK/agent.yaml")
  installed_sum=$(cat "$STATE/config.sum" 2>/dev/null) || installed_sum=
  if is_blank "$CONFIG"; then note "$CONFIG is empty, possibly after a power failure; regenerating it from the current options"; fi
  if ! has_text "$CONFIG" || [ "$(sum_of "$CONFIG")" = "$installed_sum" ] || same_file "$WORK/agent.yaml" "$CONFIG"; then
    if ! same_file "$WORK/agent.yaml" "$CONFIG"; then
      change "write $CONFIG" || return 0
      put_file "$WORK/agent.yaml" "$CONFIG" 644
    fi
    # The checksum identifies an unedited file. A run that was killed before this line left the previous checksum.
    printf '%s\n' "$CONFIG_SUM" >"$WORK/config.sum"
    if [ -z "$DRY_RUN" ] && ! same_file "$WORK/config.sum" "$STATE/config.sum"; then
      put_file "$WORK/config.sum" "$STATE/config.sum" 644
    fi
    return 0
  fi
  # The agent uses the operator's file, so a new template does not require a restart.
  CONFIG_SUM=edited
  if [ "$(sum_of "$WORK/agent.yaml")" = "$installed_sum" ] || same_file "$WORK/agent.yaml" "$CONFIG.new"; then
    return 0
  fi
  change "keep the edited $CONFIG and write $CONFIG.new" || return 0
  put_file "$WORK/agent.yaml" "$CONFIG.new" 644
  note "$CONFIG was edited, so it was not overwritten; the new settings are in $CONFIG.new"
}

sum_of() { sha256sum <"$1" | cut -c 1-64; }

# The template plus this host's settings. The name is pinned, so a renamed host remains the same cell.
settings_text() {
  name=$(uname -n | sed 's/[^a-zA-Z0-9._-]/-/g; s/^[^a-zA-Z0-9]*//' | cut -c 1-60)
  name=${NAME:-$(setting name "${name:-host}")}
  sed "s|^name: .*|name: $name|" "$KIT/packaging/agent.yaml"
  role_settings
  if [ -n "$ROOT" ]; then printf 'dataDir: %s\nsocket: %s\n' "$DATA" "$RUN/skep.sock"; fi
  if [ "$PORT_BASE" != 7400 ]; then
    printf 'ports:\n  api: %s\n  etcdClient: %s\n  etcdPeer: %s\n' "$PORT_BASE" $((PORT_BASE + 1)) $((PORT_BASE + 2))
  fi
  if [ "${ENGINE:-}" = docker ] && [ -n "${DOCKER_HOST:-}" ]; then printf 'dockerHost: %s\n' "$DOCKER_HOST"; fi
  if [ "${ENGINE:-}" = podman ]; then printf 'dockerHost: unix:///run/podman/podman.sock\n'; fi
}

# The settings for the role and its options.
role_settings() {
  # In YAML the bracket of an IPv6 address would begin a list.
  case $JOIN in
    '') ;;
    \[*) printf "join: ['%s']\n" "$JOIN" ;;
    *) printf 'join: [%s]\n' "$JOIN" ;;
  esac
  case $ADDRESS in
    *:*) printf 'address: "%s"\n' "$ADDRESS" ;;
    ?*) printf 'address: %s\n' "$ADDRESS" ;;
  esac
  if [ "$FIREWALL" = yes ]; then echo 'firewall: true'; fi
  mesh_settings
  if ! is_server; then echo 'server: auto'; fi
  if [ -n "$ZONE$LABELS$ALLOW_REBOOT" ] || ! runs_containers; then
    echo 'cell:'
    if ! runs_containers; then echo '  enabled: false'; fi
    if [ -n "$ALLOW_REBOOT" ]; then echo '  allowReboot: true'; fi
    if [ -n "$ZONE" ]; then printf '  zone: "%s"\n' "$ZONE"; fi
    if [ -n "$LABELS" ]; then
      echo '  labels:'
      printf '%s\n' "$LABELS" | tr ',' '\n' | sed 's/\([^=]*\)=\(.*\)/    "\1": "\2"/'
    fi
  fi
}

# Saves the join token, readable only by root.
write_token() {
  if [ ! -s "$WORK/token" ] || same_file "$WORK/token" "$TOKEN"; then return 0; fi
  if change "write $TOKEN"; then put_file "$WORK/token" "$TOKEN" 600; fi
}

step_service() {
  step 'Installing the CLI and system service' 8
  launcher_text >"$WORK/skep"
  if ! same_file "$WORK/skep" "$LAUNCHER" && change "write $LAUNCHER"; then
    put_file "$WORK/skep" "$LAUNCHER" 755
  fi
  install_shell_files
  UNIT_SUM=none
  if [ "$ROLE" = cli ]; then
    remember_choices
    step_ok
    return 0
  fi
  if [ "$INIT" = systemd ]; then
    install_unit "$KIT/packaging/skep.service" "$UNIT" 644
    service_units
    mesh_units
  elif [ "$INIT" = openrc ]; then
    install_unit "$KIT/packaging/skep.openrc" "$OPENRC_SCRIPT" 755
  elif [ -z "$DRY_RUN" ]; then
    note "no systemd: after a reboot, start the agent manually with ${SUDO}$CURRENT/install.sh"
    note "to stop the agent: kill \$(cat $PID_FILE); its log: $LOG"
  fi
  step_ok
}

# Under a custom root, the launcher also points to that root's cluster.
launcher_text() {
  echo '#!/bin/sh'
  echo '# The command skep, from install.sh.'
  if [ -n "$ROOT" ]; then
    # shellcheck disable=SC2016 # for the launcher to expand
    printf 'SKEP_SERVER=${SKEP_SERVER:-%s}\nexport SKEP_SERVER\n' "$RUN/skep.sock"
  fi
  # Node's per-user compile cache. Without it, every start takes 50% longer.
  printf 'cache=%s/cache\n' "$CURRENT"
  # shellcheck disable=SC2016 # for the launcher to expand
  echo '[ -w "$cache" ] || cache=${XDG_CACHE_HOME:-${HOME:-/nonexistent}/.cache}/skep'
  # shellcheck disable=SC2016 # for the launcher to expand
  echo 'export NODE_COMPILE_CACHE="$cache"'
  # Without the --, Node would consume Skep's --env-file.
  printf 'exec %s/node -- %s/skep.mjs "$@"\n' "$CURRENT" "$CURRENT"
}

is_our_launcher() { is_blank "$LAUNCHER" || grep -qF '# The command skep, from install.sh.' "$LAUNCHER"; }

# install_unit TEMPLATE PATH MODE
install_unit() {
  sed "s|@CURRENT@|$CURRENT|g; s|@CONFIG@|$CONFIG|g; s|@FLAGS@|$(agent_flags)|g; s|@PID_FILE@|$PID_FILE|g; s|@LOG@|$LOG|g" \
    "$1" >"$WORK/unit"
  UNIT_SUM=$(sum_of "$WORK/unit")
  if ! same_file "$WORK/unit" "$2" && change "write $2"; then
    undo_by unit
    put_file "$WORK/unit" "$2" "$3"
    reload_units
  fi
  if ! service_is_enabled && change 'enable the skep service'; then
    undo_by enabled
    enable_service ||
      fail 'the skep service could not be enabled' 'for details: systemctl enable skep, rc-update add skep' "$WORK/step.log"
  fi
}

service_is_enabled() {
  case $INIT in
    systemd) systemctl is-enabled --quiet skep.service 2>/dev/null ;;
    openrc) [ -e "$ROOT/etc/runlevels/default/skep" ] || ! have rc-update ;;
  esac
}

enable_service() {
  case $INIT in
    systemd) quietly systemctl enable skep.service ;;
    openrc) quietly rc-update add skep default ;;
  esac
}

disable_service() {
  case $INIT in
    systemd) systemctl disable skep.service >/dev/null 2>&1 || true ;;
    openrc) if have rc-update; then rc-update del skep default >/dev/null 2>&1 || true; fi ;;
  esac
}

reload_units() {
  case $INIT in
    systemd) systemctl daemon-reload ;;
    # OpenRC checks only a script's modification time, and a restored script is older.
    openrc) if have rc-update; then rc-update -u >/dev/null 2>&1 || true; fi ;;
  esac
}

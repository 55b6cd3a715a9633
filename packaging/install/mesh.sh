# shellcheck shell=sh disable=SC2034,SC2153 # the parts share their variables; install.sh loads them all
# Installs WireGuard for the mesh, and the systemd units that bring its interface up without the agent. An active
# interface is left alone, so upgrades do not drop sessions.

MESH_UNIT=$(dirname "$UNIT")/skep-mesh.service
WIREGUARD_UNIT=$(dirname "$UNIT")/skep-wireguard.service

mesh_folder() { printf '%s/mesh' "$(data_folder)"; }

# has_mesh: whether the options or the existing settings enable the mesh.
has_mesh() { [ "$ROLE" != cli ] && { [ -n "$MESH" ] || grep -qs '^mesh:' "$CONFIG"; }; }

is_member() { [ -f "$(data_folder)/pki/host.json" ]; }

settle_mesh() {
  MESH=${MESH:-$(chosen mesh)}
  ENDPOINT=${ENDPOINT:-$(chosen endpoint)}
  if [ "$ENDPOINT" = none ]; then ENDPOINT=; fi
  MESH_RANGE=${MESH_RANGE:-$(chosen mesh-range)}
}

check_mesh() {
  if [ -z "$MESH" ]; then
    if [ -n "$ENDPOINT$MESH_RANGE" ]; then problem '--endpoint and --mesh-range require a mesh' 'add --mesh'; fi
  elif is_member && [ ! -f "$(data_folder)/pki/mesh.json" ]; then
    problem 'this host belongs to a cluster without a mesh, and a mesh cannot be added later' \
      'remove --mesh, or create a new cluster with a mesh and migrate your applications to it: docs/guides/firewalls.md'
  elif is_member; then
    check_mesh_range_stays
    check_endpoint_is_outside
  elif [ -n "$ADDRESS" ]; then
    problem 'mesh addresses are assigned by the cluster' 'remove --advertise-addr, or use --endpoint instead'
  elif [ -n "$JOIN" ]; then
    if [ -n "$MESH_RANGE" ]; then problem 'the mesh range can only be set on the first host' 'remove --mesh-range'; fi
  elif [ -z "$ENDPOINT" ]; then
    problem 'the first host in a mesh requires an endpoint' 'specify an address that other hosts can reach: --endpoint ADDRESS'
  else
    check_mesh_range_is_free
  fi
}

check_mesh_range_stays() {
  if [ -n "$MESH_RANGE" ] && ! grep -qF "\"$MESH_RANGE\"" "$(data_folder)/pki/mesh.json"; then
    problem 'the mesh range cannot be changed' 'remove --mesh-range'
  fi
}

check_endpoint_is_outside() {
  if [ -n "$ENDPOINT" ] && ip -4 route show match "${ENDPOINT%:*}" 2>/dev/null | grep -qE ' dev skepwg | metric 7403'; then
    problem "endpoint $ENDPOINT is inside the mesh range" 'specify an address that other hosts can reach without the mesh'
  fi
}

# The agent repeats this check, as does a server for a joining host. A route shorter than /8 is a VPN's default route.
check_mesh_range_is_free() {
  range=${MESH_RANGE:-198.18.0.0/16}
  taken=$({ ip -4 route show table all root "$range" && ip -4 route show table all match "$range"; } 2>/dev/null |
    grep -vE '^([a-z]+ )?(default|[0-9.]+/[0-7]) | dev skepwg | metric 7403' | head -n 1 | sed 's/ *$//') || taken=
  if [ -n "$taken" ]; then
    problem "the mesh range $range conflicts with the existing route $taken" 'choose another range, such as --mesh-range 10.213.0.0/16'
  fi
}

mesh_settings() {
  if [ -z "$MESH" ]; then return 0; fi
  if [ -z "$ENDPOINT$MESH_RANGE" ] && [ "$PORT_BASE" = 7400 ]; then echo 'mesh: {}'; else echo 'mesh:'; fi
  if [ "$PORT_BASE" != 7400 ]; then printf '  port: %s\n' $((PORT_BASE + 3)); fi
  if [ -n "$ENDPOINT" ]; then printf '  endpoint: "%s"\n' "$ENDPOINT"; fi
  if [ -n "$MESH_RANGE" ]; then printf '  range: %s\n' "$MESH_RANGE"; fi
}

# Creating an interface is the only reliable test: a container lists its host's modules, but may be unable to load them.
kernel_has_wireguard() {
  if ip -d link show dev skepwg >"$WORK/link" 2>/dev/null; then
    grep -q '^ *wireguard' "$WORK/link"
  else
    unshare --net ip link add skepwg type wireguard 2>/dev/null
  fi
}

mesh_packages() {
  if ! has_mesh; then return 0; fi
  mesh_needs wg:wireguard-tools nft:nftables ip:iproute2
  if kernel_has_wireguard; then return 0; fi
  mesh_needs wireguard-go:wireguard-go
  if [ ! -c /dev/net/tun ]; then
    fail 'this kernel does not support WireGuard, and wireguard-go needs /dev/net/tun, which is missing' \
      'load the module (modprobe wireguard, or modprobe tun). In a container, ask your provider to enable the device'
  fi
}

mesh_needs() {
  try_packages 'the mesh will not work' "$@"
  for pair in "$@"; do
    if [ -z "$DRY_RUN" ] && ! have "${pair%:*}"; then fail "the mesh requires the command ${pair%:*}" "install it: apt-get install ${pair#*:}"; fi
  done
}

mesh_units() {
  if ! has_mesh; then return 0; fi
  service_unit "$MESH_UNIT"
  service_unit "$WIREGUARD_UNIT"
  if ! systemctl is-enabled --quiet skep-mesh.service 2>/dev/null && change 'enable skep-mesh.service'; then
    undo_by disable skep-mesh.service
    quietly systemctl enable skep-mesh.service ||
      fail 'skep-mesh.service could not be enabled' 'for details: systemctl enable skep-mesh' "$WORK/step.log"
  fi
}

# mesh_cut_off FIELD: from the line with which the agent says that its tunnel reaches no server.
mesh_cut_off() {
  agent_log_since_start | grep -F '"msg":"mesh.cut_off"' | tail -n 1 | sed -nE 's/.*"'"$1"'":"([^"]*)".*/\1/p'
}

refuse_release_without_mesh() {
  if has_mesh && [ ! -e "$RELEASE_PATH/packaging/mesh.sh" ]; then
    fail "$RELEASE does not support the mesh, which this host needs to reach its cluster" 'keep the current release, or install a newer one'
  fi
}

remove_mesh() {
  if [ "$INIT" = systemd ] && [ -e "$MESH_UNIT" ] && change "disable and remove $MESH_UNIT and $WIREGUARD_UNIT"; then
    systemctl disable --now skep-mesh.service >/dev/null 2>&1 || true
    systemctl stop skep-wireguard.service >/dev/null 2>&1 || true
    for file in "$MESH_UNIT" "$WIREGUARD_UNIT"; do rm -f "$file" "$file.skep-before" "$file.skep-new"; done
    systemctl daemon-reload
  fi
  if [ ! -s "$(mesh_folder)/interface" ] || ! change 'remove the mesh interface and its firewall rules'; then return 0; fi
  script=$HERE/packaging/mesh.sh
  if [ ! -e "$script" ]; then script=$CURRENT/packaging/mesh.sh; fi
  quietly sh "$script" "$(mesh_folder)" remove || note "could not fully remove the mesh: $(tail -n 1 "$WORK/step.log")"
  rm -f "$(mesh_folder)/interface"
}

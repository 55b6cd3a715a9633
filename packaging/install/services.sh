# shellcheck shell=sh disable=SC2034,SC2153 # the parts share their variables; install.sh loads them all
# Installs the programs for service networking, and the systemd units that keep it working without the agent. A host can
# still run containers without them.

ADDRESS_UNIT=$(dirname "$UNIT")/skep-address.service
RULES_UNIT=$(dirname "$UNIT")/skep-rules.service
DNS_UNIT=$(dirname "$UNIT")/skep-dns@.service
PROXY_UNIT=$(dirname "$UNIT")/skep-proxy.service
SHUTDOWN_UNIT=$(dirname "$UNIT")/skep-shutdown.service
SERVICE_UNITS='skep-rules.service skep-dns@1.service skep-dns@2.service'
IMPATIENT_APT='-o Acquire::Retries=0 -o Acquire::http::Timeout=10 -o Acquire::https::Timeout=10'
STATIC_BUSYBOX=$ROOT/usr/local/bin/busybox.static
STEPS_LOSS='setup steps, downloads and callbacks will not work'

# Where the agent keeps its service networking files.
network_folder() { printf '%s/network' "$(data_folder)"; }

# wants_services: whether this host uses service networking. Other hosts could not reach it on a loopback address.
wants_services() {
  if ! runs_containers || [ "${ENGINE:-docker}" != docker ]; then return 1; fi
  case ${ADDRESS:-$(setting address 127.0.0.1)} in 127.* | *:*) has_mesh || return 1 ;; esac
  ! sed 's/#.*//' "$CONFIG" 2>/dev/null | grep -qE '(^|[^A-Za-z])services:[[:space:]]*false'
}

# A failure does not stop the installation, since the host may be offline.
service_packages() {
  if ! wants_services; then return 0; fi
  try_packages 'service networking will not work' \
    nft:nftables dnsmasq:dnsmasq-base conntrack:conntrack ip:iproute2 iptables:iptables
  # Debian's iproute2 includes tc, but the RHEL family packages it separately.
  if ! have apt-get && ! have tc; then
    note 'a firewall reload can lift a fence on this host until you install iproute-tc'
  fi
  # These packages include services that Skep does not use. A service that was already installed is left alone.
  for daemon in haproxy keepalived; do
    if [ -z "${DRY_RUN:-}" ] && ! have $daemon; then made package-service $daemon; fi
  done
  try_packages 'routes or floating IPs will not work' haproxy:haproxy keepalived:keepalived
  for daemon in haproxy keepalived; do
    if [ -z "${DRY_RUN:-}" ] && was_made package-service $daemon; then disable_package_service $daemon; fi
  done
  haproxy_note
}

# Ubuntu 22.04 ships 2.4, which does not support some directives in Skep's configuration.
haproxy_note() {
  found=$(haproxy -v 2>/dev/null | awk 'NR == 1 { print $3 }')
  case $found in
    1.* | 2.[0-5][.-]*)
      note "routes will not work on this host: found HAProxy ${found%%-*}, but Skep requires 2.6 or later. Install a newer one: https://haproxy.debian.net"
      ;;
  esac
}

# A cell may become a server later.
git_packages() {
  try_packages 'deployments from Git will not work' git:git ssh:openssh-client update-ca-certificates:ca-certificates
}

# restic reaches an SFTP server through ssh.
volume_packages() {
  if ! runs_containers; then return 0; fi
  try_packages 'volume copies and backups will not work' rsync:rsync restic:restic ssh:openssh-client
  restic_note
}

# Ubuntu 22.04 ships 0.12, which cannot open the repositories that newer hosts create.
restic_note() {
  found=$(restic version 2>/dev/null | awk 'NR == 1 { print $2 }')
  case $found in
    0.[0-9].* | 0.1[0-3].*)
      note "backups and restores will not work on this host: found restic $found, but Skep requires 0.14 or later. Install a newer one as /usr/local/bin/restic: https://github.com/restic/restic/releases"
      ;;
  esac
}

# The package busybox-static would replace Debian's busybox, which the initramfs uses. So a host with that one gets
# only the program of the package, under a name that the agent looks for.
action_packages() {
  if ! runs_containers || have busybox.static; then return 0; fi
  if ! have busybox; then
    try_packages "$STEPS_LOSS" busybox:busybox-static
  elif ! static_busybox && change "copy busybox from the package busybox-static to $STATIC_BUSYBOX"; then
    APT_OPTIONS=$IMPATIENT_APT
    if have apt-get && unpack_busybox; then
      made file "$STATIC_BUSYBOX"
      put_file "$(find "$WORK/busybox" -type f -path '*/bin/busybox')" "$STATIC_BUSYBOX" 755
      note "installed $STATIC_BUSYBOX"
    else
      note "$STEPS_LOSS on this host until you install busybox-static"
    fi
    APT_OPTIONS=
  fi
}

unpack_busybox() {
  apt_download busybox-static && quietly dpkg-deb -x "$WORK"/busybox-static/busybox-static_*.deb "$WORK/busybox"
}

remove_busybox() {
  if was_made file "$STATIC_BUSYBOX" && change "remove $STATIC_BUSYBOX"; then
    rm -f "$STATIC_BUSYBOX" "$STATIC_BUSYBOX.skep-new"
    forget file "$STATIC_BUSYBOX"
  fi
}

disable_package_service() {
  if have "$1" && [ "$INIT" = systemd ]; then
    quietly systemctl disable --now "$1.service" || note "Skep does not need $1.service. Stop it: systemctl disable --now $1"
  elif have "$1" && [ -x "$ROOT/etc/init.d/$1" ]; then
    quietly "$ROOT/etc/init.d/$1" stop || true
    quietly update-rc.d "$1" disable || true
  fi
  forget package-service "$1"
}

# try_packages LOSS COMMAND:PACKAGE...: installs the packages for missing commands, or reports what will not work.
try_packages() {
  loss=$1
  shift
  absent=
  for pair in "$@"; do
    have "${pair%:*}" || absent="$absent ${pair#*:}"
  done
  if [ -z "$absent" ] || ! change "apt-get install$absent"; then return 0; fi
  APT_OPTIONS=$IMPATIENT_APT
  # shellcheck disable=SC2086 # a list of names
  if have apt-get && apt_try package $absent; then
    note "installed$absent"
  else
    note "$loss on this host until you install$absent"
  fi
  APT_OPTIONS=
}

service_units() {
  service_unit "$ADDRESS_UNIT"
  service_unit "$RULES_UNIT"
  service_unit "$DNS_UNIT"
  service_unit "$PROXY_UNIT"
  service_unit "$SHUTDOWN_UNIT"
  # The agent's unit starts it, but the agent may be running already.
  if [ -z "$DRY_RUN" ] && systemctl is-active --quiet skep.service; then quietly systemctl start --no-block skep-shutdown.service || true; fi
  for unit in $SERVICE_UNITS skep-proxy.service; do
    if ! systemctl is-enabled --quiet "$unit" 2>/dev/null && change "enable $unit"; then
      undo_by disable "$unit"
      quietly systemctl enable "$unit" || note "$unit could not be enabled: $(tail -n 1 "$WORK/step.log")"
    fi
  done
}

service_unit() {
  sed "s|@CURRENT@|$CURRENT|g; s|@CONFIG@|$CONFIG|g; s|@PROXY@|$(data_folder)/proxy|g; s|@NETWORK@|$(network_folder)|g; s|@MESH@|$(data_folder)/mesh|g" "$KIT/packaging/${1##*/}" >"$WORK/service-unit"
  if ! same_file "$WORK/service-unit" "$1" && change "write $1"; then
    undo_by unit
    put_file "$WORK/service-unit" "$1" 644
    reload_units
  fi
}

# remove_services: when no container needs them any more.
remove_services() {
  remove_addresses
  remove_mirror_tunnel
  remove_proxy
  if [ "$INIT" = systemd ] && [ -e "$SHUTDOWN_UNIT" ] && change "remove $SHUTDOWN_UNIT"; then
    systemctl stop skep-shutdown.service >/dev/null 2>&1 || true
    rm -f "$SHUTDOWN_UNIT" "$SHUTDOWN_UNIT.skep-before" "$SHUTDOWN_UNIT.skep-new"
    systemctl daemon-reload
  fi
  if [ "$INIT" = systemd ] && [ -e "$DNS_UNIT" ] && change "disable and remove $RULES_UNIT and $DNS_UNIT"; then
    # shellcheck disable=SC2086 # a list of names
    systemctl disable --now $SERVICE_UNITS >/dev/null 2>&1 || true
    systemctl stop 'skep-dns@*.service' 'skep-port-*.socket' 'skep-port-*.service' >/dev/null 2>&1 || true
    systemctl revert 'system-skep\x2ddns.slice' >/dev/null 2>&1 || true
    for file in "$RULES_UNIT" "$DNS_UNIT"; do rm -f "$file" "$file.skep-before" "$file.skep-new"; done
    systemctl daemon-reload
  fi
  network=$(network_folder)
  if [ ! -d "$network" ] || ! change 'remove the firewall rules, DNS servers and networks for services'; then return 0; fi
  end_started "^$network/dns/[0-9]*[.]conf"
  script=$HERE/packaging/network.sh
  if [ ! -e "$script" ]; then script=$CURRENT/packaging/network.sh; fi
  if [ -e "$network/range" ]; then
    quietly sh "$script" "$network" remove || note "could not remove some firewall rules: $(tail -n 1 "$WORK/step.log")"
  fi
  remove_networks
  rm -rf "$network"
  if [ ! -e "$ROOT/etc/hosts" ]; then return 0; fi
  quietly sh "${script%/*}/etc-hosts.sh" "$ROOT/etc/hosts" || note "could not remove service names from /etc/hosts: $(tail -n 1 "$WORK/step.log")"
}

# end_started PATTERN: stops the agent's subprocesses that have a matching argument.
end_started() {
  grep -lz -e "$1" /proc/[0-9]*/cmdline 2>/dev/null | cut -d / -f 3 |
    while read -r pid; do end_process "$pid" 5; done
}

remove_proxy() {
  if [ "$INIT" = systemd ] && [ -e "$PROXY_UNIT" ] && change "disable and remove $PROXY_UNIT"; then
    systemctl disable --now skep-proxy.service >/dev/null 2>&1 || true
    nft delete table inet skep-proxy 2>/dev/null || true
    rm -f "$PROXY_UNIT" "$PROXY_UNIT.skep-before" "$PROXY_UNIT.skep-new"
    systemctl daemon-reload
  fi
  proxy=$(data_folder)/proxy
  if [ ! -d "$proxy" ] || ! change "stop Skep's HAProxy, and remove $proxy"; then return 0; fi
  end_started "^$proxy/master[.]sock,"
  rm -rf "$proxy"
}

remove_networks() {
  id=$(cluster_id)
  if [ -z "$ENGINE" ] || [ -z "$id" ]; then return 0; fi
  for name in $(run_engine network ls -q --filter "label=skep.cluster=$id"); do
    quietly run_engine network rm "$name" || note "could not remove network $name: $(tail -n 1 "$WORK/step.log")"
  done
}

# After going back to a release that does not bind containers to their addresses. These rules would cut off its containers.
drop_bindings() {
  if [ ! -d "$(network_folder)" ] || grep -qs 'table bridge skep' "$CURRENT/packaging/network.sh"; then return 0; fi
  nft delete table bridge skep 2>/dev/null || true
  nft delete table inet skep-frames 2>/dev/null || true
}

# After going back to a release that fences only with nftables, and so would never remove these filters.
drop_fence_filters() {
  if grep -qs 'tc -force' "$CURRENT/packaging/network.sh"; then return 0; fi
  for filters in /run/skep/fences/*.tc; do
    tc -force -batch "$filters" 2>/dev/null || true
    rm -f "$filters"
  done
}

remove_mirror_tunnel() {
  if [ ! -d "$(data_folder)/mirror" ] || ! change 'stop the replication tunnel'; then return 0; fi
  if [ "$INIT" = systemd ]; then systemctl stop skep-mirror.service >/dev/null 2>&1 || true; fi
  end_started '^/run/skep/mirror/master[.]sock,'
}

# When keepalived stops, it hands its addresses over to the other hosts.
remove_addresses() {
  if [ "$INIT" = systemd ] && [ -e "$ADDRESS_UNIT" ] && change "stop and remove $ADDRESS_UNIT"; then
    systemctl stop skep-address.service >/dev/null 2>&1 || true
    rm -f "$ADDRESS_UNIT" "$ADDRESS_UNIT.skep-before" "$ADDRESS_UNIT.skep-new"
    systemctl daemon-reload
  fi
  addresses=$(network_folder)/address
  if [ ! -d "$addresses" ] || ! change 'release the floating IPs'; then return 0; fi
  end_started "^$addresses/main[.]pid"
  nft delete table ip skep-address 2>/dev/null || true
}

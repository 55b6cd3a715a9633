# shellcheck shell=sh disable=SC2034,SC2153 # the parts share their variables; install.sh loads them all
# The firewall of the host. With --firewall the agent keeps rules there (packaging/firewall.sh). Otherwise the user does.

keeps_firewall() { [ "$(setting firewall false)" = true ]; }

# firewall_note: if a firewall is active, says what to open for other hosts.
firewall_note() {
  if keeps_firewall || { [ -n "$DRY_RUN" ] && [ "$FIREWALL" = yes ]; }; then return 0; fi
  if [ "$FIREWALL" = yes ]; then note "warning: $CONFIG was edited, so add 'firewall: true' to it manually"; fi
  if ! has_mesh; then
    case ${ADDRESS:-127.0.0.1} in 127.* | ::1) return 0 ;; esac
    firewall_commands '' "$(port_setting api 0)-$(port_setting etcdPeer 2)/tcp"
  elif [ -n "$ENDPOINT" ] || grep -qs '^[^#]*endpoint:' "$CONFIG"; then
    firewall_commands skepwg "$(port_setting port 3)/udp" "$(port_setting api 0)/tcp"
  else
    firewall_commands skepwg
  fi
}

# firewall_commands INTERFACE PORTS/PROTOCOL...: ufw needs no rule for the interface, because packaging/mesh.sh puts its
# own before those of ufw.
firewall_commands() {
  trusted=$1 commands=
  shift
  if have ufw && ufw status 2>/dev/null | grep -q '^Status: active'; then
    found='ufw is active'
    for opened in "$@"; do commands="$commands && ufw allow $(echo "$opened" | tr - :)"; done
  elif have firewall-cmd && firewall-cmd --state >/dev/null 2>&1; then
    found='firewalld is active'
    for opened in "$@"; do commands="$commands && firewall-cmd --permanent --add-port=$opened"; done
    commands="$commands${trusted:+ && firewall-cmd --permanent --zone=trusted --add-interface=$trusted} && firewall-cmd --reload"
  elif have nft && nft list ruleset 2>/dev/null | grep -qE 'hook input.*policy drop'; then
    found='nftables drops incoming traffic'
    for opened in "$@"; do commands="$commands && nft add rule inet filter input ${opened#*/} dport ${opened%/*} accept"; done
    commands="$commands${trusted:+ && nft add rule inet filter input iifname $trusted accept}"
  fi
  if [ -z "$commands" ]; then return 0; fi
  note "$found, and routes need 80/tcp and 443/tcp. Other hosts need: ${commands# && }"
  case $found in ufw* | firewalld*) note 'or let Skep manage these rules with --firewall' ;; esac
}

# Below another root, the rules on this machine may be those of its real installation.
remove_firewall() {
  if ! have ufw && ! have firewall-cmd; then return 0; fi
  if [ -n "$ROOT" ] && ! keeps_firewall; then return 0; fi
  script=$HERE/packaging/firewall.sh
  if [ ! -e "$script" ]; then script=$CURRENT/packaging/firewall.sh; fi
  if [ ! -e "$script" ] || ! change "remove Skep's firewall rules"; then return 0; fi
  quietly sh "$script" remove || note "could not remove some firewall rules: $(tail -n 1 "$WORK/step.log")"
}

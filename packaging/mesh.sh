#!/bin/sh
# shellcheck disable=SC2317 # the rules of iptables are called through a variable
# Sets up the mesh's WireGuard interface. It is run by the agent, and by skep-mesh.service at boot. It is idempotent,
# and never recreates an existing interface, which would drop its sessions.
#
#   mesh.sh FOLDER up          sets up what is missing. FOLDER is `mesh` in the agent's data folder
#   mesh.sh FOLDER configure   waits for the interface of wireguard-go, and sets it up
#   mesh.sh FOLDER peers       loads the key, and the peers from standard input
#   mesh.sh FOLDER show        prints the driver and the peers; fails when something is missing
#   mesh.sh FOLDER remove      takes all of it away
#
# The agent leaves three files there: `interface`, `peers.conf` and `rules.nft`.
set -u
folder=${1:?mesh.sh requires the peers directory, such as /var/lib/skep/mesh}
dev=skepwg # src/model/mesh.ts has it too
unit=skep-wireguard.service

fail() {
  echo "$*" >&2
  exit 1
}

has_link() { ip link show dev $dev >/dev/null 2>&1; }

# Without the interface, mesh traffic would leak through the default route.
no_way_out() { ip route "$1" unreachable "$range" metric 7403; }

# A host that blocks incoming traffic must still accept Skep's ports from the tunnel. Docker also drops forwarded
# traffic, including what this host relays.
relayed() { iptables -w 5 "$1" FORWARD -i $dev -o $dev -j ACCEPT; }
own_ports() { iptables -w 5 "$1" INPUT -i "$dev" -p tcp -m multiport --dports "$ports" -j ACCEPT; }
size_probes() { iptables -w 5 "$1" INPUT -i "$dev" -p udp --dport 7454 -j ACCEPT; }

rules() {
  nft -f "$folder/rules.nft" || fail "nft rejected $folder/rules.nft"
  no_way_out replace || fail "the route to $range cannot be added"
  if ! command -v iptables >/dev/null; then return 0; fi
  for rule in relayed own_ports size_probes; do
    $rule -C 2>/dev/null || $rule -I || fail 'could not add the iptables rules for the mesh'
  done
}

make_link() {
  if has_link || ip link add $dev type wireguard 2>/dev/null; then return 0; fi
  command -v wireguard-go >/dev/null || fail 'this kernel does not support WireGuard: apt-get install wireguard-go'
  [ -c /dev/net/tun ] || fail 'this kernel does not support WireGuard, and wireguard-go needs /dev/net/tun, which is missing'
  if [ -d /run/systemd/system ] && [ -e "/etc/systemd/system/$unit" ]; then
    systemctl restart $unit || fail "wireguard-go failed to start: journalctl -u $unit"
  else
    (cd / && exec setsid wireguard-go $dev) </dev/null >/dev/null 2>&1 || fail "wireguard-go failed to start: wireguard-go -f $dev"
  fi
}

# The key passes through a pipe, and is on no command line.
peers() {
  key=$(cat "$folder/../pki/mesh.key") || fail 'this host has no WireGuard key'
  printf '[Interface]\nPrivateKey = %s\n%s\n' "$key" "$(cat)" | wg syncconf $dev /dev/stdin || fail 'wg rejected the peer configuration'
}

addresses() { ip -4 -o address show dev $dev "$@" | awk '{ print $4 }'; }

configure() {
  tries=100
  until wg show $dev listen-port >/dev/null 2>&1; do
    tries=$((tries - 1))
    [ $tries -gt 0 ] || fail "wg cannot find interface $dev"
    sleep 0.1
  done
  for old in $(addresses); do
    if [ "$old" != "$address" ] && [ "$old" != "$twin" ]; then ip address del "$old" dev $dev; fi
  done
  { ip address replace "$address" dev $dev && ip address replace "$twin" dev $dev; } || fail "could not assign address $address to $dev"
  # For a relay. Only packets from the tunnel are forwarded by this, and the rules keep them inside it.
  forwarding=/proc/sys/net/ipv4/conf/$dev/forwarding
  [ "$(cat $forwarding)" = 1 ] || echo 1 >$forwarding || fail "could not set kernel parameter $forwarding"
  peers <"$folder/peers.conf"
  ip link set dev $dev mtu "$mtu" up || fail "$dev failed to come up. Its UDP port may be in use: ss -ulpn"
}

show() {
  [ "$(addresses up | sort | xargs)" = "$(printf '%s\n' "$address" "$twin" | sort | xargs)" ] || fail "$dev is down"
  nft list chain ip skep-mesh probes >/dev/null 2>&1 || fail 'the nftables rules are missing'
  if command -v iptables >/dev/null; then relayed -C 2>/dev/null || fail 'the iptables rules are missing'; fi
  dump=$(wg show $dev dump) || exit 1
  if ip -d link show dev $dev | grep -q '^ *wireguard'; then echo kernel; else echo wireguard-go; fi
  printf '%s\n' "$dump" | sed '1s/^[^[:space:]]*[[:space:]]//'
}

# wireguard-go ends when its interface is deleted.
remove() {
  if has_link; then ip link del dev $dev || fail "$dev cannot be deleted"; fi
  nft delete table ip skep-mesh 2>/dev/null
  no_way_out del 2>/dev/null
  for rule in relayed own_ports size_probes; do
    while $rule -D 2>/dev/null; do :; done
  done
}

# Without this file the host is in no mesh yet.
[ -s "$folder/interface" ] || fail "$folder/interface is missing"
read -r address twin range mtu ports <"$folder/interface"
case ${2:-} in
  up)
    for program in wg:wireguard-tools nft:nftables ip:iproute2; do
      command -v "${program%:*}" >/dev/null || fail "${program%:*} is not installed: apt-get install ${program#*:}"
    done
    rules
    make_link
    configure
    ;;
  configure) configure ;;
  peers) peers ;;
  show) show ;;
  remove) remove ;;
  *) fail "usage: mesh.sh DIRECTORY up|configure|peers|show|remove" ;;
esac
exit 0

#!/bin/bash
# A host's line to the others: a router, perhaps with NAT, and a cable with a delay. Sourced by host.sh.
#
#   eth0 of the host -- lan [ router, in $RIG-HOST-line ] wan -- delay.py -- p-HOST of the switch
#
# The host's "line" file stores the connection type: see set_line. Behind NAT the router has the host's address,
# and the host has 192.168.N.2. The router loses its power with the host, and so forgets its mappings.
# shellcheck disable=SC2154 # rig.sh sets the variables

line_of() { cat "$(dir_of "$1")/line" 2>/dev/null; }
router_of() { echo "$RIG-$1-line"; }
office_of() { echo "192.168.$(address_of "$1" | cut -d. -f4)"; }

line_up() { # HOST MAC: makes eth0 in the host's namespace, and the host's port of the switch
  local router folder
  router=$(router_of "$1")
  folder=$(dir_of "$1")
  ip netns add "$router"
  # A busy machine must not add to the delay.
  ip netns exec "$router" nice -n -10 python3 "$RIG_DIR/program/delay.py" wan "$(port_of "$1")" "$folder" &
  save_pid $! "$folder/delay.pid"
  within 30 ip -n "$router" link set "$(port_of "$1")" netns "$switch" 2>/dev/null || die "the line of $1 did not start"
  ip -n "$router" link add lan type veth peer name eth0 address "$2" netns "$RIG-$1"
  if [ "$(line_of "$1")" = public ]; then
    ip -n "$router" link add br0 type bridge stp_state 0 forward_delay 0
    ip -n "$router" link set lan master br0
    ip -n "$router" link set wan master br0
    ip -n "$router" link set br0 up
  else
    ip -n "$router" link set wan address "$2"
    ip -n "$router" addr add "$(office_of "$1").1/24" dev lan
    ip -n "$router" addr add "$(address_of "$1")/24" dev wan
    ip netns exec "$router" sh -c 'echo 1 >/proc/sys/net/ipv4/ip_forward'
    case $(line_of "$1") in cloud*) translate_all "$1" ;; *) translate "$1" ;; esac
  fi
  ip -n "$router" link set lan up
  ip -n "$router" link set wan up
  [ "$(line_of "$1")" = public ] || ip -n "$router" route add default via "$RIG_NET.1"
  [ "$(line_of "$1")" != cloud-private ] || route_private "$1"
}

route_private() { # HOST
  local name
  for name in $(list_hosts); do
    [ "$name" = "$1" ] || ip -n "$(router_of "$1")" route add "$(office_of "$name").0/24" via "$(address_of "$name")"
  done
}

# 1:1 NAT, as in AWS: all ports lead to the host, which also reaches its own outer address.
translate_all() { # HOST
  ip netns exec "$(router_of "$1")" nft -f - <<END
table ip nat {
  chain in { type nat hook prerouting priority dstnat; ip daddr $(address_of "$1") dnat to $(office_of "$1").2; }
  chain out {
    type nat hook postrouting priority srcnat
    ip saddr $(office_of "$1").2 ct original ip daddr != 192.168.0.0/16 snat to $(address_of "$1")
  }
}
END
}

# Most routers preserve the source port. Others pick a new one for each peer, and two of those cannot connect directly.
translate() { # HOST
  local ports=
  [ "$(line_of "$1")" != random-nat ] || ports=fully-random
  ip netns exec "$(router_of "$1")" nft -f - <<END
table ip nat {
  chain out { type nat hook postrouting priority srcnat; oifname wan masquerade $ports; }
  chain in { type filter hook input priority filter; iifname wan ct state new drop; }
}
END
}

line_down() { # HOST
  local pid
  if pid=$(live_pid "$(dir_of "$1")/delay.pid"); then
    kill "$pid"
    within 10 fails on_switch link show "$(port_of "$1")"
  fi
  [ ! -e "/run/netns/$(router_of "$1")" ] || ip netns del "$(router_of "$1")"
}

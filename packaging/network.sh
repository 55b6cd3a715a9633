#!/bin/sh
# Sets up service networking before containers start, and again after the rules are flushed. It is run by the agent, and
# by skep-rules.service at boot. It is idempotent.
#
#   network.sh FOLDER          FOLDER is `network` in the agent's data folder
#   network.sh FOLDER fences   only reloads the failover fence and the mirror gate
#   network.sh FOLDER remove   takes all of it away
#
# The agent leaves two files there: `range` (the range of addresses, and the two of the name servers) and `rules.nft`.
set -u
folder=${1:?network.sh requires the rules directory, such as /var/lib/skep/network}
mark=0x1000 # of what the rules let through; src/router/core/rules.ts has it too
fences=/run/skep/fences # written by src/daemon/fence.ts
status=0

problem() {
  echo "network.sh: $*" >&2
  status=1
}

# Docker drops traffic to containers from other hosts or networks, but preserves an existing DOCKER-USER chain. A host
# that blocks incoming traffic would also block its containers' DNS queries. After a restart, Docker 20.10 evaluates its
# isolation chain before DOCKER-USER.
apart=DOCKER-ISOLATION-STAGE-1
accept() {
  iptables -w 5 -N DOCKER-USER 2>/dev/null
  for chain in DOCKER-USER INPUT $apart; do
    if [ "$chain" = $apart ]; then
      rules=$(iptables -w 5 -S $apart 2>/dev/null) || continue
      # Docker may have put its rules in front of ours. Then we delete ours, and add it in front below.
      echo "$rules" | sed -n 2p | grep -q "$mark/$mark" ||
        iptables -w 5 -D $apart -m connmark --mark "$mark/$mark" -j ACCEPT 2>/dev/null
    fi
    iptables -w 5 -C "$chain" -m connmark --mark "$mark/$mark" -j ACCEPT 2>/dev/null ||
      iptables -w 5 -I "$chain" -m connmark --mark "$mark/$mark" -j ACCEPT ||
      problem "iptables cannot add a rule to $chain"
  done
}

accept_no_more() {
  for chain in DOCKER-USER INPUT $apart; do
    while iptables -w 5 -D "$chain" -m connmark --mark "$mark/$mark" -j ACCEPT 2>/dev/null; do :; done
  done
}

# Only traffic that has passed the rules is routed to containers, so they are unreachable if the rules are missing.
from_host() { ip rule "$@" pref 90 iif lo to "$range" lookup main; }
unmarked() { ip rule "$@" pref 91 fwmark "0/$mark" to "$range" blackhole; }

# Strict reverse path filtering (rp_filter=1) would drop all traffic from the containers.
let_marked_in() {
  all=/proc/sys/net/ipv4/conf/all
  if [ "$(cat $all/src_valid_mark)" = 1 ] || { echo 1 >$all/src_valid_mark; } 2>/dev/null; then return 0; fi
  if [ "$(cat $all/rp_filter)$(cat $all/../default/rp_filter)" = 00 ]; then return 0; fi
  problem 'could not set a kernel parameter. Set it manually: sysctl -w net.ipv4.conf.all.src_valid_mark=1'
}

# The kernel forgets a connection 60 s after one side has finished sending, and then drops a late answer.
keep_half_closed() {
  wait=/proc/sys/net/netfilter/nf_conntrack_tcp_timeout_close_wait
  if [ -w $wait ] && [ "$(cat $wait)" -lt 3600 ]; then { echo 3600 >$wait; } 2>/dev/null; fi
}

# The agent saves each change before it applies it, so rereading the file reveals a change that this load overwrote.
load_fence() {
  loaded=
  for _ in 1 2 3 4 5; do
    saved=$(cat "$fences/$1.nft" 2>/dev/null)
    if [ "$saved" = "$loaded" ]; then return 0; fi
    printf '%s\n' "${saved:-add table bridge $1; delete table bridge $1}" | nft -f - || break
    loaded=$saved
  done
  problem "could not load $fences/$1.nft"
  return 1
}

load_fences() { load_fence skep-fence && load_fence skep-gate; }

load() {
  # Forwarding must not resume while a fenced container is reachable.
  load_fences || return
  # Loaded rules are at least as new as the saved ones.
  if [ -s "$folder/rules.nft" ] && ! nft flush chain ip skep loaded 2>/dev/null; then
    nft -f "$folder/rules.nft" || problem "nft rejected $folder/rules.nft"
  fi
  for address in "$first" "$second"; do
    ip address replace "$address/32" dev lo || problem "the address $address cannot be added"
  done
  ip route replace "$range" dev lo || problem "the route to $range cannot be added"
  # When systemd-networkd starts, it deletes all rules but its own and those of the kernel.
  from_host add protocol kernel 2>/dev/null
  unmarked add protocol kernel 2>/dev/null
  ip rule show pref 91 | grep -q blackhole || problem "the routing rules for $range cannot be added"
  let_marked_in
  keep_half_closed
  if command -v iptables >/dev/null; then accept; fi
}

remove() {
  cat "$fences"/*.tc 2>/dev/null | tc -force -batch - 2>/dev/null
  rm -rf "$fences"
  nft delete table ip skep 2>/dev/null
  nft delete table bridge skep 2>/dev/null
  nft delete table inet skep-frames 2>/dev/null
  nft delete table inet skep-front 2>/dev/null
  nft delete table bridge skep-fence 2>/dev/null
  nft delete table bridge skep-gate 2>/dev/null
  nft delete table ip skep-nudge 2>/dev/null
  while from_host del 2>/dev/null; do :; done
  while unmarked del 2>/dev/null; do :; done
  ip route del "$range" dev lo 2>/dev/null
  for address in "$first" "$second"; do ip address del "$address/32" dev lo 2>/dev/null; done
  if command -v iptables >/dev/null; then accept_no_more; fi
}

# Without this file the agent has never written rules here.
[ -s "$folder/range" ] || exit 0
read -r range first second <"$folder/range"
case ${2:-load} in
  load) load ;;
  fences) load_fences ;;
  remove) remove ;;
  *) problem "unknown command $2: expected load, fences or remove" ;;
esac
exit $status

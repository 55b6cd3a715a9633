#!/bin/sh
# dns-steer.sh FOLDER FROM TO: redirects queries from DNS server FROM (1 or 2) to server TO. Run it before a server
# stops, and with TO equal to FROM after it starts. Otherwise, some lookups take 5 s despite the second server. FOLDER
# is "network" in the agent's data directory. A view's server is named after its port, and has no second server.
case $2 in 1 | 2) ;; *) exit 0 ;; esac
read -r _ one two <"$1/range" || exit
from=$one
to=$one
if [ "$2" = 2 ]; then from=$two; fi
if [ "$3" = 2 ]; then to=$two; fi

# Without rules, there is nothing to redirect.
nft list tables ip | grep -q ' skep$' || exit 0

# Wait until the target server is listening, since it may have just started.
tries=20
until ss -Hlun "src = $to and sport = :7453" | grep -q .; do
  tries=$((tries - 1))
  if [ "$tries" = 0 ]; then exit; fi
  sleep 0.1
done
for protocol in udp tcp; do
  echo "delete element ip skep $protocol-endpoints { $from . 53 . 0 }
add element ip skep $protocol-endpoints { $from . 53 . 0 : $to . 7453 }"
done | nft -f - || exit
if [ "$from" = "$to" ]; then exit; fi
sleep 0.1 # what was asked gets its answer
# A client that uses its port again would still reach the old server. Flows to the view servers must stay.
conntrack -D -p udp -r "$from" --reply-port-src 7453 >/dev/null 2>&1
exit 0

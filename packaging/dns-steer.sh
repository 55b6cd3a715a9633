#!/bin/sh
# dns-steer.sh FOLDER FROM TO: leads the questions for name server FROM (1 or 2) to the name server TO. Used before a
# server stops, and after its start with FROM as TO. Without this a lookup now and then takes 5 s, although there is a
# second server. FOLDER is the folder "network" in the data folder of the agent.
# The server of a view has its port as its name, and no twin.
case $2 in 1 | 2) ;; *) exit 0 ;; esac
read -r _ one two <"$1/range" || exit
from=$one
to=$one
if [ "$2" = 2 ]; then from=$two; fi
if [ "$3" = 2 ]; then to=$two; fi

# Without rules there are no questions to lead.
nft list tables ip | grep -q ' skep$' || exit 0

# Questions only go to a server that listens. One that has just started needs a moment.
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

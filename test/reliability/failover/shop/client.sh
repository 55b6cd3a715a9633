#!/bin/sh
# Writes through one address, and logs each confirmation as "STORE ID MILLISECONDS".
n=0
while sleep 3; do
  n=$((n + 1))
  curl -s --connect-timeout 2 -m 10 "http://$1/cgi-bin/put?$1-$n" | while read -r line; do
    echo "$line $(date +%s%3N)" >>/root/ledger
  done
done

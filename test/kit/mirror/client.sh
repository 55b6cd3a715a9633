#!/bin/sh
# client.sh ADDRESS write|read TIMEOUT_MS: appends each row that PostgreSQL confirmed or showed to /root/ledger.
# The row's time is when its transaction began. A client never cancels a commit.
case $2 in
write) sql='insert into ledger default values returning id, at \watch 0.1' ;;
read) sql='select id, at from ledger order by at desc limit 4 \watch 0.3' ;;
esac

# Debian's wrapper around psql is a Perl script, which is too slow to restart this often.
for psql in /usr/lib/postgresql/*/bin/psql; do :; done
options="connect_timeout=2 keepalives_idle=1 keepalives_interval=1 tcp_user_timeout=$3 sslmode=disable gssencmode=disable"
while :; do
  printf '%s\n' "$sql" | "$psql" -XqAt "host=$1 user=postgres password=ledger-secret $options" >>/root/ledger
  sleep 0.5
done

# shellcheck shell=sh disable=SC2034,SC2153 # the parts share their variables; install.sh loads them all
# --rejoin: a host whose certificate the cluster refuses joins again with a token. Its volumes and containers stay.

# Each step is idempotent. The first ones stop a former founder from creating a new cluster if the run is interrupted.
drop_certificates() {
  if [ -z "$REJOIN" ]; then return 0; fi
  data=$(data_folder)
  change "stop the agent, and move its certificates to $data/pki.old" || return 0
  stop_agent
  stop_left_etcd
  if is_server; then serves=true; else serves=false; fi
  printf '{"v":1,"servers":["%s"]}\n' "$JOIN" >"$WORK/servers.json"
  printf '{"v":1,"serves":%s,"reason":"it has joined again","at":%s000}\n' "$serves" "$(date +%s)" >"$WORK/serving.json"
  write_file "$WORK/servers.json" "$data/servers.json" 600
  write_file "$WORK/serving.json" "$data/serving.json" 600
  # As for any server that has left, its etcd data is set aside and its secrets key is deleted.
  if [ -d "$data/etcd/data" ]; then move_file "$data/etcd/data" "$data/etcd/data.left-$(date +%s)000"; fi
  rm -f "$data/pki/secrets-key.json" "$data/pki/alerts.json"
  # The cluster may have upgraded etcd in the meantime.
  rm -f "$data/etcd-program/etcd"
  if [ -f "$data/pki/host.json" ]; then
    rm -rf "$data/pki.old"
    move_file "$data/pki" "$data/pki.old"
  fi
}

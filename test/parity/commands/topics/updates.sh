# shellcheck shell=sh disable=SC2016,SC2154 # sourced by run-case.sh

update_fails_after_writing() {
  services <<'END'
reader: {<<: *box, volumes: ['data:/data:ro']}
db: {<<: *built, volumes: ['data:/data'], healthcheck: {test: [CMD, test, -e, /tmp/up], interval: 1s}, command: [sh, -c, 'cat /app/v >>/data/starts; grep -q v1 /app/v && touch /tmp/up && exec sleep 999']}
END
  sources v1 && up && sources v2
  up
  sleep 10
  fact 'versions that started' "$(inside reader 'uniq /data/starts')"
}

update_fails_after_migration() {
  services <<'END'
reader: {<<: *box, volumes: ['data:/data:ro']}
migrate: {<<: *box, volumes: ['data:/data'], command: [sh, -c, 'echo schema-v1 >>/data/runs']}
web: {<<: *box, command: [sh, -c, 'exec sleep 999 # v1'], depends_on: {migrate: {condition: service_completed_successfully}}}
END
  up && change schema-v1 schema-v2 && change 'exec sleep 999 # v1' 'exit 1'
  up
  sleep 10
  fact migrations "$(inside reader 'cat /data/runs')"
}

update_stops_worker_first() {
  services <<'END'
reader: {<<: *box, volumes: ['data:/data'], ports: ['8097:80'], command: [sh, -c, 'touch /data/log; exec nc -ll -p 80 -e sh -c "cat >>/data/log"']}
worker: {<<: *box, depends_on: [reader], command: [sh, -c, 'while :; do echo v1 | nc reader 80; sleep 0.1; done']}
END
  up && eventually inside reader 'grep -q v1 /data/log'
  change 'echo v1' 'echo v2' && up && eventually inside reader 'grep -q v2 /data/log'
  sleep 3
  fact 'order of the writes' "$(inside reader 'uniq /data/log')"
}

update_dependency_first() {
  services <<'END'
api: {<<: *box, expose: [80], command: [nc, -ll, -p, '80', -e, echo, v1]}
web: {<<: *box, expose: [80], depends_on: [api], command: [sh, -c, 'while :; do nc api 80 >>/seen-by-v1; sleep 0.1; done']}
END
  up && change v1 v2 && up && eventually inside web 'test -s /seen-by-v2'
  fact 'versions that the new client saw' "$(inside web 'sort -u /seen-by-v2')"
}

first_start_is_slow() {
  services <<'END'
db: {<<: *box, restart: always, volumes: ['data:/data'], healthcheck: {test: [CMD, test, -e, /data/done], interval: 1s, retries: 1}, command: [sh, -c, 'echo start >>/data/log; sleep 20; touch /data/done; exec sleep 999']}
END
  up
  eventually inside db 'test -e /data/done'
  fact starts "$(inside db 'cat /data/log')"
}

crash_keeps_files() {
  services <<'END'
web: {<<: *box, restart: always, ports: ['8096:80'], command: [sh, -c, 'echo start >>/starts; until rm /crash 2>/dev/null; do sleep 0.2; done; exit 1']}
END
  up && inside web 'echo one >/upload; sleep 11; touch /crash'
  eventually inside web '[ "$(wc -l </starts)" = 2 ]'
  fact upload "$(inside web 'cat /upload')"
}

failed_worker_runs_once() {
  services <<'END'
reader: {<<: *box, volumes: ['data:/data:ro']}
billing: {<<: *box, volumes: ['data:/data'], command: [sh, -c, 'echo charge >>/data/runs; sleep 2; exit 1']}
END
  up
  sleep 20
  fact runs "$(inside reader 'cat /data/runs')"
}

published_port_keeps_client() {
  services <<'END'
web: {<<: *box, ports: ['8098:80'], command: [nc, -ll, -p, '80', -e, sh, -c, 'netstat -tn | grep -o "198[.]51[.]100[.]2"']}
END
  ip netns add "$tool-client"
  ip link add "to-$tool" type veth peer name eth0 netns "$tool-client"
  ip address add 198.51.100.1/30 dev "to-$tool" && ip link set "to-$tool" up
  ip -n "$tool-client" address add 198.51.100.2/30 dev eth0 && ip -n "$tool-client" link set eth0 up

  visit() { ip netns exec "$tool-client" bash -c 'timeout 5 cat </dev/tcp/198.51.100.1/8098'; }
  up && eventually visit
  fact 'client address' "$(visit)"
  ip link delete "to-$tool" && ip netns delete "$tool-client"
}

# shellcheck shell=sh disable=SC2016,SC2034,SC2046,SC2154 # sourced by run-case.sh

stop_one_service() {
  services <<'END'
db: *box
web: {<<: *box, depends_on: [db]}
END
  up && dc stop web
  running db web
}

stop_sends_signal() {
  services <<'END'
web:
  <<: *box
  volumes: ['data:/data']
  stop_signal: SIGUSR1
  stop_grace_period: 1m
  command: [sh, -c, 'trap "touch /data/graceful; exit" USR1; echo ready; sleep 999 & wait']
END
  up && eventually has_logged web ready && dc stop && dc start
  fact files "$(inside web 'ls /data')"
}

stop_other_file() {
  echo 'web: *box' | services
  echo 'metrics: *box' | services extra.yaml
  global='-f compose.yaml -f extra.yaml' up
  dc -f extra.yaml stop $(skep_only --only-enabled)
  running web metrics
  dc -f extra.yaml stop
  fact 'web by default' "$(count web)"
}

start_keeps_hostname() {
  services <<'END'
mq: {<<: *box, volumes: ['data:/data']}
END
  up && before=$(inside mq hostname)
  dc stop && fact stopped "$(count mq)" && dc start
  same hostname "$before" "$(inside mq hostname)"
}

start_dependencies() {
  services <<'END'
db: *box
web: {<<: *box, depends_on: [db]}
END
  up && dc stop && dc start web
  running db web
}

restart_keeps_hostnames() {
  services <<'END'
mq: {<<: *sharing, scale: 2}
END
  up && before=$(in_each mq hostname)
  dc restart
  same hostnames "$before" "$(in_each mq hostname)"
  fact distinct "$(echo "$before" | uniq | wc -l)"
  fact 'shared with a task' "$(echo "$before" | grep -c "$(run_deployed mq hostname)")"
}

restart_explicit_hostname() {
  services <<'END'
mq: {<<: *box, hostname: rabbit, volumes: ['data:/data']}
END
  up && dc restart
  fact hostname "$(inside mq hostname)"
}

restart_ignores_file_changes() {
  echo 'web: {<<: *box, environment: {V: one}}' | services
  up && before=$(started web) && change one two && dc restart
  same 'start time' "$before" "$(started web)"
  fact value "$(inside web 'echo $V')"
}

restart_dependants() {
  services <<'END'
db: *box
web: {<<: *box, depends_on: {db: {condition: service_started, restart: true}}}
END
  up && before=$(started web)
  dc restart --no-deps db
  same 'with no-deps' "$before" "$(started web)"
  dc restart db
  same 'by default' "$before" "$(started web)"
}

down_keeps_volumes() {
  services <<'END'
web: {<<: *box, volumes: ['data:/data', /scratch]}
END
  up && inside web 'touch /data/f /scratch/f' && dc down
  running web
  up
  fact named "$(inside web 'ls /data')"
  fact anonymous "$(inside web 'ls /scratch')"
}

down_cancels_tasks() {
  echo 'web: *box' | services
  up && flags=-d run_deployed web sleep 900 && eventually has_tasks 1
  dc down
  fact 'tasks after down' "$(tasks | wc -l)"
  dc down --remove-orphans
  outcome cancelling eventually has_tasks 0
}

down_other_file() {
  echo 'web: *box' | services
  echo 'metrics: *box' | services extra.yaml
  global='-f compose.yaml -f extra.yaml' up
  dc -f extra.yaml down $(skep_only --only-enabled)
  running web metrics
}

ps_quiet() {
  echo 'web: *box' | services
  up
  if [ "$(dc ps -q web | wc -w)" = 1 ]; then fact output id; else fact output table; fi
}

# shellcheck shell=sh disable=SC2016,SC2034,SC2046,SC2154 # sourced by run-case.sh

depends_starts_dependencies() {
  services <<'END'
db: *box
web: {<<: *box, depends_on: [db]}
END
  up web
  running db web
}

depends_no_deps() {
  services <<'END'
db: *box
web: {<<: *box, depends_on: [db]}
END
  outcome up up --no-deps web
  running db web
}

depends_waits_until_healthy() {
  services <<'END'
db: {<<: *box, volumes: ['data:/data'], healthcheck: {test: 'touch /data/checked', interval: 1s}}
web:
  <<: *box
  volumes: ['data:/data']
  command: [sh, -c, 'ls /data >/seen; exec sleep 999']
  depends_on: {db: {condition: service_healthy}}
END
  up
  fact seen "$(inside web 'cat /seen')"
}

depends_unhealthy() {
  services <<'END'
db: {<<: *box, healthcheck: {test: 'false', interval: 500ms, retries: 2, timeout: 1h}}
web: {<<: *box, depends_on: {db: {condition: service_healthy}}}
END
  outcome up up
  running web
}

depends_exits_before_healthy() {
  services <<'END'
db: {<<: *box, command: 'true', healthcheck: {test: 'false', interval: 1s, retries: 50}}
web: {<<: *box, depends_on: {db: {condition: service_healthy}}}
END
  outcome up up
  running web
}

depends_completed() {
  services <<'END'
seed: {<<: *box, volumes: ['data:/data'], command: [touch, /data/seeded]}
web: {<<: *box, volumes: ['data:/data'], depends_on: {seed: {condition: service_completed_successfully}}}
END
  outcome up up
  fact files "$(inside web 'ls /data')"
}

depends_job_fails() {
  services <<'END'
seed: {<<: *box, command: 'false'}
web: {<<: *box, depends_on: {seed: {condition: service_completed_successfully}}}
END
  outcome up up
  running web
}

depends_optional() {
  services <<'END'
cache: {<<: *box, profiles: [cache]}
web: {<<: *box, depends_on: {cache: {condition: service_started, required: false}}}
END
  outcome up up
  running cache web
}

depends_cycle() {
  services <<'END'
a: {<<: *box, depends_on: [b]}
b: {<<: *box, depends_on: [a]}
END
  outcome up up
}

depends_restart_on_update() {
  services <<'END'
db: {<<: *box, environment: {V: one}}
web: {<<: *box, depends_on: {db: {condition: service_started, restart: true}}}
END
  up && before=$(started web)
  change one two && outcome up up
  same 'start time' "$before" "$(started web)"
}

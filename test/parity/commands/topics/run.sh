# shellcheck shell=sh disable=SC2016,SC2034,SC2046,SC2154 # sourced by run-case.sh

run_before_up() {
  services <<'END'
db: *box
web: {<<: *box, depends_on: [db]}
END
  fact output "$(run web echo hello)"
  running db web
  outcome up up
  fact 'web after up' "$(count web)"
}

run_no_deps() {
  services <<'END'
db: *box
web: {<<: *box, depends_on: [db]}
END
  fact output "$(flags=--no-deps run web echo hello)"
  running db
}

run_builds_first() {
  echo 'web: *built' | services
  sources one && up && before=$(ids web)
  sources two
  fact task "$(run web cat /app/v)"
  sources three
  fact 'next task' "$(run web cat /app/v)"
  same container "$before" "$(ids web)"
}

run_current_file() {
  services <<'END'
web: {<<: *box, environment: {V: one}, ports: ['18080:80']}
END
  up && change one two
  fact 'without build' "$(run_deployed web sh -c 'echo $V')"
  fact 'with build' "$(run web sh -c 'echo $V')"
}

run_own_anonymous_volume() {
  echo 'web: {<<: *built, volumes: [/app]}' | services
  sources one && up
  fact task "$(run web sh -c 'cat /app/v; rm /app/v')"
  fact 'with build' "$(inside web 'ls /app')"
  run_deployed web rm /app/v
  fact 'without build' "$(inside web 'ls /app')"
}

run_shares_named_volume() {
  services <<'END'
web: {<<: *box, volumes: ['data:/data']}
END
  run web touch /data/migrated && up
  fact files "$(inside web 'ls /data')"
}

run_exit_status() {
  echo 'web: *box' | services
  run_status web sh -c 'exit 42'
  fact status $?
}

run_default_command() {
  echo 'job: {<<: *box, command: [echo, default]}' | services
  fact output "$(run job)"
}

run_overrides() {
  echo 'web: {<<: *box, environment: {A: file, B: file}}' | services
  echo MODE=fast >.env
  fact output "$(flags='-e B=flag -e MODE -e NOPE -u 1234 --workdir /tmp' run web sh -c 'echo $A $B $MODE ${NOPE-unset} $(id -u) $PWD')"
}

run_starts_stopped_dependency() {
  services <<'END'
db: *box
web: {<<: *box, depends_on: [db]}
END
  up && dc stop db
  run_deployed web true
  fact 'without build' "$(count db)"
  run web true
  fact 'with build' "$(count db)"
}

run_exec() {
  echo 'web: *box' | services
  up
  fact output "$(dc exec -T -e A=set -e NOPE web sh -c 'echo $A ${NOPE-unset}')"
}

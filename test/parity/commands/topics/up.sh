# shellcheck shell=sh disable=SC2016,SC2034,SC2046,SC2154 # sourced by run-case.sh

up_is_idempotent() {
  echo 'web: *box' | services
  outcome first up
  before=$(ids web)
  outcome second up
  same container "$before" "$(ids web)"
}

up_recreates_only_changes() {
  services <<'END'
web: {<<: *box, environment: {V: one}}
db: *box
END
  up && before=$(ids db)
  change one two && up
  fact value "$(inside web 'echo $V')"
  same db "$before" "$(ids db)"
}

up_one_service() {
  services <<'END'
web: *box
mailer: *box
END
  up web
  running web mailer
}

up_first_name() {
  services <<'END'
store: *box
mailer: *box
END
  dc up -d --wait store
  running store
  [ "$tool" = compose ] || dc down store -d
}

up_ignores_other_errors() {
  services <<'END'
web: *box
mailer: {<<: *box, env_file: missing.env}
hooked: {<<: *box, pre_stop: [{command: 'true'}]}
END
  outcome selected up web
  outcome all up
  running web mailer
}

up_keeps_anonymous_volumes() {
  echo 'web: {<<: *built, volumes: [/app]}' | services
  sources one && up
  sources two && up
  fact content "$(inside web 'cat /app/v')"
}

up_renews_anonymous_volumes() {
  services <<'END'
web: {<<: *built, volumes: [/app, 'data:/data']}
END
  sources one && up && inside web 'echo kept >/data/f'
  sources two && outcome up up -V
  fact content "$(inside web 'cat /app/v /data/f')"
}

up_removes_orphans() {
  services <<'END'
web: *box
old: *box
END
  up && change '  old:.*' '' && up --remove-orphans
  running web old
}

up_scales() {
  echo 'web: {<<: *box, scale: 2}' | services
  up && fact before "$(count web)"
  dc scale web=1
  running web
}

up_starts_stopped_services() {
  services <<'END'
web: {<<: *sharing, scale: 2, command: [sh, -c, 'echo one >>/data/runs; exec sleep 999']}
END
  up && dc stop && change one two && up
  fact runs "$(inside web 'cat /data/runs')"
}

up_second_writer() {
  echo "db: {<<: *box, scale: 1, volumes: ['data:/data']}" | services
  up && change 'scale: 1' 'scale: 2'
  outcome up up
}

up_password_in_command() {
  services <<'END'
db: {<<: *box, command: [sh, -c, 'echo "$$*" >/args; exec sleep 999', sh, --requirepass, 'one $$two']}
END
  up && eventually inside db 'test -s /args'
  fact arguments "$(inside db 'cat /args')"
  fact 'passwords in config' "$(config | grep -c 'one .*two')"
}

up_project_directory() {
  echo 'web: {<<: *box, environment: {V: $V}, env_file: more.env}' | services
  mkdir -p "base/$project" && echo V=wrong >.env
  echo V=base >"base/$project/.env" && echo W=more >"base/$project/more.env"
  global="-f compose.yaml --project-directory base/$project"
  dc up -d --wait
  fact values "$(inside web 'echo $V $W')"
}

up_merges_override() {
  echo 'web: {<<: *box, environment: {A: base, B: base}}' | services
  echo 'services: {web: {environment: {B: override}}}' >compose.override.yaml
  up
  fact values "$(inside web 'echo $A $B')"
}

up_requires_variables() {
  services <<'END'
web: {<<: *box, environment: {V: '${NEEDED:?}'}}
END
  outcome up up
  running web
}

up_dry_run() {
  echo 'web: *box' | services
  up --dry-run
  running web
}

up_encrypted_env_file() {
  echo 'web: {<<: *box, env_file: app.env}' | services
  echo 'KEY=ENC[AES256_GCM,data:AAAA,iv:AAAA,tag:AAAA,type:str]' >app.env
  outcome up up
}

up_detached() {
  services <<'END'
db: {<<: *box, healthcheck: {test: 'false', interval: 500ms, retries: 1}}
web: {<<: *box, depends_on: {db: {condition: service_healthy}}}
END
  outcome up dc up -d
}

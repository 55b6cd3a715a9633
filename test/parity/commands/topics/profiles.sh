# shellcheck shell=sh disable=SC2016,SC2034,SC2046,SC2154 # sourced by run-case.sh

profiles_disabled() {
  services <<'END'
web: *box
debug: {<<: *box, profiles: [debug]}
END
  up
  running web debug
}

profiles_from_env_file() {
  services <<'END'
web: *box
debug: {<<: *box, profiles: [debug]}
END
  echo COMPOSE_PROFILES=debug >.env
  up
  running web debug
}

profiles_named_service() {
  services <<'END'
web: *box
debug: {<<: *box, profiles: [debug]}
END
  up debug
  running web debug
}

profiles_up_leaves_running() {
  services <<'END'
web: *box
debug: {<<: *box, profiles: [debug]}
END
  global='--profile debug' up
  up
  running debug
}

profiles_start_skips() {
  services <<'END'
web: *box
debug: {<<: *box, profiles: [debug]}
END
  global='--profile debug' up
  dc --profile debug stop && dc start
  running web debug
}

profiles_down() {
  services <<'END'
web: *box
debug: {<<: *box, profiles: [debug]}
END
  global='--profile debug' up
  dc down
  running web debug
}

profiles_task_reaches_service() {
  services <<'END'
api: {<<: *box, command: [sh, -c, 'echo page >/tmp/index.html; exec httpd -f -p 3000 -h /tmp']}
test: {<<: *box, profiles: [test], command: [wget, -qO-, 'http://api:3000/']}
END
  up
  fact output "$(run_deployed test)"
}

# shellcheck shell=sh disable=SC2016,SC2034,SC2046,SC2154 # sourced by run-case.sh

logs_select_and_tail() {
  services <<'END'
web: {<<: *box, command: [sh, -c, 'echo line-1; echo line-2; exec sleep 999']}
db: {<<: *box, command: [sh, -c, 'echo line-db >&2; exec sleep 999']}
END
  up && eventually has_logged web line-2 && eventually has_logged db line-db
  fact all "$(logged | sort)"
  fact tail "$(logged --tail 1 web)"
}

logs_of_finished_service() {
  echo 'job: {<<: *box, command: [echo, line-done]}' | services
  up && eventually has job 0
  fact lines "$(logged job)"
}

logs_after_restart() {
  services <<'END'
web: {<<: *box, command: [sh, -c, 'echo line-start; exec sleep 999']}
END
  up && dc restart web
  fact lines "$(logged web)"
  fact history "$(logged web $(skep_only --history))"
}

logs_after_stop() {
  services <<'END'
web: {<<: *box, command: [sh, -c, 'echo line-start; exec sleep 999']}
END
  up && dc stop
  fact lines "$(logged web)"
  fact history "$(logged web $(skep_only --history))"
}

logs_follow_new_service() {
  services <<'END'
web: {<<: *box, command: [sh, -c, 'echo line-web; exec sleep 999']}
mailer: {<<: *box, command: [sh, -c, 'while echo line-mailer; do sleep 1; done']}
END
  up web
  $PROGRAM logs -f >out 2>&1 3>&- 4>&- &
  eventually grep -q line-web out && up
  outcome following eventually grep -q line-mailer out
  kill $!
}

logs_show_settings() {
  services <<'END'
web: {<<: *box, env_file: app.env, command: [sh, -c, 'echo "<$$PORT $$TZ $$PUID>"; exec sleep 999']}
END
  printf 'PORT=3000\nTZ=Europe/Berlin\nPUID=1000\n' >app.env
  up && eventually has_logged web '>'
  fact line "$(dc logs web | grep -o '<.*>')"
}

cp_both_ways() {
  echo 'web: *box' | services
  mkdir dir && echo text >dir/f && chmod 750 dir/f
  up && dc cp dir web:/tmp && dc cp web:/tmp/dir/f back
  fact file "$(cat back) $(stat -c %a back)"
  outcome 'missing file' dc cp web:/nothing .
}

cp_to_replicas() {
  echo 'web: {<<: *box, scale: 2}' | services
  echo text >f && up
  dc cp f web:/default && dc cp --all f web:/all
  fact 'by default' "$(in_each web 'cat /default')"
  fact 'with all' "$(in_each web 'cat /all')"
}

cp_from_stopped() {
  echo 'web: *box' | services
  up && inside web 'touch /f' && dc stop
  outcome copy dc cp web:/f .
}

cp_from_completed() {
  echo "job: {<<: *box, command: [sh, -c, 'echo text >/report']}" | services
  up && eventually has job 0 && eventually dc cp job:/report .
  fact file "$(cat report)"
}

files_outside_volumes() {
  echo "web: {<<: *box, ports: ['8095:80']}" | services
  state='cat /www/upload; stat -c "%u %a" /www/upload; ls /etc/group 2>/dev/null'
  up && inside web 'mkdir -p /www; echo one >/www/upload; chown 1000 /www/upload; chmod 640 /www/upload; rm /etc/group'
  dc restart web && fact 'after a restart' "$(inside web "$state")"
  inside web 'echo two >>/www/upload'
  dc stop && dc start && fact 'after a stop' "$(inside web "$state")"
  change 999 998 && up && fact 'after an update' "$(inside web "$state" 2>/dev/null)"
}

# shellcheck shell=sh disable=SC2016,SC2034,SC2046,SC2154 # sourced by run-case.sh

build_does_not_start() {
  echo 'web: {<<: *built, image: parity/built:1}' | services
  sources "$tool" && outcome build dc build
  same content "$tool" "$(docker run --rm --pull never --network none parity/built:1 cat /app/v)"
  running web
}

build_one_service() {
  services <<'END'
web: *built
broken: {<<: *idle, build: {dockerfile: Broken}}
END
  sources one && printf 'FROM %s\nCOPY missing /\n' "$image" >Broken
  outcome selected dc build web
  outcome all dc build
}

build_no_cache() {
  echo 'web: {<<: *built, image: parity/uncached:1}' | services
  printf 'FROM %s\nRUN cat /proc/sys/kernel/random/uuid >/id\n' "$image" >Dockerfile
  up && before=$(inside web 'cat /id')
  dc build --no-cache && dc up -d --wait
  same content "$before" "$(inside web 'cat /id')"
}

build_extra_tags() {
  services <<'END'
web: {<<: *idle, build: {context: ., tags: ['parity/live:1']}}
worker: {<<: *box, image: 'parity/live:1', depends_on: [web]}
END
  sources one && dc build && up
  sources two && dc build && up
  fact worker "$(inside worker 'cat /app/v')"
}

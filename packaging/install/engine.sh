# shellcheck shell=sh disable=SC2034,SC2153 # the parts share their variables; install.sh loads them all
# The container engine and etcd. It uses what is installed, and installs what is missing. Debian's etcd package starts
# a service of its own. Skep does not need that, because its agent runs its own etcd. So the service is stopped if
# this script installed the package.

DOCKERD_PID=$RUN/dockerd.pid
DOCKERD_LOG=$(dirname "$LOG")/dockerd.log

PODMAN_SOCKET=/run/podman/podman.sock
ENGINE=

# find_engine: succeeds if an engine responds. Sets $ENGINE to its command and $ENGINE_NAME to its display name.
find_engine() {
  ENGINE=
  if docker_answers; then
    ENGINE=docker
    ENGINE_NAME="Docker $(timeout 20 docker version --format '{{.Server.Version}}')"
  elif podman_answers; then
    ENGINE=podman
    ENGINE_NAME="Podman $(podman_version)"
  fi
  [ -n "$ENGINE" ]
}

docker_answers() { have docker && ! docker_is_podman && timeout 20 docker version >/dev/null 2>&1; }

# The podman-docker package provides a `docker` command that runs Podman, and works without any service.
docker_is_podman() { docker --version 2>/dev/null | grep -qi podman; }

# The agent needs the socket, although the podman command does not.
podman_answers() { have podman && [ -S "$PODMAN_SOCKET" ] && podman_version >/dev/null; }

podman_version() { timeout 20 podman --url "unix://$PODMAN_SOCKET" version --format '{{.Server.Version}}' 2>/dev/null; }

# True when Podman is the engine of this host, and systemd only has to open its socket.
podman_can_start() {
  ! have dockerd && have podman && [ "$INIT" = systemd ] && systemctl cat podman.socket >/dev/null 2>&1
}

start_podman() {
  change 'enable podman.socket' || return 0
  quietly systemctl enable --now podman.socket ||
    fail 'systemd could not start podman.socket' 'for details: journalctl -u podman.socket -n 50' "$WORK/step.log"
  within 30 podman_answers ||
    fail "podman.socket was started, but $PODMAN_SOCKET did not respond within 30 s" 'for details: journalctl -u podman -n 50'
  note 'enabled podman.socket, which Skep uses to connect to Podman'
}

step_engine() {
  step 'Setting up the container engine' 6
  ready_engine
  service_packages
  volume_packages
  git_packages
  action_packages
  step_ok "${ENGINE_NAME:+$ENGINE_NAME is running}"
}

ready_engine() {
  if find_engine; then return 0; fi
  if podman_can_start; then
    ENGINE=podman
    start_podman
    if [ -z "$DRY_RUN" ]; then find_engine || fail 'Podman is not responding' 'for details: podman version'; fi
    return 0
  fi
  ENGINE=docker
  if ! have dockerd; then
    engine_packages
    # shellcheck disable=SC2086 # a list of names
    if change "apt-get install $wanted"; then
      keep_containers_running
      apt_install package $wanted
      # Since Debian 13, the client is a separate package.
      have docker || apt_install package docker-cli
      # Docker 23 and later needs it for BuildKit. Debian 12 has no such package, and needs none.
      if apt-cache show docker-buildx 2>/dev/null | grep -q '^Package:'; then
        apt_try package docker-buildx || note 'docker-buildx could not be installed; only builds on this host need it'
      fi
      note "installed $wanted"
    fi
  fi
  if change 'start Docker'; then start_docker; fi
  if [ -z "$DRY_RUN" ]; then
    find_engine || fail 'Docker is not responding' "for details: docker version" "$DOCKERD_LOG"
  fi
}

DOCKER_SETTINGS=/etc/docker/daemon.json
DOCKER_DATA=/var/lib/docker
LIVE_RESTORE='{ "live-restore": true }'

# Applies only to a host's first Docker, installed by this script. Any earlier Docker leaves a swarm directory, and a
# former Swarm member would not start with this setting.
keep_containers_running() {
  if [ -e "$DOCKER_SETTINGS" ] || [ -e "$DOCKER_DATA/swarm" ]; then return 0; fi
  echo "$LIVE_RESTORE" >"$WORK/daemon.json"
  make_folder "${DOCKER_SETTINGS%/*}" 755
  made docker-settings "$DOCKER_SETTINGS"
  write_file "$WORK/daemon.json" "$DOCKER_SETTINGS" 644
  note "enabled live-restore in $DOCKER_SETTINGS so that containers survive Docker restarts; disable it before using Swarm"
}

# Runs after the Docker that this script installed has been removed. An edited file is kept.
remove_docker_settings() {
  if have dockerd || ! was_made docker-settings "$DOCKER_SETTINGS"; then return 0; fi
  if [ "$(cat "$DOCKER_SETTINGS" 2>/dev/null)" = "$LIVE_RESTORE" ]; then rm -f "$DOCKER_SETTINGS"; fi
  rmdir "${DOCKER_SETTINGS%/*}" 2>/dev/null || true
}

engine_packages() {
  wanted='docker.io'
  have iptables || wanted="$wanted iptables"
  [ -s /etc/ssl/certs/ca-certificates.crt ] || wanted="$wanted ca-certificates"
  # Where the kernel has AppArmor, Docker starts no container without its parser.
  if [ "$(cat /sys/module/apparmor/parameters/enabled 2>/dev/null)" = Y ] && ! have apparmor_parser; then
    wanted="$wanted apparmor"
  fi
}

start_docker() {
  if within 5 docker_answers; then return 0; fi
  if [ "$INIT" = systemd ]; then
    quietly systemctl enable --now docker.service ||
      fail 'systemd could not start docker.service' 'for details: journalctl -u docker -n 50' "$WORK/step.log"
    within 60 docker_answers ||
      fail 'Docker was started, but did not respond within 60 s' 'for details: journalctl -u docker -n 50'
    return 0
  fi
  if [ "$INIT" = openrc ] && [ -x /etc/init.d/docker ]; then
    quietly rc-update add docker default || note 'Docker is not in the default runlevel, so it may not start at boot'
    quietly rc-service docker start ||
      fail 'OpenRC could not start docker' 'for details: rc-service docker start; tail /var/log/docker.log' "$WORK/step.log"
    within 60 docker_answers ||
      fail 'Docker was started, but did not respond within 60 s' 'for details: tail /var/log/docker.log' /var/log/docker.log
    return 0
  fi
  make_folder "$(dirname "$DOCKERD_LOG")" 755
  make_folder "$RUN" 755
  mount_cgroups
  (cd / && exec setsid dockerd >>"$DOCKERD_LOG" 2>&1 </dev/null 9>&-) &
  echo $! >"$DOCKERD_PID"
  made dockerd "$DOCKERD_PID"
  within 60 dockerd_settled
  docker_answers ||
    fail 'dockerd was started, but is not responding' "fix the error in its log ($DOCKERD_LOG), then run this again" "$DOCKERD_LOG"
  note "no systemd: dockerd is running in the background and logging to $DOCKERD_LOG; stop it with: kill \$(cat $DOCKERD_PID)"
}

# Whether dockerd responds or has exited.
dockerd_settled() { docker_answers || ! kill -0 "$(cat "$DOCKERD_PID")" 2>/dev/null; }

# A machine without an init system may lack the cgroup mounts that Docker wants.
mount_cgroups() {
  if [ -n "$(ls /sys/fs/cgroup 2>/dev/null)" ]; then return 0; fi
  mkdir -p /sys/fs/cgroup 2>/dev/null || return 0
  if mount -t cgroup2 cgroup2 /sys/fs/cgroup 2>/dev/null; then note 'mounted /sys/fs/cgroup'; fi
}

step_etcd() {
  step 'Setting up etcd' 6
  if ! runs_containers; then git_packages; fi
  if release_has etcd; then
    brought=$(header etcd)
    step_ok "${brought:+version $brought, }bundled with the release"
    return 0
  fi
  if ! have etcd; then
    if change 'apt-get install etcd-server, and disable the service that comes with it'; then
      made etcd-service disable
      apt_install package etcd-server
      have etcd || fail 'the etcd-server package did not install etcd' 'install etcd 3.4 or later manually'
      if etcd_is_old; then fail "the etcd-server package installed etcd $(etcd_version), but Skep requires 3.4 or later" "$NEWER_ETCD"; fi
      note 'installed etcd-server'
    else
      step_ok
      return 0
    fi
  fi
  if [ -z "$DRY_RUN" ] && was_made etcd-service disable; then disable_etcd_service; fi
  step_ok "version $(etcd_version)"
}

etcd_version() { etcd --version 2>/dev/null | awk 'NR == 1 { print $3 }'; }

# Servers join as learners, which requires etcd 3.4. Ubuntu 22.04 ships 3.3.
etcd_is_old() {
  case $(etcd_version) in
    [0-2].* | 3.[0-3] | 3.[0-3].*) return 0 ;;
  esac
  return 1
}
NEWER_ETCD='use a Skep release file, which includes etcd, or put a newer etcd first in PATH'

# Once, and only when this script installed the package.
disable_etcd_service() {
  if [ -d /run/systemd/system ]; then
    quietly systemctl disable --now etcd.service ||
      fail 'could not stop the etcd service installed by the Debian package' \
        'stop it: systemctl disable --now etcd' "$WORK/step.log"
  elif [ -x /etc/init.d/etcd ]; then
    quietly /etc/init.d/etcd stop || true
    quietly update-rc.d etcd disable || true
  fi
  forget etcd-service disable
  note "stopped and disabled the packaged etcd service, because the Skep agent manages etcd itself"
}

# shellcheck shell=sh disable=SC2034,SC2153 # the parts share their variables; install.sh loads them all
# Rejects hosts where systemd (under SELinux) or Docker (in a snap) could not access Skep's files.

check_confinement() {
  # An existing installation must always be upgradable.
  if [ "$ROLE" = cli ] || { [ -L "$CURRENT" ] && [ -f "$CONFIG" ]; }; then return 0; fi
  if [ -z "$ALLOW_SELINUX" ] && [ "$(cat "$ROOT/sys/fs/selinux/enforce" 2>/dev/null)" = 1 ]; then
    problem "SELinux is in enforcing mode. Skep has no policy for it, so systemd may fail to start the agent" \
      'run setenforce 0 and set SELINUX=permissive in /etc/selinux/config, or continue anyway with --allow-selinux'
  fi
  if runs_containers && docker_is_snap; then
    problem "Docker is installed as a snap, so its containers cannot access Skep's files and volumes" \
      "back up your container data, remove it with 'snap remove docker', and let Skep install Docker: --install-docker"
  fi
}

# A snap's command is often missing from root's PATH, which must not cause a second Docker to be installed.
docker_is_snap() {
  if ! docker_answers; then
    [ -e "$ROOT/snap/docker/current" ]
    return
  fi
  case $(timeout 20 docker info --format '{{.DockerRootDir}} {{.OperatingSystem}}' 2>/dev/null) in
    /var/snap/* | *' Ubuntu Core '*) return 0 ;;
  esac
  return 1
}

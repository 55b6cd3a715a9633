#!/bin/bash
# The engine of hosts with RIG_ENGINE=newest: Docker from Debian unstable, with the containerd image store, buildx and
# Compose. Sourced by host.sh.

newest_cache=${SKEP_ENGINES:-/var/tmp/skep-engines}/rig-newest
newest=/opt/docker-newest
newest_programs='bin/docker bin/docker-init bin/containerd bin/containerd-shim-runc-v2 bin/ctr sbin/docker-proxy sbin/runc'

has_newest_engine() { grep -qsx newest "$(dir_of "$1")/engine"; }

fetch_newest_engine() {
  mkdir -p "${newest_cache%/*}"
  (
    flock 8
    [ ! -e "$newest_cache/.ready" ] || exit 0
    note "unpacking the newest Docker into $newest_cache, once"
    "$(dirname "${BASH_SOURCE[0]}")/unpack.sh" "$newest_cache" unstable docker.io docker-cli docker-buildx docker-compose patchelf >&2 &&
      relink_programs && touch "$newest_cache/.ready"
  ) 8>"$newest_cache.lock" || die 'the newest Docker could not be unpacked: check that apt can reach Debian unstable'
}

# Programs that need a newer C library than Debian 12's 2.36 use the one that was unpacked with them.
relink_programs() {
  local libraries loader program
  libraries=usr/lib/$(uname -m)-linux-gnu
  loader=$(cd "$newest_cache" && echo "$libraries"/ld-linux-*)

  for program in $newest_programs sbin/dockerd libexec/docker/cli-plugins/docker-{buildx,compose}; do
    grep -qaE 'GLIBC_2\.(3[7-9]|[4-9][0-9])' "$newest_cache/usr/$program" || continue
    "$newest_cache/$loader" --library-path "$newest_cache/$libraries" "$newest_cache/usr/bin/patchelf" \
      --set-interpreter "$newest/$loader" --force-rpath --set-rpath "$newest/$libraries" "$newest_cache/usr/$program" || return 1
  done
}

mount_newest_engine() { # ROOT
  mkdir -p "$1$newest"
  read_only "$newest_cache" "$1$newest"
}

install_newest_engine() { # NAME ROOT
  local program
  mkdir -p "$2/usr/local/lib/docker/cli-plugins"
  ln -sf "$newest"/usr/libexec/docker/cli-plugins/docker-{buildx,compose} "$2/usr/local/lib/docker/cli-plugins/"
  for program in $newest_programs; do ln -sf "$newest/usr/$program" "$2/usr/local/bin/"; done

  if has_systemd "$1"; then
    # The host stays without a daemon until Debian's package is installed, whose units then start these programs.
    override_unit "$2" containerd "$newest/usr/bin/containerd"
    override_unit "$2" docker "$newest/usr/sbin/dockerd -H fd:// --containerd=/run/containerd/containerd.sock --feature containerd-snapshotter=true"
  else
    ln -sf "$newest/usr/sbin/dockerd" "$2/usr/local/bin/"
    sed -i 's/"storage-driver": "overlay2"/"features": {"containerd-snapshotter": true}/' "$2/etc/docker/daemon.json"
  fi
}

override_unit() { # ROOT UNIT COMMAND
  mkdir -p "$1/etc/systemd/system/$2.service.d"
  printf '[Service]\nExecStart=\nExecStart=%s\n' "$3" >"$1/etc/systemd/system/$2.service.d/rig.conf"
}

#!/bin/sh
# install.sh PACKAGE...: installs those Debian packages that are missing. It names them first, and starts no service.
set -eu

if ! command -v apt-get >/dev/null; then
  echo "This machine has no apt-get. The rows need the programs of these Debian packages: $*"
  exit 0
fi

missing=
for package; do
  # A Docker from elsewhere will do, and Debian's would replace it.
  if [ "$package" = docker.io ] && command -v dockerd >/dev/null; then continue; fi
  # shellcheck disable=SC2016 # a format of dpkg's
  [ "$(dpkg-query -W -f '${db:Status-Status}' "$package" 2>/dev/null)" = installed ] || missing="$missing $package"
done
[ -n "$missing" ] || exit 0
echo "Installing these Debian packages, without starting their services:$missing"

policy=/usr/sbin/policy-rc.d
if [ ! -e $policy ]; then
  trap 'rm -f $policy' EXIT
  trap 'exit 130' HUP INT TERM
  printf '#!/bin/sh\nexit 101\n' >$policy
  chmod 755 $policy
fi

apt_get() {
  DEBIAN_FRONTEND=noninteractive apt-get -qq -y --no-install-recommends --no-remove -o DPkg::Lock::Timeout=600 "$@" >/dev/null
}
# shellcheck disable=SC2086 # a list of names
apt_get install $missing || { apt_get update && apt_get install $missing; }
# Since Debian 13 the client is a package of its own.
command -v docker >/dev/null || apt_get install docker-cli

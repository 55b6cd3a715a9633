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

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
# Ctrl-C ends apt-get. This script goes on, so that it allows services again.
trap : HUP INT TERM
give_up() {
  echo "$*" >&2
  exit 1
}
# shellcheck source=/dev/null
. "$(dirname "$0")/../../../scripts/test/packages.sh"
apt_install "$missing"
# Since Debian 13, the client is a separate package.
command -v docker >/dev/null || apt_install docker-cli

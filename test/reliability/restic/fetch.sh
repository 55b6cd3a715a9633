#!/bin/sh
# fetch.sh SUITE DIRECTORY: unpacks the restic of a Debian suite to DIRECTORY/usr/bin, and installs nothing.
# It asks the archive that this machine's apt uses, and apt checks the signatures.
set -eu
mkdir -p "$2/lists/partial" "$2/cache"
cd "$2"
# shellcheck disable=SC2016 # apt fills this in
archive=$(apt-get indextargets --format '$(REPO_URI)' 'Origin: Debian' 'Label: Debian' | head -n 1)
[ -n "$archive" ] || { echo 'apt knows no Debian archive. On Debian, run: apt-get update' >&2; exit 1; }
echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg target=Packages] $archive $1 main" >sources.list
own_apt() {
  apt-get -qq -o Dir::Etc::SourceList="$PWD/sources.list" -o Dir::Etc::SourceParts=- -o Dir::State::Lists="$PWD/lists" \
    -o Dir::State::status=/dev/null -o Dir::Cache="$PWD/cache" -o APT::Sandbox::User=root "$@"
}
own_apt update
own_apt download restic
dpkg-deb -x restic_*.deb .

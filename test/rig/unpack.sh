#!/bin/bash
# Unpacks Debian packages, with all that they need, into a directory. Nothing is installed on this machine.
#   unpack.sh DIRECTORY SUITE PACKAGE...
# The packages come from the archive that apt uses here. A directory that is complete stays as it is.
set -euo pipefail
root=$1 suite=$2
shift 2
[ "$(cat "$root/.packages" 2>/dev/null)" != "$suite $*" ] || exit 0

# shellcheck disable=SC2016
mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Origin: Debian' 'Label: Debian' | sed -n 1p)
work=$root.new
rm -rf --one-file-system "$work" "$root"
mkdir -p "$work"/apt/{lists,archives}/partial "$work"/root/usr/{bin,sbin,lib,lib64}
echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] ${mirror:-http://deb.debian.org/debian} $suite main" >"$work/apt/sources.list"
touch "$work/apt/status"
apt=(apt-get -qq -o "Dir::Etc::SourceList=$work/apt/sources.list" -o Dir::Etc::SourceParts=- -o "Dir::State=$work/apt"
  -o "Dir::State::status=$work/apt/status" -o "Dir::Cache=$work/apt" -o Acquire::Languages=none -o APT::Sandbox::User=root)
"${apt[@]}" update --error-on=any
"${apt[@]}" install --download-only --no-install-recommends -y "$@"

for name in bin sbin lib lib64; do ln -s "usr/$name" "$work/root/$name"; done
for package in "$work"/apt/archives/*.deb; do
  dpkg-deb --fsys-tarfile "$package" | tar -x -C "$work/root" --keep-directory-symlink --exclude=./usr/share/{doc,man,locale}
done
# Do the work of the packages' installation scripts.
for name in ip{,6}tables{,-save,-restore}; do ln -sf xtables-nft-multi "$work/root/usr/sbin/$name"; done
echo "$suite $*" >"$work/root/.packages"
mv "$work/root" "$root"
rm -rf "$work"

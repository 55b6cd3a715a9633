#!/bin/sh
# etc-hosts.sh FILE [FOLDER]: puts the names of services from FOLDER at the end of FILE, which is /etc/hosts. Without
# FOLDER it takes them away. Each line of ours has a mark, and all other lines stay as they are.
set -eu
# shellcheck source=/dev/null # checked by itself
. "$(dirname "$0")/install/disk.sh"
file=$(readlink -f "$1")
names=${2:-}
mark=' # written by Skep'

wanted() {
  if [ -z "$names" ]; then return 0; fi
  find "$names" -type f ! -name '.*' -exec cat {} + | sort -k 2 | sed "s/\$/$mark/"
}

ours=$(wanted)
if [ "$ours" = "$(sed -n "/$mark\$/p" "$file")" ]; then exit 0; fi
new=$file.skep-new
trap 'rm -f "$new"' EXIT
# The copy has the owner, mode and labels of the file.
cp -a "$file" "$new"
awk "!/$mark\$/" "$file" >"$new"
if [ -n "$ours" ]; then printf '%s\n' "$ours" >>"$new"; fi
sync_files "$new"
mv "$new" "$file"
sync_files "$(dirname "$file")"

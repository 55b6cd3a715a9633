#!/bin/sh
# etc-hosts.sh FILE [FOLDER]: appends the service names in FOLDER to FILE, normally /etc/hosts. Without FOLDER, it
# removes them. Skep marks its own lines, and leaves all others unchanged.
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

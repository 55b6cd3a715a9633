# shellcheck shell=sh disable=SC2034,SC2153 # the parts share their variables; install.sh loads them all
# The volumes of this host when Skep is removed. They may be the only copy of their data, so --yes alone deletes none.

# The agent notes the folder that it uses. The usual one may still hold volumes from before cell.volumeDir was set.
find_volumes() {
  USUAL_VOLUMES=$(data_folder)/volumes
  VOLUMES=$(cat "$(data_folder)/volume-folder" 2>/dev/null) || VOLUMES=
  case $VOLUMES in /?*) ;; *) VOLUMES=$USUAL_VOLUMES ;; esac
}

# The folder of each set of data, one in each line.
volume_sets() {
  for label in "$VOLUMES"/*/set.json "$USUAL_VOLUMES"/*/set.json; do
    if [ -f "$label" ]; then dirname "$label"; fi
  done | sort -u
}

list_volumes() {
  volume_sets | while IFS= read -r set; do
    name=$(sed -n 's|.*"domain":"\([A-Za-z0-9._-]*\)","name":"\([A-Za-z0-9._-]*\)".*|\1/\2|p' "$set/set.json")
    echo "    ${name#default/}  $set/data"
  done | sort
}

announce_volumes() {
  if [ -z "$(volume_sets)" ]; then return 0; fi
  if [ -n "$DELETE_VOLUMES" ]; then
    echo '  and these volumes, copies and snapshots, for good:'
  else
    echo 'These volumes, copies and snapshots stay on the disk. The cluster cannot use them while this host is away:'
  fi
  list_volumes
}

ask_about_volumes() {
  if [ -z "$PURGE" ] || [ -n "$DELETE_VOLUMES$YES$DRY_RUN" ] || [ -z "$(volume_sets)" ]; then return 0; fi
  printf 'Delete the volumes too? Nobody can undo that. [y/N] ' >&2
  read -r answer || answer=
  case $answer in y | Y | yes) DELETE_VOLUMES=1 ;; esac
}

# The folder itself may be a mount point, with other people's files in it.
delete_volumes() {
  volume_sets | while IFS= read -r set; do rm -rf -- "$set"; done
  rm -f "$VOLUMES/.skep-volumes"
}

is_mount_point() { [ ! -L "$1" ] && mountpoint -q "$1" 2>/dev/null; }

has_mount_point() {
  for entry in "$1" "$1"/*; do
    if is_mount_point "$entry"; then return 0; fi
  done
  return 1
}

# remove_but_volumes FOLDER: a disk that is mounted in it stays too.
remove_but_volumes() {
  if [ -z "$(volume_sets)" ] && ! has_mount_point "$1"; then
    rm -rf "$1"
    return 0
  fi
  if [ -e "$1/.skep-volumes" ]; then return 0; fi
  for entry in "$1"/* "$1"/.[!.]*; do
    if is_mount_point "$entry"; then continue; fi
    if [ -z "$(volume_sets)" ] || [ -z "$(find -H "$entry" -maxdepth 5 -name .skep-volumes -o -name set.json 2>/dev/null | head -n 1)" ]; then
      rm -rf -- "$entry"
    fi
  done
  rmdir "$1" 2>/dev/null || true
}

volumes_farewell() {
  if [ -z "$(volume_sets)" ]; then return 0; fi
  echo 'These volumes stay. If the host joins a cluster again, "skep volume use" finds them:'
  list_volumes
}

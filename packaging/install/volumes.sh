# shellcheck shell=sh disable=SC2034,SC2153 # the parts share their variables; install.sh loads them all
# The volumes of this host when Skep is removed. They may be the only copy of their data, so --yes alone deletes none.

# The agent notes the directory that it uses. Others may still hold volumes from before cell.volumeDir was changed, so
# this also searches everything that a removal deletes.
find_volumes() {
  USUAL_VOLUMES=$(data_folder)/volumes
  VOLUMES=$(cat "$(data_folder)/volume-folder" 2>/dev/null) || VOLUMES=
  case $VOLUMES in /?*) ;; *) VOLUMES=$USUAL_VOLUMES ;; esac
  POOL_RECORD=$(data_folder)/pool.json
  POOL=$(sed -n 's/.*"mountPoint":"\([^"]*\)".*/\1/p' "$POOL_RECORD" 2>/dev/null) || POOL=
  POOL=${POOL:-$VOLUMES}.pool
  VOLUME_ROOTS=$({
    readlink -m "$VOLUMES" "$USUAL_VOLUMES"
    for place in "$(data_folder)" "$DATA" "$OPT" "${CONFIG%/*}"; do marked_below "$place"; done
  } | sort -u)
}

# marked_below DIRECTORY: those that the agent has marked as holding volumes. It does not look into them.
marked_below() {
  if [ -e "$1/.skep-volumes" ]; then
    readlink -f "$1"
    return 0
  fi
  for below in "$1"/* "$1"/.[!.]*; do
    if [ -d "$below" ] && { [ ! -L "$below" ] || [ -e "$below/.skep-volumes" ]; }; then marked_below "$below"; fi
  done
}

# Prints the directory of each volume copy, one per line.
volume_sets() {
  printf '%s\n' "$VOLUME_ROOTS" | while IFS= read -r root; do
    for label in "$root"/*/set.json; do
      if [ -f "$label" ]; then dirname "$label"; fi
    done
  done
}

# label_field SET NAME: a path in the copy's label.
label_field() { sed -n 's|.*"docker":{[^}]*"'"$2"'":"\([^"\\]*\)".*|\1|p' "$1/set.json"; }

# An adopted Docker volume's files are in Docker's data directory.
data_of() {
  for path in "$(label_field "$1" movedTo)" "$(label_field "$1" path)"; do
    if [ -d "$path" ]; then
      echo "$path"
      return 0
    fi
  done
  echo "$1/data"
}

# As with "skep volume rm", an adopted volume goes back to Docker instead of being deleted.
return_to_docker() {
  moved=$(label_field "$1" movedTo) original=$(label_field "$1" path)
  if [ -d "$moved" ] && [ -L "$original" ] && [ ! -e "$original" ]; then rm -- "$original" && move_file "$moved" "$original"; fi
}

# Only a running agent of this release expires restore points, or deletes them when the disk fills up.
delete_restore_points() {
  printf '%s\n' "$VOLUME_ROOTS" | while IFS= read -r root; do rm -rf -- "${root:?}/.points"; done
}

has_restore_points() {
  [ -n "$(printf '%s\n' "$VOLUME_ROOTS" | while IFS= read -r root; do ls "$root/.points" 2>/dev/null || true; done)" ]
}

has_volumes() { [ -n "$(volume_sets)" ] || has_pool; }

list_volumes() {
  volume_sets | while IFS= read -r set; do
    name=$(sed -n 's|.*"domain":"\([A-Za-z0-9._-]*\)","name":"\([A-Za-z0-9._-]*\)".*|\1/\2|p' "$set/set.json")
    echo "    ${name#default/}  $(data_of "$set")"
  done | sort
  if has_pool; then echo "    the storage pool  $POOL"; fi
}

announce_volumes() {
  if ! has_volumes; then return 0; fi
  if [ -n "$DELETE_VOLUMES" ]; then
    echo '  and these volumes, copies and snapshots, permanently. Adopted volumes go back to Docker instead:'
  else
    echo 'These volumes, copies and snapshots will remain on disk. The cluster cannot use them until this host rejoins:'
  fi
  list_volumes
  if [ -z "${NO_DRAIN:-}" ]; then
    echo 'If the cluster has other hosts, the drain first moves volumes and their instances there.'
  fi
}

ask_about_volumes() {
  if [ -z "$PURGE" ] || [ -n "$DELETE_VOLUMES$YES$DRY_RUN" ] || ! has_volumes; then return 0; fi
  printf 'Delete the volumes too? This cannot be undone. [y/N] ' >&2
  read -r answer || answer=
  case $answer in y | Y | yes) DELETE_VOLUMES=1 ;; esac
}

# The folder itself may be a mount point, with other people's files in it.
delete_volumes() {
  volume_sets | while IFS= read -r set; do return_to_docker "$set" && rm -rf -- "$set"; done
  printf '%s\n' "$VOLUME_ROOTS" | while IFS= read -r root; do rm -f -- "$root/.skep-volumes"; done
  delete_pool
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
  if ! has_volumes && ! has_mount_point "$1"; then
    rm -rf "$1"
    return 0
  fi
  if [ -e "$1/.skep-volumes" ]; then return 0; fi
  for entry in "$1"/* "$1"/.[!.]*; do
    if is_mount_point "$entry" || is_part_of_pool "$entry"; then continue; fi
    if [ -z "$(volume_sets)" ] || ! leads_to_volumes "$entry"; then rm -rf -- "$entry"; fi
  done
  rmdir "$1" 2>/dev/null || true
}

# leads_to_volumes PATH: whether it contains volume copies, or is the file that records their location for the next
# removal.
leads_to_volumes() {
  if [ "${1##*/}" = volume-folder ]; then
    [ "$VOLUMES" != "$USUAL_VOLUMES" ]
  else
    [ -n "$(marked_below "$1")$(find -H "$1" -maxdepth 5 -name set.json 2>/dev/null | head -n 1)" ]
  fi
}

volumes_farewell() {
  if ! has_volumes; then return 0; fi
  echo 'These volumes were kept. If the host joins a cluster again, recover them with "skep volume use":'
  list_volumes
}

# shellcheck shell=sh disable=SC2034,SC2153 # the parts share their variables; install.sh loads them all
# Writes files so that they survive a power cut. test/repo/durable.test.ts rejects any other method. Files and
# directories are synced individually, because a global sync waits for every writer on a busy host.

# The Rust coreutils in Ubuntu 26.04 sync everything regardless of the arguments, and their `sync -d` may miss a new
# name or mode. There, use Perl, which every Debian and Ubuntu has.
FSYNC=
# shellcheck disable=SC2016 # for Perl to expand
case $(command -v perl >/dev/null && sync --version 2>/dev/null) in
  *uutils*) FSYNC='use IO::Handle; for (@ARGV) { my $file; open($file, "<", $_) && $file->sync or die "sync $_: $!\n" }' ;;
esac

# sync_files PATH...: files or directories. The unit of the agent and etc-hosts.sh use it too.
sync_files() {
  if [ -n "$FSYNC" ]; then LC_ALL=C perl -e "$FSYNC" -- "$@"; else sync "$@"; fi
}

# write_file SOURCE PATH [MODE]: replaces the file atomically and durably.
write_file() {
  cp -p "$1" "$2.skep-new" &&
    { [ -z "${3:-}" ] || chmod "$3" "$2.skep-new"; } &&
    sync_files "$2.skep-new" &&
    move_file "$2.skep-new" "$2"
}

# move_file FROM TO: renames an already synced file within its directory.
move_file() { mv -fT "$1" "$2" && sync_files "${2%/*}"; }

# move_tree FROM TO: the same for a directory that another program has filled.
move_tree() {
  if [ -n "$FSYNC" ]; then
    LC_ALL=C find "$1" ! -type l -exec perl -e "$FSYNC" -- {} +
  else
    find "$1" ! -type l -exec sync {} +
  fi && move_file "$1" "$2"
}

# add_line FILE LINE: a power cut during the call may truncate this line, but no earlier one.
add_line() { printf '%s\n' "$2" >>"$1" && sync_files "$1" "${1%/*}"; }

# drop_lines FILE GREP-ARGUMENTS...: takes out the lines that match.
drop_lines() {
  dropped_from=$1
  shift
  { grep -av "$@" "$dropped_from" || [ $? = 1 ]; } >"$WORK/lines" && write_file "$WORK/lines" "$dropped_from" 600
}

# sync_folders PATH...: syncs the entries of those directories that exist.
sync_folders() {
  for synced; do
    shift
    if [ -d "$synced" ]; then set -- "$@" "$synced"; fi
  done
  if [ $# -gt 0 ]; then sync_files "$@"; fi
}

# Syncs the directories that this script and its subprocesses modify.
sync_places() {
  sync_folders "$STATE" "${STATE%/*}" "$DATA" "$RELEASES" "$OPT" "${OPT%/*}" "${CONFIG%/*}" "$ROOT/etc" "${LAUNCHER%/*}" \
    "${UNIT%/*}" "${UNIT%/*}/multi-user.target.wants" "${OPENRC_SCRIPT%/*}" "$ROOT/etc/runlevels/default"
}

# Earlier releases did not sync, so a power cut may have left their files empty or full of zeroes.
has_text() { [ -f "$1" ] && LC_ALL=C grep -aq '[[:graph:]]' "$1"; }

is_blank() { [ -f "$1" ] && ! has_text "$1"; }

# whole_lines FILE: skips lines with zeroes or without a newline. A partial journal line would name the wrong path.
whole_lines() {
  tr '\0' '\r' <"$1" | while IFS= read -r whole; do
    case $whole in *"$RETURN"*) ;; *) printf '%s\n' "$whole" ;; esac
  done
}
RETURN=$(printf '\r')

# mend_lines FILE...: removes lines that a power cut has damaged.
mend_lines() {
  for mended; do
    if [ ! -f "$mended" ]; then continue; fi
    whole_lines "$mended" >"$WORK/lines"
    if ! cmp -s "$WORK/lines" "$mended"; then write_file "$WORK/lines" "$mended" 600; fi
  done
}

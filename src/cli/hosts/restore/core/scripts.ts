/** The shell scripts of `skep host add --restore`. */
import { shellWord } from '../../../../base/core/text.ts';
import { script, skepScript } from '../../core/scripts.ts';

/** Reads the step from stdin. */
export const stepScript = skepScript('backup', 'step');

/** Prints the free space for volumes in KiB, then each of the given directories that exists. */
export const roomScript = (folders: readonly string[]): string =>
  script(`data=$(setting dataDir); at=\${data:-$root/var/lib/skep}/volumes
while [ ! -d "$at" ]; do at=$(dirname "$at"); done
df -Pk "$at" | awk 'NR == 2 { print $4 }'
for at in ${folders.map(shellWord).join(' ')}; do if [ -d "$at" ]; then echo "$at"; fi; done`);

/** Lists the volume data sets stored on the host. */
export const setsScript = script(`data=$(setting dataDir); data=\${data:-$root/var/lib/skep}
ls -d "$data"/volumes/*/set.json "$(cat "$data/volume-folder" 2>/dev/null || echo "$data/volumes")"/*/set.json 2>/dev/null; true`);

/**
 * Keeps running if the connection drops. Removes the images Skep loaded, identified by their `skep-` tags, before the
 * packages, because an engine that still has images is not uninstalled.
 */
export const wipeScript = script(`trap '' HUP PIPE
uninstall() {
  installer=$current/install.sh; [ -f "$installer" ] || installer=$root/var/lib/skep-install/install.sh
  said=$(sh "$installer" --uninstall --no-drain --yes "$@" </dev/null 2>&1) || { echo "$said" | tail -n 12 >&2; exit 1; }
}
uninstall
if engine=$(command -v docker || command -v podman); then
  "$engine" images --format '{{.ID}} {{.Repository}}:{{.Tag}}' |
    awk '{ tags[$1] = tags[$1] " " $2 } $2 ~ /:skep-[^:\\/]*$/ { own[$1] } END { for (id in own) print tags[id] }' |
    xargs -r "$engine" rmi >/dev/null 2>&1 || echo 'some images of the backup are in use, and stay'
fi
uninstall --purge --delete-volumes`);

/** Lets a host that has lost its data create the empty cluster that the restore replaces. */
export const forgetClusterScript = script(
  'rm -f "$root/var/lib/skep-install/cluster-id" "$root/var/lib/skep-install/started"',
);

/** Saves the store backup from stdin and prints its path. */
export const receiveStoreScript = script(
  'mkdir -p "$work" && cat >"$work/cluster.skep-backup" && echo "$work/cluster.skep-backup"',
);

/** Always restarts the agent, so the next run can query it. */
const replaceStore = `trap 'rm -f "$work/cluster.skep-backup"' EXIT
case $(sed -n 's/^init.//p' "$root/var/lib/skep-install/choices") in
  systemd) stop() { systemctl stop skep; }; start() { systemctl start skep; } ;;
  openrc) stop() { rc-service skep stop; }; start() { rc-service skep start; } ;;
  *)
    stop() { pid=$(cat "$root/run/skep/agent.pid") && kill "$pid" && timeout 90 sh -c "while [ -e /proc/$pid/exe ]; do sleep 0.2; done"; }
    start() { sh "$current/install.sh" --quiet; } ;;
esac
stop </dev/null
skep backup step
status=$?
start </dev/null && exit $status`;

/**
 * Replaces the store in its own session so it survives a disconnect. Shares the installer's lock and log, so
 * `followScript` can track it. Reads the step from stdin and is idempotent per `run`.
 */
export const startStoreScript = (run: string): string =>
  script(`cd "$work" && step=$(cat) && exec 7>lock || exit
[ "$(cat run 2>/dev/null)" != ${shellWord(run)} ] || exit 0
flock -w 5 7 || { echo 'another skep host add is at work here' >&2; exit 3; }
rm -f status; echo '==> 1/1 Replacing the store...' >log; echo ${shellWord(run)} >run
printf %s "$step" | setsid sh -c 'sh -c "$1" 7>&- >>log 2>&1; echo $? >status' sh ${shellWord(script(replaceStore))} >/dev/null 2>&1 &`);

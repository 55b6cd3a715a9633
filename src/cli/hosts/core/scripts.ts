/**
 * The shell scripts that `skep host add` runs on hosts. They gather information and transfer files, leaving the
 * installation to install.sh.
 */
import { shellWord } from '../../../base/core/text.ts';
import type { EtcdPlace } from './etcd-choice.ts';

/** Paths used by install.sh. `work` holds the uploaded release file and the installation log. */
const places = `root=\${SKEP_INSTALL_ROOT:-}
current=$root/opt/skep/current config=$root/etc/skep/agent.yaml key=$root/etc/skep/release-key.pem
work=$root/var/cache/skep-host-add
setting() { sed -n "s/^$1:[[:space:]]*\\"\\{0,1\\}\\([^\\"#[:space:]]*\\).*/\\1/p" "$config" 2>/dev/null | head -n 1; }
skep() { socket=$(setting socket); SKEP_SERVER=\${socket:-/run/skep/skep.sock} NODE_COMPILE_CACHE=$current/cache "$current/node" "$current/skep.mjs" "$@"; }
is_running() { [ -e "$work/lock" ] && ! flock -n "$work/lock" true; }
umask 077`;

export const script = (text: string): string => `${places}\n${text}`;
const quoted = (words: readonly string[]): string => words.map(shellWord).join(' ');

/** Prints the address SSH connected to. sudo drops SSH_CONNECTION, so it is read from the parent processes. */
const reachedScript = `pid=$$
while [ "\${pid:-0}" -gt 1 ]; do
  tr '\\0' '\\n' <"/proc/$pid/environ" | awk '/^SSH_CONNECTION=/ { print "reached=" $3; print "sshPort=" $4; found = 1 } END { exit !found }' && break
  pid=$(awk '/^PPid:/ { print $2 }' "/proc/$pid/status")
done`;

/** Sets $etcd to the binary the host uses, with the same search order as daemon/etcd-program.ts. */
const ownEtcd = `data=$(setting dataDir)
for etcd in "$(setting etcdBinary)" "\${data:-$root/var/lib/skep}/etcd-program/etcd" "$current/etcd" "$(command -v etcd)"; do
  if [ -x "$etcd" ]; then break; fi
done
export ETCD_UNSUPPORTED_ARCH=arm64`;

/** Prints NAME=VALUE lines; facts.ts reads them. */
export const factsScript = script(`${reachedScript}
${ownEtcd}
echo "hostname=$(uname -n)"
echo "machine=$(uname -sm)"
echo "boot=$(cat /proc/sys/kernel/random/boot_id)"
echo "libc=$(getconf GNU_LIBC_VERSION)"
echo "addresses=$(awk '/\\|-- / { a = $NF } /\\/32 host LOCAL/ && a !~ /^127\\./ { print a }' /proc/net/fib_trie | sort -u | xargs)"
echo "addresses6=$(awk '$4 == "00" && $5 !~ /[13579bdf]$/ { gsub(/..../, "&:", $1); print substr($1, 1, 39) }' /proc/net/if_inet6 | xargs)"
echo "bridged=$(ip -4 -o addr show | awk '$2 ~ /^(docker|br-|podman|cni-)/ { sub("/.*", "", $4); print $4 }' | xargs)"
echo "routed=$(ip -4 route show default | sed -n 's/.* dev \\([^ ]*\\).*/\\1/p;q' | xargs -r ip -4 -o addr show | awk '{ print $4; exit }')"
echo "engine=$(command -v dockerd || command -v podman)"
echo "etcd=$("$etcd" --version | grep 'etcd Version')"
pki=\${data:-$root/var/lib/skep}/pki
echo "cluster=$(grep -hos '"clusterId":"[^"]*' "$pki/host.json" "$pki.old/host.json" | head -n 1 | cut -d '"' -f 4)"
printf 'certificate=%s\\n' "$(grep -os '"cluster":{"ca":"[^"]*","certificate":"[^"]*' "$pki/host.json" | cut -d '"' -f 10)"
if grep -q '^  *enabled: *false' "$config"; then echo cell=no; fi
echo "etcdBinary=$(setting etcdBinary)"
echo "name=$(setting name)"
echo "address=$(setting address)"
echo "release=$(basename "$(readlink "$current")")"
echo "pinned=$(sed -n "s/^PINNED_KEY='\\(.*\\)'$/\\1/p" "$current/install.sh")"
if grep -q '^mesh:' "$config"; then echo mesh=yes; fi
echo "endpoint=$(sed -n 's/^[^#]*endpoint:[[:space:]]*["'\\'']*\\([][0-9a-fA-F.:]*\\).*/\\1/p' "$config")"
echo "range=$(grep -os '"range": *"[^"]*' "$pki/mesh.json" | cut -d '"' -f 4)"
echo "portBase=\${SKEP_INSTALL_PORT_BASE:-}"
sed 's/#.*//' "$config" | grep -oE '\\<(api|etcdClient|etcdPeer|port): *[0-9]+' | sed 's/^/port./; s/: */=/'
if LC_ALL=C ufw status | grep -q '^Status: active'; then echo firewall=ufw; fi
if firewall-cmd --state >/dev/null; then echo firewall=firewalld; fi
if [ -e "$current/packaging/firewall.sh" ]; then echo knowsFirewall=yes; fi
echo "keepsFirewall=$(setting firewall)"
if [ -s "$key" ]; then echo key=yes; fi
if is_running; then echo running=yes; fi
if [ -e "$root/var/lib/skep-install/undo" ] || [ ! -e "$root/var/lib/skep-install/started" ]; then echo unfinished=yes; fi`);

/**
 * Runs the checks of install.sh, read from stdin.
 * @param joinsLater the server does not accept connections from this host yet
 */
export const checkScript = (words: readonly string[], joinsLater: boolean): string =>
  `file=$(mktemp -p /run) && cat >"$file" && SKEP_INSTALL_BRINGS_ETCD=1 ${joinsLater ? 'SKEP_INSTALL_JOINS_LATER=1 ' : ''}sh "$file" --check ${quoted(words)}; status=$?; rm -f "$file"; exit $status`;

/** Runs packaging/firewall.sh from stdin, or the installed copy if stdin is empty. */
export const firewallScript = (words: readonly string[]): string =>
  script(`text=$(cat); umask 022
exec sh -c "\${text:-$(cat "$current/packaging/firewall.sh")}" firewall.sh ${quoted(words)}`);

/** Runs `skep` on a server through its local socket. */
export const skepScript = (...words: string[]): string => script(`skep ${quoted(words)}`);

/** Saves a backup of the store in the data directory, and prints its path. */
export const backupScript = (name: string): string =>
  script(`data=$(setting dataDir); file=\${data:-$root/var/lib/skep}/${shellWord(name)}
skep backup save "$file" >&2 && echo "$file"`);

/** Creates an admin user and prints its context. The private key is on the host only briefly, in memory. */
export const userScript = (name: string): string =>
  script(`at=$(mktemp -d -p /run) && trap 'rm -rf "$at"' EXIT
skep user add ${shellWord(name)} --role admin --console --file "$at/context" && cat "$at/context"`);

/** Prints the installed release as a tar.gz, without the large parts that depend on the CPU. */
export const programScript = script(
  'cd "$current/" && tar -czf - --exclude=./cache --exclude=./node --exclude=./etcd --exclude=./SHA256SUMS .',
);

/** Downloads fresh package lists to a temporary directory, leaving the host unchanged. */
const fromPackage = (
  ways: string,
): string => `command -v apt-get >/dev/null || { echo 'apt-get is not available' >&2; exit 1; }
get() { apt-get -q -o APT::Sandbox::User=root "$@" >&2; }
cached() { cp /var/cache/apt/archives/etcd-server_*.deb . 2>/dev/null; }
fresh() {
  mkdir -p lists/partial && set -- -o "Dir::State::lists=$at/lists" -o "Dir::Cache=$at"
  get "$@" update; get "$@" download etcd-server
}
${ways} || exit
dpkg-deb --fsys-tarfile "$(ls ./*.deb | sort -V | tail -n 1)" | tar -xO ./usr/bin/etcd >etcd`;

const etcdFrom: Readonly<Record<EtcdPlace, string>> = {
  own: 'cp "$etcd" etcd',
  package: fromPackage('cached || get download etcd-server || fresh'),
  newest: fromPackage('fresh'),
};

/**
 * Prints a tar.gz containing `etcd` and `version`, without installing anything. Avoids /var/tmp, which is noexec on
 * hardened hosts.
 */
export const etcdScript = (place: EtcdPlace): string =>
  script(`${ownEtcd}
at=$(mktemp -d -p /var/cache) && trap 'rm -rf "$at"' EXIT && cd "$at" || exit
${etcdFrom[place]}
chmod 755 etcd && ./etcd --version >version && tar -czf - etcd version`);

export const readKeyScript = script('cat "$key" 2>/dev/null || true');

/** Writes the key from stdin. Truncated input leaves the old file intact. */
export const writeKeyScript = script(`mkdir -p -m 755 "\${key%/*}" && cat >"$key.new" &&
grep -q 'END PRIVATE KEY' "$key.new" && sync "$key.new" && mv "$key.new" "$key" && sync "\${key%/*}"`);

/** Prints how many bytes of this release have been uploaded, and removes partial uploads of other releases. */
export const arrivedScript = (sha256: string): string =>
  script(`mkdir -p "$work" && cd "$work" && find . -name '*.run' ! -name ${sha256}.run -delete &&
touch ${sha256}.run && wc -c <${sha256}.run`);

/**
 * Writes stdin to the file at `offset`. A leftover writer from a dropped connection is harmless, since it writes
 * identical bytes.
 */
export const receiveScript = (sha256: string, offset: number, bytes: number): string =>
  script(`cd "$work" && dd of=${sha256}.run bs=64K seek=${offset} oflag=seek_bytes conv=notrunc status=none || exit
[ "$(wc -c <${sha256}.run)" -ge ${bytes} ] || { echo 'the release upload is incomplete' >&2; exit 1; }
[ "$(sha256sum <${sha256}.run | cut -c 1-64)" = ${sha256} ] && exit
rm -f ${sha256}.run; echo 'the release file was corrupted in transit' >&2; exit 1`);

/**
 * Starts install.sh in its own session so it survives a disconnect. Reads the token from stdin. `run` identifies the
 * attempt and makes the call idempotent.
 * @param sha256 the release file's checksum, or undefined to run the installed install.sh
 */
export const startScript = (run: string, sha256: string | undefined, words: readonly string[]): string =>
  script(`mkdir -p "$work" && cd "$work" && token=$(cat) && exec 7>lock || exit
[ "$(cat run 2>/dev/null)" != ${shellWord(run)} ] || exit 0
flock -w 5 7 || { echo 'another skep host add is running on this host' >&2; exit 3; }
rm -f status; : >log; echo ${shellWord(run)} >run
echo "$token" | setsid sh -c 'sh "$@" 7>&- >log 2>&1; status=$?
  if [ $status = 0 ]; then rm -f ./*.run; fi; echo $status >status' sh \\
  ${sha256 === undefined ? '"$current/install.sh"' : `"$work/${sha256}.run"`} ${quoted(words)} >/dev/null 2>&1 &`);

/** Prints the current install.sh step every second, then relays its final output and exit status. */
export const followScript =
  script(`while is_running; do grep '^==> ' "$work/log" | tail -n 1 || exit; flock -w 1 "$work/lock" true; done
[ -e "$work/status" ] || { echo 'install.sh was killed, or the host rebooted' >&2; exit 1; }
grep -E 'Other hosts need|warning' "$work/log" | sed 's/^ */note: /'
sed -n '/^install.sh: /,$p' "$work/log" | grep . >&2 || tail -n 12 "$work/log" >&2
exit "$(cat "$work/status")"`);

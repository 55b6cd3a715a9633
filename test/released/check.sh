#!/bin/bash
# Checks that a new commit is compatible with a released one.
#
#     check.sh OLD NEW        two checkouts; the same one twice must pass
#
# Creates a TLS cluster with OLD (a server with a cell, and a separate cell), stores one resource of each kind, and
# reads them through HTTP and the CLI. It then upgrades the cell, upgrades the server, and rolls the server back. After
# each step, every record must exist, no container may have restarted, and OLD's CLI and API client must get the same
# exit status and JSON. New fields and reworded messages are allowed. Missing or changed fields, names, logs and `exec`
# output are not.
#
# Wants: root, Debian or Ubuntu, npm. It installs what is missing, starts a Docker daemon of its own when none answers, and
# runs `npm ci` in a checkout that has no node_modules.
# Leaves nothing behind. KEEP=1 keeps the folder with everything that was compared. Last line: N passed, N failed.
# shellcheck disable=SC2015,SC2086 # pass never fails; $old and $new are commands with arguments
set -uo pipefail
[ $# = 2 ] || { sed -n '2,/^set /{/^set /!p}' "$0" | sed 's/^# \{0,1\}//' >&2; exit 2; }
OLD=$(cd "$1" && pwd) || exit 2
NEW=$(cd "$2" && pwd) || exit 2
# shellcheck source=test/released/loopback.sh
. "$(dirname "$0")/loopback.sh"

say "building $OLD and $NEW"
program "$OLD" "$WORK/old" || give_up "the old one cannot be built: $(tail -n 5 "$WORK"/*.log)"
if [ "$OLD" = "$NEW" ]; then cp -r "$WORK/old" "$WORK/new"
else program "$NEW" "$WORK/new" || give_up "the new one cannot be built: $(tail -n 5 "$WORK"/*.log)"; fi
old="$WORK/old/node $WORK/old/skep.mjs" new="$WORK/new/node $WORK/new/skep.mjs"
sh "$OLD/scripts/test-image.sh" "$IMAGE" || give_up 'no image'

# --- the program that somebody wrote against the old API -----------------------------------------------------------
cat >"$WORK/api.mjs" <<'JS'
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { request } from 'node:https';
const [, , does, contextFile, out, image, backup] = process.argv;
const { ca, certificate: cert, key, servers } = JSON.parse(readFileSync(contextFile, 'utf8'));
const [host, port] = servers[0].split(':');
const once = (method, path, body) => new Promise((resolve, reject) => {
  const sent = request({ host, port, method, path, ca, cert, key, checkServerIdentity: () => undefined, agent: false,
    headers: body === undefined ? {} : { 'content-type': 'application/json' } }, (answer) => {
    const parts = [];
    answer.on('data', (part) => parts.push(part)).on('end', () => {
      const text = Buffer.concat(parts);
      let json;
      try { json = JSON.parse(text); } catch { json = `${text.length > 0 ? 'some' : 'no'} bytes`; }
      resolve({ status: answer.statusCode, type: answer.headers['content-type'], body: json });
    });
  });
  sent.setTimeout(60_000, () => sent.destroy(new Error(`${method} ${path}: no answer`)));
  sent.on('error', reject).end(body === undefined ? undefined : JSON.stringify(body));
});
const answers = {};
const call = async (method, path, body, name = `${method} ${path}`) => (answers[name] = await once(method, path, body));
const view = (kind) => `/v1/view?q=${encodeURIComponent(JSON.stringify({ kind, window: { start: 0, count: 100 } }))}`;
const eventually = async (path, isSo) => {
  for (let tries = 0; ; tries++) {
    const { status, body } = await once('GET', path);
    if (isSo(body, status)) return;
    if (tries > 200) throw new Error(`${path} does not come to ${isSo}: ${JSON.stringify(body)}`);
    await new Promise((resolve) => setTimeout(resolve, 200));
  }
};
const run = (args) => ({ kind: 'run', args });
if (does === 'read') {
  for (const path of ['version', 'status', 'lrps', 'lrps?domain=shop', 'lrps?limit=2', 'lrps/full', 'lrps/nobody',
    'instances', 'instances?guid=full', 'instances?cell=two', 'why/full', 'why/full?index=0', 'why/nowhere',
    'tasks', 'tasks?domain=default', 'tasks/long', 'cells', 'cells/one', 'cells/two/drain', 'cells/nobody',
    'brain/settings', 'domains', 'events', 'events?subject=full&limit=5', 'debug/state', 'debug/state?limit=3', 'doctor',
    'store', 'backups', 'servers', 'auth/me', 'auth/tokens', 'auth/users', 'auth/certificates', 'auth/rotation', 'backup',
    'nothing', 'tasks?limit=0'])
    await call('GET', `/v1/${path}`);
  for (const kind of ['cells', 'lrps', 'instances', 'tasks', 'routes', 'events'])
    await call('GET', view(kind), undefined, `GET /v1/view of ${kind}`);
  await call('GET', '/metrics');
  for (const body of [{ kind: 'scale', guid: 'anchor', instances: 4 }, { kind: 'drain', cells: ['two'] },
    { kind: 'loseCells', cells: ['one'] }, { kind: 'loseZone', zone: 'z2' }, { kind: 'rebalance', maxMoves: 5 }])
    await call('POST', '/v1/plan', body, `POST /v1/plan ${body.kind}`);
}
if (does === 'seed') { // what the command line has no flags for
  await call('PUT', '/v1/domains/shop', { ttlSeconds: 0 });
  await call('PUT', '/v1/domains/for-a-day', { ttlSeconds: 86_400 });
  await call('PATCH', '/v1/servers', { isOn: false, wanted: 1, replaceAfterMs: 700_000 });
  await call('POST', '/v1/lrps', { guid: 'routed', image, domain: 'shop', instances: 1, action: run(['sleep', '100000']),
    memoryMb: 16, checks: [{ kind: 'command', args: ['test', '-d', '/www'], timeoutMs: 60_000, intervalMs: 600_000 }], annotation: 'ann: “ü” 🐝', labels: { a: 'b' }, routes: { http: [{ hostname: 'a.example', port: 80 }] } });
  await eventually('/v1/lrps/routed', ({ counts }) => counts.ready === 1);
  for (const [name, { status, body }] of Object.entries(answers))
    if (status !== 200) throw new Error(`${name}: ${status} ${JSON.stringify(body)}`);
}
if (does === 'write') {
  const lrp = { guid: 'probe', image, action: run(['sleep', '100000']), memoryMb: 16, stopGraceMs: 0 };
  const key = execFileSync('openssl', ['genpkey', '-algorithm', 'EC', '-pkeyopt', 'ec_paramgen_curve:P-256'], { stdio: 'pipe' });
  writeFileSync(`${out}.key`, key, { mode: 0o600 });
  const csr = `${execFileSync('openssl', ['req', '-new', '-key', `${out}.key`, '-subj', '/CN=pat'], { stdio: 'pipe' })}`;
  await call('POST', '/v1/lrps', lrp);
  await call('POST', '/v1/lrps', lrp, 'the same LRP again');
  await call('POST', '/v1/lrps', { ...lrp, guid: 'other', colour: 1 }, 'an LRP with an unknown field');
  await eventually('/v1/lrps/probe', ({ counts }) => counts.ready === 1);
  await call('PATCH', '/v1/lrps/probe', { instances: 2, annotation: 'x', routes: { r: 1 } });
  await eventually('/v1/lrps/probe', ({ counts }) => counts.ready === 2);
  await call('POST', '/v1/lrps/probe/instances/1/retire');
  await call('DELETE', '/v1/lrps/probe');
  await call('DELETE', '/v1/lrps/nobody');
  await eventually('/v1/lrps/probe', (_, status) => status === 404);
  await call('POST', '/v1/tasks', { guid: 'once', image, action: run(['sh', '-c', 'echo 7 >/tmp/r; exit 3']), memoryMb: 16, resultFile: '/tmp/r' });
  await eventually('/v1/tasks/once', ({ state }) => state === 'COMPLETED');
  await call('GET', '/v1/tasks/once');
  await call('DELETE', '/v1/tasks/once');
  await call('POST', '/v1/tasks', { guid: 'ended', image, action: run(['sleep', '1000']), memoryMb: 16 }, 'a task to cancel');
  await call('POST', '/v1/tasks/ended/cancel');
  await eventually('/v1/tasks/ended', ({ state }) => state === 'COMPLETED');
  await call('DELETE', '/v1/tasks/ended');
  await call('DELETE', '/v1/tasks/long', undefined, 'a running task removed');
  await call('POST', '/v1/cells/one/cordon', { reason: 'a look' });
  await call('POST', '/v1/cells/one/uncordon');
  await call('POST', '/v1/cells/one/drain', {}, 'a drain that nobody could take over');
  await call('POST', '/v1/cells/one/undrain');
  await call('DELETE', '/v1/cells/one', undefined, 'a living cell forgotten');
  await call('PATCH', '/v1/brain/settings', { maxStartingPerCell: 9 });
  await call('PATCH', '/v1/brain/settings', { maxStartingPerCell: 0 }, 'settings back');
  await call('PATCH', '/v1/servers', { isOn: false, wanted: 1, replaceAfterMs: 700_000 });
  await call('PUT', '/v1/domains/mine', { ttlSeconds: 1 });
  await eventually('/v1/domains', ({ rows }) => !rows.some(({ name }) => name === 'mine'));
  await call('POST', '/v1/rebalance', { maxMoves: 1 });
  await call('DELETE', '/v1/rebalance');
  const saved = await call('POST', '/v1/backups');
  await call('DELETE', `/v1/backups/${encodeURIComponent(saved.body.name)}`, undefined, 'DELETE a backup');
  const token = await call('POST', '/v1/auth/tokens', { role: 'cell', ttlMs: 60_000, uses: 1 });
  await call('DELETE', `/v1/auth/tokens/${token.body.record.id}`, undefined, 'DELETE a token');
  await call('POST', '/v1/auth/users', { name: 'pat', role: 'viewer', console: false, ttlMs: 600_000, request: csr });
  await call('POST', '/v1/auth/enter', { request: csr });
  await call('DELETE', '/v1/auth/users/pat');
  await call('DELETE', '/v1/auth/rotation');
}
writeFileSync(out, JSON.stringify(answers, null, 1));
JS

# Compares the responses before and after, and prints a line for each breaking difference.
cat >"$WORK/compare.mjs" <<'JS'
import { readFileSync } from 'node:fs';
const [, , name, before, after] = process.argv;
const [was, is] = [before, after].map((file) => JSON.parse(readFileSync(file, 'utf8')));
// What a restart or another moment changes: of the same kind, not the same.
const moves = new Set(`now revision at since seq bootId leaseId startedAt updatedAt registeredAt modificationIndex raftTerm version
  dbBytes dbSizeBytes bytes next reason message counts nearest change cellRevision`.split(/\s+/));
// What is drawn anew for each thing that is made.
if (name === 'HTTP writes') for (const drawn of 'epoch createdAt attempt firstCompletedAt id token expiresAt endsAt certificate name path'.split(' ')) moves.add(drawn);
if (name.includes('back')) moves.add('usesLeft'); // a cell has joined since
// Lists and sentences that tell what happened or how things are now: what they are made of counts, not what they say.
const isLoose = (call) => /status|why|events|doctor|store$|debug|metrics|backups$|plan|view of events|certificates/.test(call);
const kindOf = (value) => (value === null ? 'null' : Array.isArray(value) ? 'array' : typeof value);
const faults = [];
const idOf = (row) => row?.desired?.guid ?? row?.presence?.cellId ?? row?.key ?? (row?.guid === undefined ? row?.server ?? row?.name ?? row?.id : `${row.guid}/${row.index}`);
// What cells measure: another number at each moment, and none right after a start.
const isMeasured = (at) => /\.usage(\.|$)|\.freeMb$|\.values\.(cpu|host\w+Percent|memory[A-Z]\w*|disk[A-Z]\w*|load|why)$/.test(at);
function compare(a, b, at, loose, field) {
  if (isMeasured(at) && (a === null || b === null || (typeof a !== 'object' && kindOf(a) === kindOf(b)))) return;
  if (kindOf(a) !== kindOf(b)) return faults.push(`${at}: was ${JSON.stringify(a)?.slice(0, 80)}, is ${JSON.stringify(b)?.slice(0, 80)}`);
  if (Array.isArray(a)) {
    if (loose) return a.length > 0 && b.length > 0 && compare(merged(a), merged(b), `${at}[]`, loose);
    if (a.length !== b.length) faults.push(`${at}: had ${a.length} (${a.map(idOf)}), has ${b.length} (${b.map(idOf)})`);
    for (const [index, row] of a.entries()) {
      const id = idOf(row);
      const other = id === undefined ? b[index] : b.find((each) => idOf(each) === id);
      if (other !== undefined) compare(row, other, `${at}[${id ?? index}]`, loose, field);
    }
  } else if (kindOf(a) === 'object') {
    for (const [name, value] of Object.entries(a))
      if (name in b) compare(value, b[name], `${at}.${name}`, loose || name === 'placementError', name);
      else if (name !== 'usage' && (!loose || !mayLack.has(name))) faults.push(`${at}.${name}: is gone (was ${JSON.stringify(value)?.slice(0, 80)})`);
  } else if (a !== b && !loose && !moves.has(field)) faults.push(`${at}: was ${JSON.stringify(a)}, is ${JSON.stringify(b)}`);
}
// In a loose answer: there only while there is something to say.
const mayLack = new Set('cellId hint doing silence placementError crashReason checkOutput problem survives quorum change last next cell guid index reason more rebalance agentProblem fsyncP99Ms commitP99Ms anchorAt home by nearest counts count lastAt stale lacks stops stopCount'.split(' '));
if (name.includes('back')) mayLack.add('cause'); // the last five events are other ones by now, and only some kinds have it
const merged = (rows) => (kindOf(rows[0]) === 'object' ? Object.assign({}, ...rows) : rows[0]);
let passed = 0, failed = 0;
for (const [call, a] of Object.entries(was)) {
  faults.length = 0;
  compare(a, is[call], '', isLoose(call) || a.status >= 400);
  if (a.status !== is[call]?.status) faults.push(`status ${a.status} is ${is[call]?.status}: ${JSON.stringify(is[call]?.body)?.slice(0, 200)}`);
  if (a.status >= 400 && a.body?.error?.code !== is[call]?.body?.error?.code) faults.push(`${a.body?.error?.code} is ${is[call]?.body?.error?.code}`);
  if (faults.length === 0) passed++;
  else { failed++; console.log(`FAIL ${name}: ${call}\n${faults.slice(0, 8).map((line) => `       ${line}`).join('\n')}`); }
}
console.log(`${passed} ${failed}`);
JS
compare() { # NAME BEFORE AFTER
  local told; told=$("$WORK/old/node" "$WORK/compare.mjs" "$@" 2>&1) || { fail "$1: $told"; return; }
  printf '%s\n' "$told" | sed '$d'; told=$(printf '%s\n' "$told" | tail -n 1)
  PASSED=$((PASSED + ${told% *})) FAILED=$((FAILED + ${told#* }))
}
api() { "$WORK/old/node" "$WORK/api.mjs" "$1" "$WORK/alice.json" "$2" "$IMAGE"; }

# --- the command line, as scripts use it ----------------------------------------------------------------------------
commands() { # what only looks, and ends; one a line
  cat <<'END'
status
status -o json
ps
ps -o name
ps -o json
ps full
ps full/1 -o wide
ps nobody
cells
cells -o yaml
cell show two
task ls
task show long
why full/0
why nowhere
scale --plan anchor 3
host drain --plan two
plan lose z1
settings
events full -n 3
audit --since 1h -n 2
token ls
user ls
cert ls -o name
cert rotate-ca status
server ls
backup verify BACKUP
ctx ls
ctx show prod
--context vera ps -o name
--context vera scale full 1
--context gone ps
logs full/0 -n 2
logs full --no-prefix --stream out -n 1
exec full/0 -- sh -c 'echo $A $B; exit 4'
exec full/0 -- nothing-like-that
task logs long
task wait long --timeout 1s
console ls
debug state
doctor -o json
version
top
ui --plain cells
ui --plain 'instances full'
ui --plain 'describe full'
run
run full IMAGE
scale nobody 2
help run
END
}
look() { # old|new FILE: every command with its status and its words, without what time changes
  local line; : >"$2"
  while IFS= read -r line; do
    printf '$ %s\n' "$line" >>"$2"
    line=${line//BACKUP/$WORK/saved.backup}
    eval "timeout 60 ${!1} ${line//IMAGE/$IMAGE}" >"$2.said" 2>&1 </dev/null
    printf '= %s\n' $? >>"$2"; cat "$2.said" >>"$2"
  done < <(commands)
}

# --- the cluster -----------------------------------------------------------------------------------------------------
read -r API CLIENT PEER METRICS FIXED < <(free_ports 5)
settings() { # NAME ADDRESS MORE: every setting that a file of before may have
  mkdir -p "$WORK/$1"
  cat >"$WORK/$1/agent.yaml" <<END
name: $1
dataDir: $WORK/$1/data
socket: $WORK/$1/s
address: $2
insecure: false
socketRoles: [operator, console]
ports: { api: $API, etcdClient: $CLIENT, etcdPeer: $PEER }
logLevel: info
$3
END
}
cell() { echo "cell: { enabled: true, zone: $1, labels: { rack: $2 }, requiredTags: [], optionalTags: [gpu], memoryMb: 2000, diskMb: 20000, containers: 50,
  overheadMemoryMb: 1, hostPorts: { from: 31000, to: 31999 }, allowPrivileged: true, hostShell: false }"; }
settings one 127.0.0.1 "server: true
explain: true
backups: { everyMinutes: 0, newest: 5, days: 2 }
metricsListen: 127.0.0.1:$METRICS
etcdBinary: $(command -v etcd)
$(cell z1 r1)"
settings two 127.0.0.2 "server: false
join: [127.0.0.1:$API]
tokenFile: $WORK/cell-token
$(cell z2 r2)"
by_socket() { local which=$1; shift; SKEP_SERVER=$WORK/one/s ${!which} "$@"; }
leads() { by_socket old status -o json | grep -q '"leader"'; }
present() { [ "$(by_socket old cells -o name | wc -l)" = "$1" ]; }

say 'founding the cluster with the old one'
start one old
until_ok 60 leads || give_up 'the old one does not found a cluster'
CLUSTER=$(grep -o '"clusterId": *"[^"]*' "$WORK/one/data/cluster.json" | sed 's/.*"//')
by_socket old token create --role cell --uses 5 --ttl 7d >"$WORK/cell-token" 2>/dev/null
by_socket old token create --role server --uses 2 >"$WORK/server-token" 2>/dev/null
start two old
until_ok 60 present 2 || give_up 'the old one takes no second cell'

say 'storing one of each'
by_socket old user add alice --role admin --console --file "$WORK/alice.json" 2>/dev/null
by_socket old user add vera --role viewer --ttl 30d --file "$WORK/vera.json" 2>/dev/null
by_socket old user add gone --role operator --file "$WORK/gone.json" 2>/dev/null
for user in alice:prod vera:vera gone:gone; do must $old ctx add "$WORK/${user%:*}.json" --name "${user#*:}"; done
must $old ctx use prod
must $old user revoke gone
printf 'B=two words\n# a remark\n' >"$WORK/env"
must $old run anchor "$IMAGE" -n 2 -m 16 --max-per-cell 1 --tag gpu -- sleep 100000
must $old run full "$IMAGE" -n 2 -p 8080 -p 9090 --check http:8080/ --ready tcp:8080 --start-timeout 90s \
  --stop-grace 2s -e A=1 --env-file "$WORK/env" -m 32M --disk 100M --cpus 0.5 --cpu-weight 50 --pids 64 --user app --workdir /tmp --label team=infra \
  --os linux --arch "$("$WORK/old/node" -p process.arch)" --tag gpu --runtime runc --volume-driver local --same-cell-as anchor --not-with nowhere \
  --sticky --spread-by rack --max-per-cell 1 --priority 7 --host-port "8080:$FIXED" -- sh -c 'echo up; echo bad >&2; exec httpd -f -p 8080 -h /www'
must $old run none "$IMAGE" -n 0 --privileged
must $old run nowhere "$IMAGE" -d --tag moon -m 16
must $old task run long "$IMAGE" -d -m 16 -- sh -c 'echo working; exec sleep 100000'
must api seed "$WORK/seeded"
must $old settings maxStarting=50 binPackWeight=0.5 startingWeight=0.3 preemption=true
must $old cell cordon two --reason 'disk swap'
must $old backup save
must $old backup save "$WORK/saved.backup"
until_ok 30 sh -c "$old task show long | grep -qi running" || give_up 'the task does not run'

say 'what the old one answers'
api write "$WORK/old.write" || give_up 'the program fails with the old server'
look old "$WORK/old.look" & LOOKS=$!
api read "$WORK/old.read" || give_up 'the program fails with the old server'
wait "$LOOKS"
must $old task run over "$IMAGE" --result-file /tmp/r -m 16 -- sh -c 'echo the result >/tmp/r'
six() { containers >"$WORK/containers"; cat "$WORK/containers"; [ "$(wc -l <"$WORK/containers")" = 6 ]; }
until_ok 40 six || give_up "there are not 6 containers: $(cat "$WORK/containers")"
same_containers() { containers | diff "$WORK/containers" -; }

# --- the same data, other programs -----------------------------------------------------------------------------------
# after WHAT: what must be so whichever program runs where.
after() {
  until_ok 60 leads || give_up "$1: nobody leads"
  until_ok 60 present 2 || give_up "$1: the cells do not come back"
  expect "$1: no container was started anew" same_containers
  expect "$1: a shell in an instance of the cell apart" until_ok 30 $old exec anchor/1 -- true
  expect "$1: its log" until_ok 30 sh -c "$old logs full --no-prefix -n 20 | grep -q up"
}
say "the new one's cell at the old one's server"
stop two; start two new
after 'new cell, old server'

say "the new one's server, on the old one's data"
stop one; start one new
after 'new server'
expect 'the result of a task that was over' sh -c "$old task show over | grep -q 'the result'"
must $old task rm over --yes
api read "$WORK/new.read" && compare 'HTTP reads' "$WORK/old.read" "$WORK/new.read" || fail 'the old HTTP program cannot read'
api write "$WORK/new.write" && compare 'HTTP writes' "$WORK/old.write" "$WORK/new.write" || fail 'the old HTTP program cannot write'
look new "$WORK/own.look" & LOOKS=$!
look old "$WORK/new.look"; wait "$LOOKS"
compare_looks() { # NAME AFTER: each command by itself
  local told; told=$("$WORK/old/node" "$WORK/looks.mjs" "$1" "$WORK/old.look" "$2")
  printf '%s\n' "$told" | sed '$d'; told=$(printf '%s\n' "$told" | tail -n 1)
  PASSED=$((PASSED + ${told% *})) FAILED=$((FAILED + ${told#* }))
}
cat >"$WORK/looks.mjs" <<'JS'
import { readFileSync } from 'node:fs';
const [, , name, ...files] = process.argv;
// Times, sizes, counters, and how columns are filled up.
const plain = (text) => text.replace(/\d{4}-\d\d-\d\dT[\d:.]+Z?|\d\d:\d\d:\d\d(\.\d+)?/g, 'TIME').replace(/(bootId|leaseId): \S+/g, '$1')
  .replace(/\b(\d+(\.\d+)? ?(ms|s|m|h|d|w|y|kB|MB|GB|K|M|G|%|B))+(?!\w)/g, 'N').replace(/\b\d{3,}\b/g, 'N').replace(/[ \t]+/g, ' ').replace(/(registered|updated|started)At: N/g, '');
const [was, is] = files.map((file) => new Map(readFileSync(file, 'utf8').split(/^\$ /m).slice(1).map((part) => {
  const [command, status, ...words] = part.split('\n');
  return [command, { status, text: words.join('\n') }];
})));
const keysOf = (value, at = '') => value === null || typeof value !== 'object' ? [`${at}:${typeof value}`]
  : Object.entries(value).flatMap(([key, inner]) => keysOf(inner, Array.isArray(value) ? `${at}[]` : `${at}.${key}`));
// They tell what happened, measure, or judge: that they print something, with the same status, is what counts.
const tellsNews = /^(events|audit|doctor|debug|top|ui|why|status$|help|version|backup|cert ls|console|server ls|cells$)/;
// Words may change everywhere else. Programs read these as they stand.
const isExact = / -o name$|^(logs|task logs) |^exec .* -- sh /;
let passed = 0, failed = 0;
for (const [command, a] of was) {
  const b = is.get(command);
  const faults = [];
  if (a.status !== b.status) faults.push(`ended with ${a.status.slice(2)}, now ${b.status.slice(2)}: ${b.text.slice(0, 300)}`);
  else if (command.endsWith('-o json')) {
    const now = new Set(keysOf(JSON.parse(b.text)));
    if (!tellsNews.test(command)) faults.push(...new Set(keysOf(JSON.parse(a.text)).filter((key) => !now.has(key)).map((key) => `${key} is gone`)));
  } else if (tellsNews.test(command) || !isExact.test(command)) { if ((a.text.trim() === '') !== (b.text.trim() === '')) faults.push(`printed ${a.text.length} characters, now ${b.text.length}`); }
  else {
    const [before, now] = [a, b].map(({ text }) => plain(text).split('\n'));
    faults.push(...before.filter((line) => !now.includes(line)).map((line) => `- ${line}`), ...now.filter((line) => !before.includes(line)).map((line) => `+ ${line}`));
  }
  if (faults.length === 0) passed++;
  else { failed++; console.log(`FAIL ${name}: skep ${command}\n${faults.slice(0, 10).map((line) => `       ${line}`).join('\n')}`); }
}
console.log(`${passed} ${failed}`);
JS
compare_looks "the old command line at the new server" "$WORK/new.look"
compare_looks 'the new command line' "$WORK/own.look"

say 'tokens, users and backups of before'
settings three 127.0.0.3 "server: false
join: [127.0.0.1:$API]
tokenFile: $WORK/cell-token
$(cell z3 r3)"
start three new
expect 'a cell joins with a token of before' until_ok 40 present 3
stop three
until_ok 30 $new cell forget three || fail 'the cell that left is not forgotten'
expect 'the new one reads a backup of before' $new backup verify "$WORK/saved.backup"
read -r API CLIENT PEER < <(free_ports 3)
settings again 127.0.0.4 'server: true
cell: { enabled: false }'
expect 'the new one restores it' $new backup restore "$WORK/saved.backup" --config "$WORK/again/agent.yaml" --yes
start again new
restored() { [ "$(SKEP_CONTEXT='' $new --server "$WORK/again/s" ps -o name | sort | tr '\n' ' ')" = 'anchor full none nowhere routed ' ]; }
expect 'and what it held is there' until_ok 60 restored
stop again

say 'back to the old one'
stop one; start one old
after 'old server again, after the new one'
api read "$WORK/back.read" && compare 'HTTP reads, back at the old one' "$WORK/old.read" "$WORK/back.read" || fail 'the old HTTP program cannot read'
say 'done'

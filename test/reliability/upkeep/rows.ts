/** Scenarios 101 and 102: `skep host reboot` and `skep host rm`, run from a laptop. */

import type { Servers } from '../../../src/api/auth/server-shapes.ts';
import type { Status } from '../../../src/api/status/status-shapes.ts';
import { eventually } from '../../kit/wait.ts';
import type { Playable } from '../definition.ts';
import { addHosts, attempt, type } from '../hosts/laptop.ts';
import { bareRig as rig } from '../hosts/rig.ts';
import { Notes } from '../notes.ts';
import { addViewer, allowReboot, hosts, installShop, json, makeHosts, sql, underLoad } from './world.ts';

export const hostReboot: Playable = {
  id: 101,
  name: 'host-reboot',
  fault: 'A rolling reboot of three hosts under load is interrupted, then run from one of the hosts',
  outcome: 'Each host boots once, PostgreSQL stops cleanly, and no host stays drained',
  headline: /requests, failed/,
  async play(notes) {
    await makeHosts(3);
    await installShop(notes);
    await addViewer();
    await rebootAll(notes);
  },
};

export const hostRemoval: Playable = {
  id: 102,
  name: 'host-rm',
  fault: 'A server with a PostgreSQL volume is removed under load, followed by a dead server',
  outcome:
    'The only copy of a volume or image blocks removal. No rows are lost, and another host is promoted',
  headline: /requests, failed/,
  async play(notes) {
    await makeHosts(4);
    await installShop(notes);
    await addViewer();
    await removeServer(notes);
  },
};

const boots = (): Promise<string[]> =>
  Promise.all(hosts.map((host) => rig.must(host, 'cat /proc/sys/kernel/random/boot_id')));

async function refuses(
  notes: Notes,
  what: string,
  command: string,
  status: number,
  words: RegExp,
): Promise<void> {
  const { code, output } = await attempt(notes, command);
  notes.holds(`it refuses ${what}`, code === status && words.test(output), `status ${code}`);
}

/** Kills the command as soon as it prints `words`. */
async function interrupted(notes: Notes, command: string, words: string): Promise<string> {
  const wait = `until grep -q '${words}' out || ! kill -0 $!; do sleep 0.2; done`;
  return (await attempt(notes, `: >out; ${command} >out 2>&1 & ${wait}; kill $!; wait; cat out`)).output;
}

const untilBack = (before: readonly string[]): Promise<void> =>
  eventually('a host has booted, and is in service', async () => {
    if ((await boots()).every((boot) => before.includes(boot))) throw new Error('none has booted');
    const { problems } = await json<Status>('skep status');
    if (problems.length > 0) throw new Error(problems.join('; '));
  });

async function drainedHosts(): Promise<number> {
  const cells = await json<{ spec?: { drain?: object } }[]>('skep cells');
  return cells.filter(({ spec }) => spec?.drain !== undefined).length;
}

async function rebootAll(notes: Notes): Promise<void> {
  await allowReboot(false);
  await refuses(notes, 'without the setting', 'skep host reboot --all --yes', 4, /allowReboot/);
  await allowReboot(true);
  await refuses(notes, 'a viewer', 'skep host reboot h2 --yes --context viewer', 8, /admin/);
  await rig.must('h2', 'touch /run/reboot-required; echo libc6 >/run/reboot-required.pkgs');
  const needed = await json<{ host: string }[]>('skep host reboot --needed --plan');
  notes.holds('--needed takes the host that asks', needed.map(({ host }) => host).join() === 'h2');
  const before = await boots();
  await underLoad(notes, async () => {
    const output = await interrupted(notes, 'skep host reboot --all --yes', ': rebooting');
    notes.holds('the plan says that the database pauses', /shop_db will be down[^]*draining/.test(output));
    const rest = /continue with: (skep host reboot h\d h\d)$/m.exec(output)?.[1];
    if (rest === undefined) throw new Error('the interrupted command has not named the other two hosts');
    await untilBack(before);
    await type(notes, `skep host reboot --all --plan; ${rest} --yes`);
  });
  notes.count(
    'hosts that have booted',
    (await boots()).filter((boot) => !before.includes(boot)).length,
    3,
    true,
  );
  notes.holds('the database has its rows', (await sql('SELECT count(*) FROM orders')) === '100000');
  const log = await rig.must('client', 'skep logs shop_db 2>&1');
  notes.holds(
    'the database was shut down cleanly',
    /was shut down/.test(log) && !/was interrupted/.test(log),
  );
  const audit = await json<{ type: string; actor: string }[]>('skep audit');
  const ordered = audit.filter(
    (event) => event.type === 'cell.rebooting' && event.actor.includes('root-client'),
  );
  notes.holds('the audit has each reboot once', ordered.length === 3, String(ordered.length));
  notes.count('hosts that stay drained', await drainedHosts(), 0);
  await rebootOwnHost(notes);
}

/** The command ends before the host is back, so only the cluster can end the drain. */
async function rebootOwnHost(notes: Notes): Promise<void> {
  const before = await boots();
  const output = await type(notes, 'skep host reboot h1 --yes', 'h1');
  notes.holds('on the host itself it says that it ends', output.includes('this command will exit'));
  await untilBack(before);
  notes.count('hosts that stay drained after a command on the host itself', await drainedHosts(), 0);
}

async function removeServer(notes: Notes): Promise<void> {
  const { home } = await json<{ home: string }>('skep volume show shop/data');
  const remove = `skep host rm ${home} --yes`;
  await refuses(notes, 'to leave two servers', remove, 4, /from 3 servers to 2/);
  await addHosts(notes, ['h4']);
  await refuses(notes, 'a viewer', `${remove} --context viewer`, 8, /admin/);
  await type(notes, `skep cell label ${home} disk=fast`);
  const pinned = '--constraint node.labels.disk==fast -v notes:/notes';
  await type(notes, `skep run pinned skep-test/nginx:1 ${pinned}`);
  await refuses(notes, 'the only copy of a volume', remove, 4, /only copy of volume notes/);
  await type(notes, 'skep rm pinned --yes');
  await eventually('the volume is free', () => rig.must('client', 'skep volume rm notes --yes'));
  await rig.must(home, 'docker commit -c "LABEL own=1" $(docker create skep-test/nginx:1) skep-test/own:1');
  await type(notes, 'skep run rare skep-test/own:1 -n 0');
  await refuses(notes, 'the only copy of an image', remove, 4, /only copy of image skep-test\/own:1/);
  notes.count('hosts that a refusal has drained', await drainedHosts(), 0);
  await type(notes, 'skep image push skep-test/own:1 --all', home);
  await underLoad(notes, async () => {
    const output = await interrupted(notes, remove, 'starting the drain');
    notes.holds('an interrupted command says how to continue', output.includes('To continue: skep host rm'));
    notes.holds(
      'skep status names the removal',
      (await attempt(notes, 'skep status')).output.includes('for removal'),
    );
    await type(notes, remove);
  });
  await checkRemoved(notes, home);
  await removeDeadHost(notes);
}

async function checkRemoved(notes: Notes, host: string): Promise<void> {
  const { rows, survives } = await json<Servers>('skep server ls');
  const voters = rows.filter(
    ({ role, isReachable, server }) => role === 'voter' && isReachable && server !== host,
  );
  notes.holds(
    'three other servers vote when it returns',
    voters.length === 3 && rows.length === 3 && survives === 1,
  );
  const count = await eventually('db answers', () => sql('SELECT count(*) FROM orders'));
  notes.holds('the database has its rows', count === '100000', count);
  const left = await rig.shell(
    host,
    'test ! -e /opt/skep/current && test -z "$(docker ps -q)" && ! pidof etcd haproxy',
  );
  notes.holds('nothing of Skep runs on the host', left.code === 0, left.stdout);
  const kept = await rig.must(host, 'find /var/lib/skep -name PG_VERSION | wc -l');
  notes.count('files of the old copy that stay there', Number(kept), 1, true);
  const certificates = await json<{ name: string; revokedAt?: number }[]>('skep cert ls');
  const valid = certificates.filter(({ name, revokedAt }) => name === host && revokedAt === undefined);
  notes.count('its certificates that are valid', valid.length, 0);
  await type(notes, `skep host rm ${host} --yes; skep status; skep volume show shop/data; skep ctx show`);
  const { problems } = await json<Status>('skep status');
  notes.holds('skep status has no problems', problems.length === 0, problems.join('; '));
}

async function removeDeadHost(notes: Notes): Promise<void> {
  const { home } = await json<{ home: string }>('skep volume show shop/data');
  const names = async () => (await json<Servers>('skep server ls')).rows.map(({ server }) => server);
  const dead = (await names()).find((host) => host !== home) ?? '';
  await rig.run(['kill', dead]);
  await refuses(notes, 'a host that ssh cannot reach', `skep host rm ${dead} --yes`, 7, /--no-uninstall/);
  await type(notes, `skep host rm ${dead} --no-uninstall --yes`);
  const listed = [...(await names()), await rig.must('client', 'skep cells')].join();
  notes.holds('a dead host is gone from the servers and the cells', !listed.includes(dead), listed);
  await type(notes, 'skep status; skep ps');
}

/**
 * Twelve common jobs in a real 80x24 pseudo-terminal against a real cluster. Each starts on the first page of a new UI
 * and may take five keystrokes, excluding navigation and typed values.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from 'vitest';
import type { HostDisks } from '../../src/api/cells/host-inspection.ts';
import { type E2eCluster, e2eCluster, testImage } from '../kit/e2e-cluster.ts';
import { skepProgram } from '../kit/program.ts';
import { openTerminal, type TestTerminal } from '../kit/tui/pty.ts';
import { eventually } from '../kit/wait.ts';

const service = (role: string, script: string, more: object = {}) => ({
  image: testImage,
  command: ['sh', '-c', `${script}; exec sleep 9999`],
  environment: { ROLE: role },
  stop_grace_period: '0s',
  restart: 'always',
  ...more,
});

const quick = { update: { steadyMs: 0, watchMs: 0 } };
const files = {
  shop: {
    services: {
      db: service('database', 'echo order-1 >>/data/orders; echo database is ready', {
        volumes: ['data:/data'],
        'x-skep': { ...quick, schedules: { vacuum: { cron: '0 3 1 1 *', command: ['true'], in: true } } },
      }),
      web: service('blue', `echo '{"level":"info","msg":"serving '$$ROLE'","pid":1}'`, { 'x-skep': quick }),
    },
    volumes: { data: {} },
  },
  wiki: {
    services: {
      pages: service('pages', 'true', { 'x-skep': quick }),
      tools: service('toolbox', 'true', { network_mode: 'service:pages' }),
    },
  },
  work: {
    services: { worker: service('worker', 'echo Traceback; echo "  in parse_order"; echo KeyError; exit 1') },
  },
};

let cluster: E2eCluster;
let home: string;
let terminal: TestTerminal;
let pressed: number;

async function skep(words: string): Promise<string> {
  const { code, stdout, stderr } = await cluster.skep(words.split(' '));
  expect(code, stdout + stderr).toBe(0);
  return stdout;
}

function up(name: keyof typeof files, flags = ''): Promise<string> {
  const path = join(home, `${name}.yml`);
  writeFileSync(path, JSON.stringify(files[name]));
  return skep(`up ${name} -f ${path} --yes${flags}`);
}

beforeAll(async () => {
  home = mkdtempSync(join(tmpdir(), 'skep-tui-jobs-'));
  cluster = await e2eCluster({
    cells: 2,
    servers: 1,
    settings: { cell: { services: false, backupFolders: [home] } },
  });
  await skep('volume create shop/data --host cell-2');
  await Promise.all([up('shop'), up('wiki')]);
});

afterAll(async () => {
  await cluster?.stop();
  rmSync(home, { recursive: true, force: true });
});

beforeEach(async () => {
  const env = {
    SKEP_SERVER: cluster.agents[0]?.api,
    HOME: home,
    SKEP_EDITOR: 'sed -i s/blue/green/',
    LANG: 'C.UTF-8',
    LC_ALL: undefined,
  };
  terminal = openTerminal([...skepProgram, 'ui'], { columns: 80, rows: 24, env });
  pressed = 0;
  for (const part of [/\[1:apps\]/, / web +\d/, /volume data/, /schedule db_vacuum/])
    await terminal.untilScreen(part);
});

afterEach(async () => {
  await terminal.close();
  expect(pressed).toBeLessThanOrEqual(5);
});

async function press(keys: string, shows: RegExp): Promise<void> {
  pressed += keys.length;
  terminal.type(keys);
  await terminal.untilScreen(shows);
}

/** Moves the cursor to the first row that matches. */
const select = (row: RegExp): Promise<void> =>
  eventually(`the cursor is on ${row}`, async () => {
    const lines = (await terminal.screen()).split('\n').slice(3);
    const at = lines.findIndex((line) => row.test(line));
    if (lines[at]?.startsWith('>')) return;
    if (at >= 0) terminal.type(`g${'j'.repeat(at)}`);
    throw new Error(lines.join('\n'));
  });

const limits = () => ({ signal: AbortSignal.timeout(20_000) });
const volume = () =>
  cluster.client().call('getVolume', { params: { domain: 'shop', name: 'data' } }, limits());

test('inspects a host', async () => {
  await skep('exec shop_db/0 -- dd if=/dev/zero of=/big bs=1M count=300');
  await press('2', /Enter inspect/);
  await select(/cell-2/);
  await press('\r', /CPU +\d[^]*free of[^]*shop_db\/0 +RUNNING/);
  await press('\t\t', /PROCESS.*\n> +\S+ +\d+/);

  const { fileSystems } = JSON.parse(await skep('host show cell-2 -o json')).disks as HostDisks;
  const container = fileSystems
    .flatMap(({ consumers }) => consumers)
    .find(({ instance }) => instance === 'shop_db/0');
  expect(container?.bytes).toBeGreaterThanOrEqual(300 * 2 ** 20);
});

test.each([
  ['the database', /[├└] db[ ~]/, 'database'],
  ['a sidecar', /\+tools/, 'toolbox'],
])('opens a shell in %s', async (_, row, role) => {
  await select(row);
  await press('S', /\/ #/);
  terminal.type('echo I am the $ROLE\r');
  await terminal.untilScreen(new RegExp(`I am the ${role}`));
});

test('scales a service', async () => {
  await select(/[├└] web[ ~]/);
  await press('s', /Scale shop_web/);
  terminal.type('2');
  await terminal.untilScreen(/from 1 to 2[^]*starts on/);
  await press('\r\r', /web +2\/2/);
});

test("shows an application's logs", async () => {
  await select(/^.. shop/);
  await press('l', /logs of shop[^]*database is ready/);
  await terminal.untilScreen(/INFO +serving blue \w+=/);
});

test('restarts an application', async () => {
  const running = async () =>
    (await cluster.containers()).flatMap(({ instance, id }) => (instance.startsWith('shop_') ? id : []));
  const before = await running();
  await select(/^.. shop/);
  await press('r', /Restart application shop/);
  await press('\r\r', /restarting\. To cancel/);
  await eventually('all its containers are new', async () => {
    expect((await running()).map((id) => before.includes(id))).toEqual(before.map(() => false));
    expect((await cluster.client().call('status', {}, limits())).changes).toEqual([]);
  });
});

test('changes a variable and follows the update', async () => {
  await select(/^.. shop/);
  await press('e', /ROLE[^]*Apply/);
  await press('\t\r', /shop is deploying: revision 2/);
  await terminal.untilScreen(/shop is up: revision 2/);
  await press('l', /logs of shop[^]*serving green/);
});

test('extra job: view the state before that update', async () => {
  const { at } = await cluster.client().call('getApplication', { params: { name: 'shop' } }, limits());
  await select(/[├└] web[ ~]/);
  await press('@', /:at/);
  terminal.type(new Date(at - 1).toISOString());
  await press('\r', /PAST[^]*shop_web[^]*serving blue/);
  await press('l', /logs of shop_web[^]*serving blue/);
  expect(await terminal.screen()).not.toContain('green');
  await press('@\r', /serving green/);
});

test('plans a rollback', async () => {
  await select(/^.. shop/);
  await press('H', /history of shop[^]*current/);
  await select(/^.. +1 /);
  await press('B', /rolls back to revision 1[^]*ROLE/);
});

test('runs a schedule', async () => {
  await select(/schedule db_vacuum/);
  await press('X', /Run schedule shop_db_vacuum/);
  await press('\t\r', /schedule db_vacuum +succeeded/);
});

test('creates the first backup', async () => {
  await select(/volume data/);
  await press('b', /No backups yet/);
  terminal.type(join(home, 'backups'));
  await press('\r\r', /password/i);
  await eventually('the backup is made', async () => {
    const { backup, job } = await volume();
    expect([backup?.last, job], await terminal.screen()).toEqual([expect.anything(), undefined]);
  });
});

test('fail over a volume', async () => {
  await skep('volume standby shop/data --host cell-1 --pause-limit 1m --now');
  await cluster.kill(cluster.agentNamed('cell-2'), 'SIGKILL');
  await terminal.untilScreen(/✗ [├└] volume data/);
  await press('!', /cell-2.* down[^]*fail over to the copy/);
  await select(/fail over to the copy/);
  await press('\r', /Fail over to the standby copy of shop\/data[^]*will be missing/);
  await press('\t\r', /cell-1 now has the active copy/);
  expect((await volume()).home).toBe('cell-1');
});

test('shows the traceback of a crash', async () => {
  await up('work', ' --detach');
  await select(/[├└] worker[ ~].*KeyError/);
  await press('l', /logs of work_worker[^]*Traceback\n.*in parse_order\n.*KeyError/);
});

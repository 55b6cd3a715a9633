/** Tests volume placement through an update, a drain, a lost host and removal, with real etcd and Docker. */
import { existsSync, readFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { VolumeView } from '../../../src/api/volumes/volume-routes.ts';
import { type E2eCluster, e2eCluster, testImage } from '../../kit/e2e-cluster.ts';
import { eventually } from '../../kit/wait.ts';

let cluster: E2eCluster;

beforeAll(async () => {
  cluster = await e2eCluster({ cells: 2, servers: 1, settings: { cell: { services: false } } });
});
afterAll(() => cluster?.stop());

async function skep(words: string, script = '', code = 0): Promise<string> {
  const command = script === '' ? [] : ['--', '/bin/sh', '-c', script];
  const result = await cluster.skep([...words.split(' '), ...command], { deadlineMs: 240_000 });
  expect(result, result.stdout + result.stderr).toMatchObject({ code });
  return result.stdout + result.stderr;
}

const limits = () => ({ signal: AbortSignal.timeout(60_000) });
const volume = (): Promise<VolumeView> =>
  cluster.client().call('getVolume', { params: { domain: 'default', name: 'data' } }, limits());
const holds = (text: string) =>
  eventually(`the volume holds ${text}`, async () =>
    expect(readFileSync(`${(await volume()).folder}/log`, 'utf8')).toBe(text),
  );
const runsOn = async (): Promise<string[]> =>
  (await cluster.containers()).filter(({ running }) => running).map(({ cell }) => cell);
const ledger = 'trap "echo -$V >>/data/log; exit" TERM; echo +$V >>/data/log; sleep 3600 & wait';

test("[diego 320] an instance follows its volume, and starts on an empty volume only at an operator's request", async () => {
  const [server = '', other = ''] = cluster.agents.map(({ name }) => name);
  await skep(`volume create data --host ${server}`);
  await skep(`run db ${testImage} -m 16 -e V=1 -v data:/data`, ledger);
  await holds('+1\n');
  await skep('update db -e V=2 -y --healthy-for 0s --watch-for 0s');
  await holds('+1\n-1\n+2\n');
  expect(await skep('why db')).toContain(`it can run only on ${server}, where volume data is stored`);

  expect(await skep(`cell drain ${server}`, '', 5)).toContain('--move-volumes');
  await skep(`cell drain ${server} --move-volumes`);
  await holds('+1\n-1\n+2\n-2\n+2\n');
  expect(await runsOn()).toEqual([other]);
  await skep(`cell undrain ${server}`);
  await skep('volume rm data@1 -y');

  await cluster.kill(cluster.agentNamed(other), 'SIGKILL');
  await eventually('its replacement waits', async () => {
    const { rows } = await cluster.client().call('listInstances', { query: {} }, limits());
    expect(JSON.stringify(rows)).toContain('which is down');
  });
  expect(await skep('why db')).toContain('skep volume rm --lost data');
  expect(await runsOn()).toEqual([other]);
  await skep('volume rm --lost data -y');
  await holds('+2\n');
  cluster.start(cluster.agentNamed(other));
  await eventually('the old home gives up', async () => expect(await runsOn()).toEqual([server]));

  const { folder = '' } = await volume();
  expect(await skep('rm db -y')).toContain('Volume data was kept');
  expect(existsSync(`${folder}/log`)).toBe(true);
  await skep('volume rm data -y');
  await eventually('the data is deleted', async () => expect(existsSync(folder)).toBe(false));
}, 900_000);

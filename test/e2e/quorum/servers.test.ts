/**
 * Tests server membership: automatic promotion with `server: auto`, manual removal, and replacing a lost server. No
 * container may restart, and no acknowledged write may be lost.
 */
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { LocalAgent } from '../../../src/cli/run/local-cluster.ts';
import { type E2eCluster, e2eCluster, testImage } from '../../kit/e2e-cluster.ts';
import { eventually } from '../../kit/wait.ts';

let cluster: E2eCluster;
let first: LocalAgent;
const written: string[] = [];

const call = () => ({ signal: AbortSignal.timeout(20_000), deadlineMs: 15_000 });
const program = ['--', 'sh', '-c', 'trap "exit 0" TERM; sleep 100000 & wait'];

beforeAll(async () => {
  cluster = await e2eCluster({ cells: 4, servers: 1, settings: { server: 'auto' } });
  first = cluster.agents[0] as LocalAgent;
});
afterAll(() => cluster?.stop());

async function write(agent: LocalAgent): Promise<void> {
  const name = `kept-${written.length}`;
  const flags = ['-n', '0', '-m', '16'];
  const result = await cluster.skep(['run', name, testImage, ...flags, ...program], { agent });
  expect(result, result.stderr).toMatchObject({ code: 0 });
  written.push(name);
}

/** @param without a lost host to exclude, since its instances are replaced as usual */
const started = async (without = '') =>
  (await cluster.containers())
    .filter(({ cell }) => cell !== without)
    .map(({ id, startedAt }) => `${id} ${startedAt}`)
    .sort();

/**
 * Waits until exactly the four containers recorded in the store are running. A returning host keeps its replaced
 * instances until it is told to stop them.
 */
const startedOnce = (agent: LocalAgent): Promise<string[]> =>
  eventually('the four that the store names run, and no other', async () => {
    const { rows } = await cluster.client(agent).call('listInstances', { query: { guid: 'web' } }, call());
    const named = rows.map(({ state, containerId }) => `${state} ${containerId}`).sort();
    const running = (await cluster.containers()).map(({ id }) => `RUNNING ${id}`).sort();
    expect(running).toHaveLength(4);
    expect(running).toEqual(named);
    return await started();
  });

const voters = async (agent: LocalAgent) => {
  const { servers } = await cluster.client(agent).call('status', {}, call());
  return servers
    .filter(({ health, apiAddress }) => apiAddress !== '' && (health === 'leader' || health === 'follower'))
    .map(({ server }) => server);
};

it('hosts are promoted automatically until there are three servers, without restarting containers', async () => {
  const run = ['run', 'web', testImage, '-n', '4', '-m', '32', '--stop-grace', '1s', ...program];
  const result = await cluster.skep(run);
  expect(result, result.stderr).toMatchObject({ code: 0 });
  const before = await startedOnce(first);
  await eventually('three servers vote', async () => expect(await voters(first)).toHaveLength(3));
  await write(first);
  expect(await started()).toEqual(before);
});

it('a lost server is replaced by the fourth host and rejoins as a cell', async () => {
  await expect(cluster.skep(['server', 'auto', '3', '--replace-after', '4s'])).resolves.toMatchObject({
    code: 0,
  });
  const lost = cluster.agentNamed((await voters(first)).find((name) => name !== first.name) ?? '');
  const before = await started(lost.name);
  const etcd = cluster.etcdPid(lost);
  await cluster.kill(lost, 'SIGKILL');
  if (etcd !== undefined) process.kill(etcd, 'SIGKILL');
  await eventually('the fourth host replaces it', async () => {
    const now = await voters(first);
    expect(now).toHaveLength(3);
    expect(now).not.toContain(lost.name);
  });
  await write(first);
  const { rows } = await cluster.client(first).call('listEvents', { query: { limit: 500 } }, call());
  const told = rows.filter(({ type }) => type.startsWith('server.')).map(({ message }) => message);
  expect(told.join('\n')).toMatch(/unresponsive for 4 s; cell-\d replaces it/);
  cluster.start(lost);
  await eventually('the lost host is back as a cell', async () => {
    const { standby } = await cluster.client(first).call('listServers', {}, call());
    expect(standby).toEqual([{ host: lost.name, canServe: true }]);
    expect(cluster.etcdPid(lost)).toBeUndefined();
  });
  expect(await started(lost.name)).toEqual(expect.arrayContaining(before));
});

it('removing the leader requires --force if it reduces fault tolerance, and leaves it as a cell', async () => {
  const before = await startedOnce(first);
  const { leader } = await cluster.client(first).call('status', {}, call());
  const gone = leader?.server ?? '';
  const other = cluster.agentNamed((await voters(first)).find((name) => name !== gone) ?? '');
  await cluster.skep(['server', 'auto', 'off'], { agent: other });
  const refused = await cluster.skep(['server', 'remove', gone, '--yes'], { agent: other });
  expect(refused.stderr).toMatch(
    /from 3 servers to 2 would reduce the number of tolerated failures from 1 to 0/,
  );
  const removed = await cluster.skep(['server', 'remove', gone, '--yes', '--force'], { agent: other });
  expect(removed, removed.stderr).toMatchObject({ code: 0 });
  await write(other);
  await eventually('it is a cell only', async () => {
    const { standby } = await cluster.client(other).call('listServers', {}, call());
    expect(standby).toContainEqual(expect.objectContaining({ host: gone, canServe: true }));
    expect(cluster.etcdPid(cluster.agentNamed(gone))).toBeUndefined();
  });
  const { socket, configPath } = cluster.agentNamed(gone);
  const asked = await cluster.skep(['status', '--server', socket]);
  expect(asked).toMatchObject({ code: 7, stderr: expect.stringContaining(`${gone} is not a server`) });
  const examined = await cluster.skep(['doctor', '--server', socket, '--config', configPath]);
  expect(examined.stdout).toMatch(new RegExp(`^ +ok +agent +${gone} is not a server`, 'm'));
  expect(await started()).toEqual(before);
  const { rows } = await cluster.client(other).call('listLrps', { query: {} }, call());
  expect(rows.map(({ desired }) => desired.guid)).toEqual(expect.arrayContaining(written));
});

/** A cell never hands out a device twice or grants a disallowed privilege, whatever the servers assign. */
import { expect, onTestFinished, test } from 'vitest';
import { cellWorld } from '../../../test/kit/cells/cell-world.ts';
import { CellDevices } from './cell-devices.ts';

async function cellWith(ids: readonly string[], shares = 1) {
  const found = ids.map((id) => ({ name: 'gpu', id, shares, files: [] }));
  const world = await cellWorld({
    images: { app: { ignoresSigterm: true, createMs: 500, startMs: 500 }, late: { startMs: 30_000 } },
    devices: async () => ({ found, problems: [] }),
    config: { allowCapabilities: ['NET_RAW'] },
  });
  onTestFinished(() => world.stopAgent());
  const { servers, runtime } = world;
  const held = () =>
    runtime
      .running()
      .map(({ spec }) => `${spec.identity.guid} ${spec.devices?.map(({ id }) => id).join()}`)
      .sort();
  const run = (guid: string, more = {}): void => {
    servers.desire({ guid, image: 'app', gpus: 1, ...more });
    servers.claim(guid);
  };
  const runs = (guid: string) => world.until(() => servers.actual(guid).state === 'RUNNING');
  const crashOf = async (guid: string) => {
    await world.until(() => servers.actual(guid).crashReason !== undefined);
    return servers.actual(guid).crashReason;
  };
  return { ...world, held, run, runs, crashOf };
}

test('assigns different devices to containers that start concurrently or after an agent restart', async () => {
  const cell = await cellWith(['0', '1', '2', '3']);
  cell.run('a');
  cell.run('b', { gpus: 2 });
  await cell.runs('b');
  await cell.restartAgent();
  cell.servers.task({ guid: 'c', image: 'app', gpus: 1 });
  await cell.until(() => cell.held().length === 3);
  expect(cell.held()).toEqual(['a 0', 'b 1,2', 'c 3']);
});

test.each([
  ['podman 4.3.1', 0],
  ['podman 5.3.2', 0],
  ['podman 5.4.2', 1],
  ['podman 6.0.0', 1],
  ['docker 20.10.24', 1],
])('with %s, offers %i NVIDIA GPUs and explains any that are unusable', async (name, count) => {
  const found = [{ name: 'gpu', id: 'GPU-1', shares: 1, files: [] }];
  const options = { engine: { status: { name } }, host: { devices: async () => ({ found, problems: [] }) } };
  const devices = new CellDevices(options as never, () => ({}) as never);
  await devices.look();
  const why = count === 0 && { problem: expect.stringContaining('use Podman 5.4 or later') };
  expect(devices.counted).toEqual({ devices: [{ name: 'gpu', count, ...why }] });
});

test('shared devices are used evenly', async () => {
  const cell = await cellWith(['0', '1'], 2);
  for (const guid of ['a', 'b', 'c']) cell.run(guid);
  await cell.runs('c');
  expect(cell.held()).toEqual(['a 0', 'b 1', 'c 0']);
});

test("a new container waits for a device throughout the old one's grace period", async () => {
  const cell = await cellWith(['0']);
  cell.run('old', { stopGraceMs: 120_000 });
  await cell.runs('old');
  cell.servers.forget('old');
  cell.run('new');
  await cell.clock.advance(110_000);
  expect(cell.held()).toEqual(['old 0']);
  await cell.runs('new');
  expect(cell.held()).toEqual(['new 0']);
  expect(cell.servers.actual('new').crashCount).toBe(0);
});

test('reassigns devices for a container that was created but never started', async () => {
  const cell = await cellWith(['0', '1']);
  cell.run('a', { image: 'late' });
  await cell.until(() => cell.runtime.containers.size === 1);
  await cell.stopAgent();
  cell.run('b');
  cell.startAgent();
  await cell.until(() => cell.held().length === 2);
  expect(cell.held().map((one) => one.at(-1))).toEqual(expect.arrayContaining(['0', '1']));
});

test('gives up waiting for a device and names its holder', async () => {
  const cell = await cellWith(['0']);
  cell.run('a');
  cell.run('b');
  expect(await cell.crashOf('b')).toContain('cannot provide 1 GPU: in use by a/0');
});

test.each([
  [{ gpus: 2 }, 'cannot provide 2 GPUs: not enough available'],
  [{ capAdd: ['NET_RAW', 'SYS_ADMIN'] }, 'does not allow capability SYS_ADMIN (cell.allowCapabilities)'],
  [{ sysctls: [{ name: 'net.ipv4.ip_forward', value: '1' }] }, 'cell.allowSysctls'],
  [{ ulimits: [{ name: 'rtprio', soft: 0, hard: 9 }] }, 'cell.allowUlimits'],
])('the cell itself rejects %j', async (asked, said) => {
  const cell = await cellWith(['0']);
  cell.run('a', asked);
  cell.servers.task({ guid: 'job', image: 'app', ...asked });
  expect(await cell.crashOf('a')).toContain(said);
  await cell.until(() => cell.servers.taskOf('job').rejectionReason?.includes(said) === true);
  expect(cell.runtime.containers.size).toBe(0);
});

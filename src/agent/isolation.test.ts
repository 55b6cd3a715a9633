/** Cells whose engine is rootless, or remaps the users of containers. */
import { expect, test } from 'vitest';
import { cellWorld } from '../../test/kit/cells/cell-world.ts';
import { volumeWorld } from '../../test/kit/volumes/volume-world.ts';
import { isRootless, ownersWarning, remappedTo, unlimitedOf } from './core/isolation.ts';
import type { Runtime, RuntimeInfo } from './runtime.ts';

const root = { uid: 300_000, gid: 400_000 };

function withInfo(runtime: Runtime, more: Partial<RuntimeInfo>): void {
  const info = runtime.info.bind(runtime);
  runtime.info = async (how) => ({ ...(await info(how)), ...more });
}

test("detects rootless mode for both engines, and Docker's remapped root user", () => {
  const answers = [{ Rootless: true }, { SecurityOptions: ['name=rootless'] }, { Rootless: false }];
  expect(answers.map(isRootless)).toEqual([true, true, false]);
  const DockerRootDir = '/var/lib/docker/300000.400000';
  expect(remappedTo({ DockerRootDir, SecurityOptions: ['name=userns'] })).toEqual(root);
  expect(remappedTo({ DockerRootDir })).toBeUndefined();
});

test('a rootless engine enforces only the limits that systemd has delegated, whatever Podman claims', () => {
  const claims = { MemoryLimit: true, PidsLimit: true, CgroupVersion: '2', CgroupDriver: 'systemd' };
  expect(unlimitedOf(claims)).toEqual(['cpu']);
  expect(unlimitedOf(claims, { host: { cgroupControllers: ['cpu', 'pids'] } })).toEqual(['memory']);
  for (const other of [{ CgroupVersion: '1' }, { CgroupDriver: 'cgroupfs' }])
    expect(unlimitedOf({ ...claims, ...other })).toEqual(['memory', 'cpu', 'pids']);
});

test.each([true, false])(
  'a rootless engine accepts tasks only if the agent runs as an ordinary user (%s)',
  async (isOrdinaryUser) => {
    const { servers, runtime, until, clock, stopAgent } = await cellWorld({ config: { isOrdinaryUser } });
    await until(() => servers.presence !== undefined);
    withInfo(runtime, { name: 'podman 4.3.1', isRootless: true, unlimited: ['memory'] });
    await until(() => servers.presence?.engine.name === 'podman 4.3.1');
    await clock.advance(1_000);
    expect(servers.presence?.rootless).toEqual(isOrdinaryUser ? { unlimited: ['memory'] } : undefined);
    expect(servers.presence?.volumeDisk?.problem !== undefined).toBe(isOrdinaryUser);
    await stopAgent();
  },
);

async function remappedWorld(isEmpty: boolean, owner: typeof root) {
  const world = await volumeWorld();
  const given: unknown[] = [];
  withInfo(world.runtime, { remappedTo: root });
  world.hostPaths.isEmptyFolder = async () => isEmpty;
  world.hostPaths.ownerOf = async () => owner;
  world.hostPaths.give = async (_path, to) => void given.push(to);
  await world.restartAgent();
  await world.putVolume({ isNew: true });
  await world.claim('i1');
  await world.until(() => world.actual()?.state === 'RUNNING' || world.actual()?.crashReason !== undefined);
  return { given, actual: world.actual(), running: world.runtime.running().length };
}

test('with userns-remap, chowns an empty volume to the remapped root and leaves remapped data unchanged', async () => {
  expect(await remappedWorld(true, { uid: 0, gid: 0 })).toMatchObject({ given: [root], running: 1 });
  expect(await remappedWorld(false, { uid: 300_070, gid: 400_070 })).toMatchObject({ given: [], running: 1 });
});

test("with userns-remap, does not start a container on data with another host's ownership", async () => {
  const { given, running, actual } = await remappedWorld(false, { uid: 999, gid: 999 });
  expect([given, running]).toEqual([[], 0]);
  expect(actual?.crashReason).toContain('is owned by 999:999, which appears as nobody');
});

test('with userns-remap, rejects gVisor and reports the reason', async () => {
  const { servers, runtime, until, restartAgent, stopAgent } = await cellWorld();
  withInfo(runtime, { remappedTo: root });
  await restartAgent();
  const placement = { runtime: 'runsc' };
  servers.task({ guid: 'job', image: 'app', placement });
  servers.desire({ guid: 'web', image: 'app', placement });
  servers.claim('web');
  await until(() => servers.actual('web').crashCount > 0 && servers.taskOf('job').rejectionCount > 0);
  for (const reason of [servers.actual('web').crashReason, servers.taskOf('job').rejectionReason])
    expect(reason).toContain('uses userns-remap, so gVisor cannot');
  expect(runtime.containers.size).toBe(0);
  await stopAgent();
});

test('warns when the ownership of restored data does not match the host', () => {
  const plain = { uid: 999, gid: 999 };
  expect([ownersWarning(plain, undefined), ownersWarning(root, root)]).toEqual([undefined, undefined]);
  expect(ownersWarning(root, undefined)).toContain('If it came from a host with userns-remap');
  expect(ownersWarning(plain, root)).toContain('Docker remaps root to 300000:400000');
});

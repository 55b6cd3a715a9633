/** Tests instances that can run to completion. */
import { expect, test } from 'vitest';
import { cellWorld } from '../../../test/kit/cells/cell-world.ts';
import type { RestartPolicy } from '../../model/definition.ts';

async function running(completes: 'must' | 'may', restart?: RestartPolicy) {
  const world = await cellWorld();
  world.servers.desire({ guid: 'job', image: 'app', completes, restart });
  world.servers.claim('job');
  await world.until(() => world.servers.actual('job').state === 'RUNNING');
  return { world, id: world.runtime.running()[0]?.id ?? '' };
}

test.each([
  ['must', 0, 0],
  ['must', 1, 0],
  ['may', 0, 0],
  ['may', 1, 1],
] as const)(
  'without servers, completes=%s with exit status %i restarts %i times',
  async (completes, status, starts) => {
    const { world, id } = await running(completes);
    world.servers.mode('no-quorum');
    world.runtime.exit(id, status);
    await world.clock.advance(20_000);
    expect(world.runtime.running()).toHaveLength(starts);
    await world.stopAgent();
  },
);

test('without servers, the cell follows the restart policy', async () => {
  const { world, id } = await running('may', { delayMs: 60_000, maxAttempts: 1 });
  world.servers.mode('no-quorum');
  world.runtime.exit(id, 1);
  await world.clock.advance(50_000);
  expect(world.runtime.running()).toEqual([]);
  await world.clock.advance(20_000);
  expect(world.runtime.running()).toHaveLength(1);
  world.runtime.exit(world.runtime.running()[0]?.id ?? '', 1);
  await world.clock.advance(120_000);
  expect(world.runtime.running()).toEqual([]);
  await world.stopAgent();
});

test('flags an unobserved exit, which a host shutdown may have caused', async () => {
  const { world, id } = await running('may');
  await world.stopAgent();
  world.runtime.exit(id, 0);
  await world.clock.advance(1_000);
  world.startAgent();
  await world.until(() => world.servers.actual('job').crashCount === 1);
  expect(world.servers.actual('job').crashCause).toMatchObject({ status: 0, isUnseen: true });
  await world.stopAgent();
});

test.each([
  ['has stayed up', 3_600_000, undefined],
  ['has rebooted', 500, true],
])(
  'a job without restarts exits while the agent is down, and the host %s',
  async (_what, uptimeMs, isUnseen) => {
    const reboots = { neededFor: async () => undefined, reboot: async () => undefined };
    const rebooter = { hostBoot: 'b', hasSystemd: true, uptimeMs: () => uptimeMs, ...reboots };
    const world = await cellWorld({ rebooter });
    world.servers.desire({ guid: 'job', image: 'app', completes: 'may', noRestart: true });
    world.servers.claim('job');
    await world.until(() => world.servers.actual('job').state === 'RUNNING');

    await world.stopAgent();
    world.runtime.exit(world.runtime.running()[0]?.id ?? '', 0);
    await world.clock.advance(60_000);
    world.startAgent();
    await world.until(() => world.servers.actual('job').crashCount === 1);
    const { crashCause } = world.servers.actual('job');
    expect([crashCause?.status, crashCause?.isUnseen]).toEqual([0, isUnseen]);
    await world.stopAgent();
  },
);

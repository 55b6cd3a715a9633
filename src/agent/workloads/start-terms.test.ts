/** What an assignment adds to a start: the hostname, the dependencies and the ports to wait for. */

import { expect, test } from 'vitest';
import { buildActual, buildDesired } from '../../../test/kit/builders.ts';
import { cellWorld } from '../../../test/kit/cells/cell-world.ts';
import { silentLog } from '../../base/log.ts';
import { defaults } from '../../model/defaults.ts';
import { nothingKnown } from '../core/assignments.ts';
import type { Container } from '../core/container.ts';
import { probeEnded, startHealth } from '../core/health.ts';
import { withHealthcheck } from '../core/healthcheck.ts';
import { defaultHostname, stableHostname } from '../core/hostname.ts';
import { noNotes, RunNotes } from './run-notes.ts';

const bind = (source: string) => ({ kind: 'host' as const, source, path: source });
const assigned = (lrp: Parameters<typeof buildDesired>[0], index = 0) => ({
  desired: buildDesired(lrp),
  actual: buildActual({ index }),
});

test('gives a stable hostname only to instances with data and no explicit hostname', () => {
  const mounts = [bind('/srv/mq')];
  const nameOf = (...args: Parameters<typeof assigned>) => stableHostname(assigned(...args), undefined);
  // Data is stored under this name, so the hash must never change.
  expect(nameOf({ mounts })).toBe('6125472ef587');
  expect(nameOf({ mounts }, 1)).not.toBe(defaultHostname('web', 0));
  expect(nameOf({})).toBeUndefined();
  expect(nameOf({ mounts, hostname: 'mq' })).toBeUndefined();
  expect(nameOf({ mounts: [...mounts, bind('/var/run/docker.sock')] })).toBeUndefined();
  expect(stableHostname({ ...assigned({ mounts }), hostname: { name: 'old', isRecorded: true } }, 'x')).toBe(
    'old',
  );
});

test("the host saves the hostname of an older release's container with a bind mount", async () => {
  let saved = noNotes;
  const open = () =>
    new RunNotes({
      runFile: { read: () => saved, write: async (notes) => void (saved = notes) },
      clock: { now: () => 0 },
      log: silentLog,
      signal: new AbortController().signal,
      assigned: () => nothingKnown,
      onChange: () => undefined,
    });
  const lrp = assigned({ mounts: [bind('/srv/mq')] });
  await open().saveHostname(lrp, { hostname: '0123456789ab' } as Container);
  expect(stableHostname(lrp, open().hostnameOf(lrp))).toBe('0123456789ab');
});

test('after an upgrade, the agent reports the hostname of a container that it adopts', async () => {
  const world = await cellWorld();
  world.servers.desire({ guid: 'web', image: 'nginx' });
  world.servers.claim('web');
  await world.until(() => world.servers.actual('web').state === 'RUNNING');
  const { containerId } = world.servers.actual('web');

  world.servers.startTerms = { hostname: { isRecorded: false } };
  await world.restartAgent();
  await world.until(() => world.servers.count('started') > 1);
  expect(world.servers.received.findLast(({ method }) => method === 'started')?.params).toMatchObject({
    containerId,
    hostname: containerId,
  });
  await world.stopAgent();
});

test.each([
  ['is ready', undefined, 5_000],
  ['never becomes ready', 'waiting', defaults.dependencyWaitMs],
])('an instance waits, and starts when its dependency %s', async (_when, later, ms) => {
  const world = await cellWorld();
  Object.assign(world.servers, { startTerms: { dependencyDepth: 1 }, unmetDependency: 'waiting' });
  world.servers.desire({ guid: 'web', image: 'nginx' });
  world.servers.claim('web');
  await world.clock.advance(30_000);
  expect(world.runtime.running()).toHaveLength(0);

  world.servers.unmetDependency = later;
  await world.clock.advance(ms);
  expect(world.runtime.running()).toHaveLength(1);
  await world.stopAgent();
});

test('a check is unhealthy once Docker would have used its retries, but the container keeps starting', () => {
  const healthcheck = { test: ['CMD', 'false'], intervalMs: 10_000, retries: 2, startPeriodMs: 5_000 };
  let health = startHealth(withHealthcheck(buildDesired({ healthcheck }), {}), { startedAt: 0 }, 0);
  const verdicts = [5, 10, 15, 20, 25].map((seconds) => {
    health = probeEnded(health, 0, { kind: 'failed', output: '' }, seconds * 1_000);
    return health.probes[0]?.isUnhealthy === true;
  });
  expect(verdicts).toEqual([false, false, false, false, true]);
  expect(health.phase).toBe('starting');
});

test('a new instance waits for a dependency long after the host has booted, and the host reports why', async () => {
  const world = await cellWorld();
  world.servers.desire({ guid: 'first', image: 'nginx' });
  world.servers.claim('first');
  await world.clock.advance(2 * defaults.dependencyWaitMs);

  Object.assign(world.servers, { startTerms: { dependencyDepth: 1 }, unmetDependency: 'waiting for db' });
  world.servers.desire({ guid: 'web', image: 'nginx' });
  world.servers.claim('web');
  await world.clock.advance(30_000);
  const presence = () =>
    JSON.stringify(world.servers.received.findLast(({ method }) => method === 'register'));
  expect(world.runtime.running()).toHaveLength(1);
  expect(presence()).toContain('waiting for db');

  world.servers.unmetDependency = undefined;
  await world.clock.advance(30_000);
  expect(world.runtime.running()).toHaveLength(2);
  expect(presence()).not.toContain('waiting for db');
  await world.stopAgent();
});

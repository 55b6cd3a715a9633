import { expect, test } from 'vitest';
import { buildContainerSpec } from '../../../test/kit/cells/container-spec.ts';
import { fakeRuntime } from '../../../test/kit/cells/fake-runtime.ts';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';
import { fakeVolumeDirectories } from '../../../test/kit/volumes/fake-volume-directories.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { silentLog } from '../../base/log.ts';
import { checkSchema } from '../../model/check.ts';
import type { CellId } from '../../model/ids.ts';
import { startHealth } from '../core/health.ts';
import type { Container } from '../runtime.ts';
import { healthChecks, monitorHealth } from '../workloads/health-monitor.ts';
import { CellVolumes } from './cell-volumes.ts';

async function fixture() {
  const clock = virtualClock();
  const { signal } = new AbortController();
  const runtime = fakeRuntime({ clock });
  const volumeFolders = fakeVolumeDirectories(clock);
  const owner = { clusterId: 'c', cellId: 'a' as CellId, address: '', arch: 'x64' };
  for (const [index, volumeId] of ['v1', 'v1', 'v2'].entries()) {
    const volumes = [{ volumeId, setId: 's', epoch: 1, isReadOnly: false }];
    const identity = {
      ...owner,
      kind: 'lrp',
      guid: 'db',
      index,
      instanceGuid: `i${index}`,
      volumes,
    } as const;
    await runtime.start(
      await runtime.create(buildContainerSpec({ identity, image: 'db', args: [] }), { signal }),
      { signal },
    );
  }
  const agent = () =>
    new CellVolumes({ runtime, volumeFolders, clock, log: silentLog, signal, owner: () => owner });
  const volumes = agent();
  const paused = () =>
    runtime
      .running()
      .filter(({ isPaused }) => isPaused)
      .map(({ id }) => id);
  const during = (work: (signal: AbortSignal) => Promise<unknown>, limitMs = 5_000) =>
    volumes.whilePaused('v1', { limitMs, signal }, work).then(({ result }) => result, messageOf);
  return { clock, signal, runtime, volumes, agent, paused, during };
}

const never = () => new Promise(() => undefined);

test('all containers of the volume pause, and continue also when the work fails', async () => {
  const { paused, during } = await fixture();
  expect(await during(async () => paused())).toEqual(['c1', 'c2']);
  expect(await during(() => Promise.reject(new Error('full')))).toBe('full');
  expect(paused()).toEqual([]);
});

test('at the limit they continue, although the work hangs and the engine fails once', async () => {
  const { clock, runtime, paused, during } = await fixture();
  void during(never);
  runtime.failNext('unpause', new SkepError('Unavailable', 'away'));
  await clock.advance(4_000);
  expect(paused()).toHaveLength(2);
  await clock.advance(3_000);
  expect(paused()).toEqual([]);
});

test('the next agent continues what a dead one paused, but not what an operator did', async () => {
  const { clock, runtime, agent, paused, during } = await fixture();
  runtime.setPaused('c2', true);
  void during(never, 3_600_000);
  await clock.advance(1);
  expect(paused()).toEqual(['c1', 'c2']);
  agent();
  await clock.advance(1);
  expect(paused()).toEqual(['c2']);
});

test('work during which a container ran does not count', async () => {
  const { runtime, during, volumes, signal } = await fixture();
  expect(await during(async () => runtime.setPaused('c1', false))).toContain('continued during the pause');
  await expect(volumes.whileStopped('v1', signal, never)).rejects.toThrow('still uses');
});

test('neither a check nor the start timeout counts the pause', async () => {
  const { clock, runtime, volumes, signal, paused, during } = await fixture();
  const prober = {
    probe: async () => (paused().length > 0 ? { ok: false, output: 'silent' } : { ok: true }) as never,
  };
  const engine = { check: async () => true, status: { ok: true, name: '' } };
  const checks = healthChecks({ clock, prober, runtime, engine, pauses: volumes.pauses });
  const plan = {
    checks: [checkSchema.parse({ kind: 'tcp', port: 1 })],
    readinessChecks: [],
    startTimeoutMs: 10_000,
  };
  const container = (await runtime.inspect('c1', { signal })) as Container;
  const seen = new Set<string>();
  void during((within) => clock.sleep(30_000, within), 60_000);
  await clock.advance(1);
  const now = clock.monotonic();
  const monitor = monitorHealth(checks, container, startHealth(plan, { startedAt: now }, now), (health) => {
    seen.add(health.phase);
    if (health.probes[0]?.failures) seen.add('a failure');
  });
  await clock.advance(35_000);
  monitor.stop();
  expect([...seen]).toEqual(['starting', 'healthy']);
});

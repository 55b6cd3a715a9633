import { expect, test, vi } from 'vitest';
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
import { type Duty, doDuty } from './watchdog.ts';

async function fixture() {
  const clock = virtualClock();
  const { signal } = new AbortController();
  const runtime = fakeRuntime({ clock });
  const volumeDirectories = fakeVolumeDirectories(clock);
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
  const duties = new Set<Duty>();
  const watchdog = {
    failedIn: () => [],
    async arm(duty: Duty) {
      duties.add(duty);
      return () => void duties.delete(duty);
    },
  };
  const agent = () =>
    new CellVolumes({
      runtime,
      volumeDirectories,
      watchdog,
      clock,
      log: silentLog,
      signal,
      owner: () => owner,
    });
  const volumes = agent();
  const paused = () =>
    runtime
      .running()
      .filter(({ isPaused }) => isPaused)
      .map(({ id }) => id);
  const during = (work: (signal: AbortSignal) => Promise<unknown>, limitMs = 5_000) =>
    volumes.whilePaused(['v1'], { limitMs, signal }, work).then(({ result }) => result, messageOf);
  return { clock, signal, runtime, volumes, agent, paused, during, duties, volumeDirectories };
}

const never = () => new Promise(() => undefined);

test('pauses all containers of the volume and resumes them even if the work fails', async () => {
  const { paused, during } = await fixture();
  expect(await during(async () => paused())).toEqual(['c1', 'c2']);
  expect(await during(() => Promise.reject(new Error('full')))).toBe('full');
  expect(paused()).toEqual([]);
});

test('resumes containers at the limit, even if the work hangs and the first unpause fails', async () => {
  const { clock, runtime, paused, during } = await fixture();
  void during(never);
  runtime.failNext('unpause', new SkepError('Unavailable', 'away'));
  await clock.advance(4_000);
  expect(paused()).toHaveLength(2);
  await clock.advance(3_000);
  expect(paused()).toEqual([]);
});

test('a new agent resumes containers paused by a crashed agent, but not those paused by an operator', async () => {
  const { clock, runtime, agent, paused, during } = await fixture();
  runtime.setPaused('c2', true);
  void during(never, 3_600_000);
  await clock.advance(1);
  expect(paused()).toEqual(['c1', 'c2']);
  agent();
  await clock.advance(1);
  expect(paused()).toEqual(['c2']);
});

test("the watchdog ends a crashed agent's pause, then runs the post-backup command", async () => {
  const { clock, signal, runtime, paused, during, duties } = await fixture();
  await during(async () => undefined);
  expect(duties.size).toBe(0);
  void during(never, 3_600_000);
  await clock.advance(1);
  const exec = vi.spyOn(runtime, 'exec');
  const after = { kind: 'after', containerIds: ['c1'], volumeId: 'v1', command: 'unlock' } as const;
  void doDuty({ runtime, clock }, after, signal);
  await clock.advance(5_000);
  expect(exec).not.toHaveBeenCalled();
  runtime.failNext('unpause', new SkepError('Unavailable', 'away'));
  for (const duty of duties) void doDuty({ runtime, clock }, duty, signal);
  await clock.advance(5_000);
  expect([paused(), exec.mock.calls]).toMatchObject([[], [['c1', { args: ['sh', '-c', 'unlock'] }]]]);
});

test('a pause and a file copy wait for each other, but a start does not wait for a copy', async () => {
  const { clock, signal, volumes, paused, during } = await fixture();
  const copy = <T>(work: () => Promise<T>) => volumes.leases.whileCopying(['v1'], signal, work);
  void copy(() => clock.sleep(20_000, signal));
  const pause = during(() => clock.sleep(3_000, signal).then(paused));
  await clock.advance(1_000);
  expect(await volumes.inTurn('v1', signal, async () => paused())).toEqual([]);
  await clock.advance(20_000);
  const second = copy(async () => paused());
  await clock.advance(5_000);
  expect([await pause, await second]).toEqual([['c1', 'c2'], []]);

  void copy(never);
  const refused = during(never);
  await clock.advance(11 * 60_000);
  expect(await refused).toContain("'skep cp' has been running");
});

test('a container locked by the engine does not keep others paused, and the actual pause time is reported', async () => {
  const { clock, signal, runtime, volumes, paused } = await fixture();
  const pause = runtime.pause.bind(runtime);
  runtime.pause = (id, options) =>
    clock.sleep(id === 'c1' ? 28_000 : 0, signal).then(() => pause(id, options));
  const failure = volumes
    .whilePaused(['v1'], { limitMs: 2_000, signal }, never)
    .catch((error: unknown) => error);
  await clock.advance(1_000);
  expect(paused()).toEqual(['c2']);
  await clock.advance(2_000);
  expect(paused()).toEqual([]);
  await clock.advance(30_000);
  expect([paused(), await failure]).toMatchObject([[], { pausedMs: 28_000 }]);
});

test('a slow disk neither counts as paused time nor starts a pause after the limit', async () => {
  const { clock, signal, runtime, volumes, during, volumeDirectories } = await fixture();
  volumeDirectories.notePause = (_id, isPaused) => clock.sleep(isPaused ? 3_000 : 14_000, signal);
  const sync = volumes.whilePaused(['v1'], { limitMs: 5_000, signal }, () => clock.sleep(1_000, signal));
  await clock.advance(20_000);
  expect((await sync).pausedMs).toBe(1_000);

  const pause = vi.spyOn(runtime, 'pause');
  const late = during(never, 2_000);
  await clock.advance(20_000);
  expect([await late, pause.mock.calls]).toEqual(['the pause reached its limit of 2 s', []]);
});

test('fails if a container ran during the work', async () => {
  const { runtime, during, volumes, signal } = await fixture();
  expect(await during(async () => runtime.setPaused('c1', false))).toContain(
    'unpaused while the volume was being copied',
  );
  await expect(volumes.whileStopped('v1', signal, never)).rejects.toThrow('still in use');
});

test('health checks and the start timeout ignore the pause', async () => {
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

test('unpauses early enough to meet the limit when the engine is slow', async () => {
  const { clock, signal, runtime, paused, during } = await fixture();
  for (const name of ['pause', 'unpause'] as const) {
    const call = runtime[name].bind(runtime);
    runtime[name] = (id, options) => clock.sleep(800, signal).then(() => call(id, options));
  }
  void during(never);
  await clock.advance(5_001);
  expect(paused()).toEqual([]);
});

test.each([0, 8_000, 31_000])(
  'a pause that takes effect after %i ms ends although the engine never confirms it',
  async (ms) => {
    const { clock, signal, runtime, paused, during, duties } = await fixture();
    runtime.pause = async (id) => {
      clock.after(ms, () => runtime.setPaused(id, true));
      await clock.sleep(30_000, signal);
      throw new SkepError('Unavailable', 'the container engine did not respond');
    };
    void during(never);
    await clock.advance(ms + 5_001);
    expect(paused()).toEqual([]);

    await clock.advance(60_000);
    expect(duties.size).toBe(0);
  },
);

test('fails if the agent stalled past the limit, because the watchdog may have ended the pause', async () => {
  const { clock, during } = await fixture();
  const stall = async () => void vi.spyOn(clock, 'monotonic').mockReturnValue(clock.monotonic() + 9_000);
  expect(await during(stall)).toBe('the pause reached its limit of 5 s');
});

import { expect, onTestFinished, test } from 'vitest';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';
import type { AssignedVolume } from '../../api/volumes/volume-protocol.ts';
import { seededRng } from '../../base/core/rng.ts';
import { silentLog } from '../../base/log.ts';
import type { FailoverPair } from '../../model/volume-failover.ts';
import { FailoverGuard, type GuardOptions } from './guard.ts';
import type { FailoverPorts, SavedFailover } from './ports.ts';

const pair = { id: 'pair', home: { cellId: 'a' }, standby: { cellId: 'b' } } as FailoverPair;
const volume = { sets: [], spares: [], failover: { pairId: pair.id } } as unknown as AssignedVolume;
const keys = { publicKey: '', privateKey: '' };
const copies = [{ pairId: pair.id, setId: 'copy', maxLossMs: 180_000 }];

/** A standby host with a fresh copy. Its first state file is in the 0.4.0 format. */
async function standbyHost() {
  const clock = virtualClock();
  const disk = { isFull: false };
  const sent: string[] = [];
  let saved: SavedFailover = { keys, homes: [], standbys: [pair], consents: [], instances: [] };
  let receive: (datagram: string) => void;
  let guard: FailoverGuard;
  let stop = new AbortController();
  onTestFinished(() => stop.abort());

  const ports: Omit<FailoverPorts, 'boot'> = {
    uptimeMs: () => clock.monotonic(),
    load: () => saved,
    async save(state) {
      if (disk.isFull) throw new Error('no space left on device');
      saved = state;
    },
    createKeys: () => keys,
    sign: () => 'signed',
    listen: (receiver) => void (receive = receiver),
    send: (_address, datagram) => void sent.push(datagram),
    probe: async () => false,
    canFence: () => true,
    fence: async () => undefined,
    hasProcesses: async () => false,
    takeLiftRequest: () => false,
  };

  async function restart(boot = 'first'): Promise<FailoverGuard> {
    stop.abort();
    stop = new AbortController();
    const links = { request: async () => [{ pair, verdict: 'wait' }] } as GuardOptions['links'];
    const cell = {
      volumes: () => [volume],
      instances: () => [],
      kill: () => undefined,
      onPresenceChange: () => undefined,
    };
    const tools = { clock, rng: seededRng(1), log: silentLog, signal: stop.signal };
    guard = new FailoverGuard({ ...cell, ...tools, links, cellId: 'b', ports: { ...ports, boot } }, saved);
    guard.wake();
    await clock.advance(1);
    return guard;
  }

  /** Returns whether the request was granted. */
  async function requestPermit(isRebooting = false): Promise<boolean> {
    sent.length = 0;
    receive(
      `pair signed ${JSON.stringify({ kind: 'request', run: 'r', sentAt: 0, isArmed: true, isRebooting })}`,
    );
    await clock.advance(2_000);
    return sent.some((datagram) => datagram.includes('grant'));
  }

  /** Acts as a new leader whose probes get no response. Returns the last verdict. */
  async function reportSilence(forMs: number, { isBlocked = false } = {}) {
    for (let silentMs = 0; ; silentMs += 5_000) {
      const ask = { action: 'standby', copies, attempt: 'one', silentMs: isBlocked ? 0 : silentMs } as const;
      const verdict = await guard.answerLeader(ask);
      if (silentMs >= forMs) return verdict;
      await clock.advance(5_000);
    }
  }

  (await restart()).recordSync(['copy'], () => true);
  await requestPermit();
  return { clock, disk, restart, requestPermit, reportSilence };
}

test("a copy's age survives an agent restart, but not a reboot", async () => {
  const { restart, reportSilence } = await standbyHost();
  await restart();
  expect(await reportSilence(0)).toBe('waiting');

  await restart('second');
  expect(await reportSilence(60_000)).toBe('unknown-age');
});

test.each([
  [30_000, 'too-old'],
  [70_000, 'ready'],
])('after %i ms of silence and an hour without probes, the copy is %s', async (observedMs, verdict) => {
  const { clock, restart, reportSilence } = await standbyHost();
  await reportSilence(observedMs, { isBlocked: true });
  await clock.advance(3_600_000);
  await restart();

  expect(await reportSilence(60_000)).toBe(verdict);
});

test('a permit is withheld until the saved outage is erased', async () => {
  const { disk, requestPermit, reportSilence } = await standbyHost();
  await reportSilence(30_000);
  disk.isFull = true;
  expect([await requestPermit(), await requestPermit()]).toEqual([false, false]);

  disk.isFull = false;
  expect([await requestPermit(), await requestPermit()]).toEqual([false, true]);
});

test('a reboot notice is acknowledged once it is saved, and a delayed heartbeat does not cancel it', async () => {
  const { restart, requestPermit, reportSilence } = await standbyHost();
  expect([await requestPermit(true), await requestPermit(true)]).toEqual([false, true]);

  await requestPermit();
  await restart();
  expect(await reportSilence(60_000)).toBe('rebooting');
});

test('consent is given again after a restart just before the switch', async () => {
  const { restart, requestPermit, reportSilence } = await standbyHost();
  expect(await reportSilence(60_000)).toBe('ready');

  await restart();
  expect(await requestPermit()).toBe(false);
  expect(await reportSilence(60_000)).toBe('ready');
});

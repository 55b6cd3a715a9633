import { expect, test } from 'vitest';
import type { Healthcheck } from '../../model/check.ts';
import { checkStartDeadline, dueProbes, probeEnded, startHealth } from './health.ts';
import { type ImageHealthcheck, withHealthcheck } from './healthcheck.ts';

const lrp = { checks: [], readinessChecks: [], startTimeoutMs: 1_000, secrets: [{ name: 'pw', ref: 'PW' }] };
const planOf = (healthcheck: Healthcheck | undefined, image: ImageHealthcheck = {}) =>
  withHealthcheck({ ...lrp, healthcheck }, image);
const image = { test: ['CMD-SHELL', 'ask ${PW}'], retries: 7, intervalMs: 9_000, shell: ['bash', '-c'] };

test.each<[Healthcheck | undefined, ImageHealthcheck, object[]]>([
  [undefined, image, []],
  [{}, {}, []],
  [{}, { test: ['NONE'] }, []],
  [{ intervalMs: 5 }, image, [{ args: ['bash', '-c', 'ask $${PW}'], intervalMs: 5, failures: 7 }]],
  [{ test: ['CMD', 'ask', '${PW}'] }, image, [{ args: ['ask', '${PW}'], intervalMs: 9_000 }]],
  [
    { test: ['CMD-SHELL', 'a | b'] },
    {},
    [{ args: ['/bin/sh', '-c', 'a | b'], timeoutMs: 30_000, failures: 3 }],
  ],
])("merges the healthcheck %j with the image's %j", (own, ofImage, checks) => {
  expect(planOf(own, ofImage).checks).toMatchObject(checks);
});

test('a long interval does not delay the first pass', () => {
  const health = startHealth(planOf({ test: ['CMD', 'x'], intervalMs: 600_000 }), { startedAt: 0 }, 0);
  expect([dueProbes(health, 4_999), dueProbes(health, 5_000)]).toEqual([[], [0]]);
  const failed = probeEnded(health, 0, { kind: 'failed', output: 'no' }, 5_000);
  expect(dueProbes(failed, 10_000)).toEqual([0]);
  const passed = probeEnded(failed, 0, { kind: 'passed' }, 10_000);
  expect([passed.routable, dueProbes(passed, 609_999)]).toEqual([true, []]);
});

test("a Compose service that never passes fails after Docker's timeout, and the error names the image's HEALTHCHECK", () => {
  const service = { ...lrp, startTimeoutMs: 0, healthcheck: {} };
  const broken = { test: ['CMD', 'x'], intervalMs: 2_000, timeoutMs: 1_000, retries: 2 };
  expect(withHealthcheck(service, broken).startTimeoutMs).toBe(0);
  const health = startHealth(
    withHealthcheck({ ...service, dockerDefaults: {} }, broken),
    { startedAt: 0 },
    0,
  );
  const failed = probeEnded(health, 0, { kind: 'failed', output: 'no curl' }, 2_000);
  expect(checkStartDeadline(failed, 5_999).phase).toBe('starting');
  expect(checkStartDeadline(failed, 6_000).verdict).toMatch(/no curl .*image's HEALTHCHECK.*disable: true/);
});

/** Returns the seconds at which the check runs, and the second at which the instance fails. */
function life(passes: (second: number) => boolean) {
  const pace = {
    intervalMs: 10_000,
    timeoutMs: 1_000,
    retries: 2,
    startPeriodMs: 7_000,
    startIntervalMs: 3_000,
  };
  let health = startHealth(planOf({ test: ['CMD', 'x'], ...pace }), { startedAt: 0 }, 0);
  const asked: number[] = [];
  for (let second = 0; second < 100; second++) {
    const now = second * 1_000;
    for (const index of dueProbes(health, now)) {
      asked.push(second);
      health = probeEnded(
        health,
        index,
        passes(second) ? { kind: 'passed' } : { kind: 'failed', output: 'no' },
        now,
      );
    }
    health = checkStartDeadline(health, now);
    if (health.phase === 'failed') return { asked, failed: second };
  }
  return { asked };
}

test("checks every few seconds until the first pass, then at Docker's interval, and fails no sooner than in Docker", () => {
  expect(life(() => false)).toEqual({ asked: [3, 6, 9, 12, 15, 18, 21, 24, 27, 30, 33], failed: 33 });
  expect(life((second) => second === 3)).toEqual({ asked: [3, 13, 23], failed: 23 });
  expect(life((second) => second % 20 === 3).failed).toBeUndefined();
});

import { expect, test } from 'vitest';
import { instanceContainer, instanceView } from '../../../test/kit/cells/instance-view.ts';
import type { AssignedLrp } from '../../api/cells/cell-protocol.ts';
import { withSpans } from '../../api/moments.ts';
import { activityText, instanceActivitySchema } from '../../api/workloads/instance-activity.ts';
import type { Check } from '../../model/check.ts';
import type { Container } from './container.ts';
import { type Health, probeEnded, probeStarted, startHealth } from './health.ts';
import { type ActivitySurroundings, type ActivityView, activityOf } from './instance-activity.ts';

const now = 1_000_000;
const ago = (seconds: number): number => now - seconds * 1_000;
const check: Check = { kind: 'http', port: 8080, path: '/health', timeoutMs: 1_000, intervalMs: 30_000 };

const container = (state: Container['state']): Container =>
  instanceContainer(state, {
    exitCode: state === 'exited' ? 3 : undefined,
    startedAt: state === 'created' ? undefined : ago(40),
    finishedAt: state === 'exited' ? ago(2) : undefined,
  });

const assigned = {
  actual: { guid: 'web', index: 0, instanceGuid: 'i1', state: 'CLAIMED' },
  desired: { stopGraceMs: 10_000, image: 'team/app:2' },
} as AssignedLrp;
const retired = {
  ...assigned,
  actual: { ...assigned.actual, retire: { reason: 'scaled down', since: 0 } },
} as AssignedLrp;

/** The health state after 40 s, with one failed check per output. */
function health(purpose: 'checks' | 'readinessChecks', ...outputs: string[]): Health {
  const plan = { checks: [], readinessChecks: [], startTimeoutMs: 60_000, [purpose]: [check] };
  const begun = startHealth(plan, { startedAt: ago(40) }, ago(40));
  return outputs.reduce(
    (state, output) => probeEnded(probeStarted(state, 0), 0, { kind: 'failed', output }, now),
    begun,
  );
}

type Row = [string, Partial<ActivityView>, Partial<ActivitySurroundings>, string];

function doing(change: Partial<ActivityView>, around: Partial<ActivitySurroundings> = {}) {
  const view: ActivityView = {
    ...instanceView({ assigned, hadContainer: false }),
    deed: undefined,
    healthySince: undefined,
    failures: 0,
    trouble: undefined,
    ...change,
  };
  const rest = { cellId: 'a', engineAway: undefined, hasListed: true, pull: undefined, ...around };
  return activityOf(view, rest, now, 0);
}

const progress = { layers: 3, layersDone: 1, bytes: 45_000_000, bytesTotal: 210_000_000 };
const crash = { reason: 'exited with 1', at: ago(5), count: 3 };
const at = (kind: NonNullable<ActivityView['deed']>['kind'], seconds: number) => ({
  deed: { kind, since: ago(seconds) },
});

test.each<Row>([
  ['describes an instance that has not started', {}, {}, 'the host has not started the instance yet'],
  [
    'describes a cell that has not listed its containers yet',
    { looked: false },
    {},
    'the host has not started the instance yet: the host is still listing its containers',
  ],
  [
    'describes an unavailable engine',
    {},
    { engineAway: 'connection refused' },
    'the host has not started the instance yet; the container engine is not responding: connection refused',
  ],
  [
    'describes an image lookup',
    at('image', 7),
    {},
    'the host has been checking for image team/app:2 for 7 s',
  ],
  [
    'times a shared pull from when it began',
    at('image', 7),
    { pull: { since: ago(90), progress } },
    'the host has been pulling image team/app:2 for 1 min (1 of 3 layers, 45 of 210 MB)',
  ],
  [
    'describes a pull without progress details',
    at('image', 7),
    { pull: { since: ago(9), progress: { layers: 0, layersDone: 0, bytes: 0, bytesTotal: 0 } } },
    'the host has been pulling image team/app:2 for 9 s',
  ],
  ['describes a queued instance', at('queued', 4), {}, 'it has been queued behind other containers for 4 s'],
  ['describes container creation', at('creating', 4), {}, 'the host has been creating its container for 4 s'],
  ['describes container startup', at('starting', 4), {}, 'the host has been starting its container for 4 s'],
  [
    'describes a local restart after a crash',
    { ...at('creating', 4), crash },
    {},
    'the host has been creating its container for 4 s, after a crash: exited with 1',
  ],
  [
    'describes a container created by a previous agent',
    { container: container('created') },
    {},
    'the host has been starting its container',
  ],
  [
    'describes a pending health check',
    { container: container('running'), health: health('checks') },
    {},
    'its container has been running for 40 s and has not passed http:8080/health yet; it will be treated as crashed in 20 s',
  ],
  [
    'describes a failing health check',
    { container: container('running'), health: health('checks', 'connection refused', 'status 503') },
    {},
    'its container has been running for 40 s and has not passed http:8080/health yet, failed 2 times, last output: status 503; it will be treated as crashed in 20 s',
  ],
  [
    'describes an instance before health monitoring starts',
    { container: container('running') },
    {},
    'its container has been running for 40 s and has not passed its health checks yet',
  ],
  [
    'describes a running instance',
    {
      container: container('running'),
      health: health('readinessChecks', 'warming up'),
      healthySince: ago(30),
    },
    {},
    'its container has been running for 30 s but has not passed http:8080/health yet, failed once, last output: warming up',
  ],
  [
    'describes a stopping instance',
    { ...at('stopping', 4), container: container('running'), assigned: retired },
    {},
    'the host has been stopping its container for 4 s: scaled down; it will be killed in 6 s',
  ],
  [
    'describes an instance that is draining requests',
    { ...at('finishing', 4), container: container('running'), assigned: retired },
    {},
    'the host has been stopping its container: draining in-flight requests before the stop signal is sent',
  ],
  ...[
    [3, '3 open requests'] as const,
    [undefined, 'an edge host that may have in-flight requests'] as const,
  ].map(
    ([count, what]): Row => [
      `it waits for ${what}`,
      {
        deed: { kind: 'finishing', since: ago(4), requests: { count, waitMs: 60_000 } },
        container: container('running'),
        assigned: retired,
      },
      {},
      `the host has been stopping its container: waiting for ${what}; the stop signal will be sent within 56 s`,
    ],
  ),
  [
    'describes a stop requested during a pull',
    { ...at('image', 4), assigned: retired },
    {},
    'the host has been stopping its container: scaled down',
  ],
  [
    'describes an unclaimed instance',
    { assigned: undefined, container: container('running') },
    {},
    'the host has been stopping its container: the instance is no longer assigned to this host; the host is checking whether to keep the container',
  ],
  [
    'describes a crash that no server has recorded',
    { crash },
    {},
    'it crashed 5 s ago: exited with 1; unless a server restarts it first, the host will restart it in 25 s',
  ],
  [
    'describes an instance that just exited',
    { container: container('exited') },
    {},
    'it crashed 2 s ago: Exited with status 3',
  ],
  [
    'describes a step that keeps failing',
    {
      container: container('created'),
      failures: 4,
      trouble: { reason: 'no space left', againAt: now + 3_000 },
    },
    {},
    'the host has been starting its container; the last step failed 4 times (no space left); retrying in 3 s',
  ],
])('%s', (_name, change, around, text) => {
  const told = doing(change, around);
  expect(instanceActivitySchema.parse(told)).toEqual(told);
  expect(told).toMatchObject({ cellId: 'a', at: now });
  expect(withSpans(activityText(told, now), now)).toBe(text);
});

test("truncates long text to fit the server's schema", () => {
  const long = 'x'.repeat(10_000);
  const told = doing(
    {
      container: container('running'),
      health: health('checks', long),
      failures: 1,
      trouble: { reason: long, againAt: now },
    },
    { engineAway: long },
  );
  expect(instanceActivitySchema.safeParse(told).success).toBe(true);
  expect(JSON.stringify(told).length).toBeLessThan(4_000);
  expect(activityText(told, now)).toContain('retrying now');
});

test("converts times to the server's clock, ignoring small skew", () => {
  const told = doing(at('image', 7));
  const said = activityText(told, now);
  expect(activityText(told, now + 1_900)).toBe(said);
  expect(withSpans(activityText(told, now + 600_000), now + 600_000)).toBe(withSpans(said, now));
});

import { describe, expect, it } from 'vitest';
import { buildActual } from '../../../test/kit/builders.ts';
import { parseReleaseHeader } from '../core/bundle.ts';
import {
  type InstancesSeen,
  instancesOutcome,
  orderUpgrade,
  refuseSkippedRelease,
  type UpgradeHost,
  type UpgradeOptions,
} from './steps.ts';

describe('upgrade order', () => {
  const host = (name: string, version = '1', arch = 'x64'): UpgradeHost => ({ name, version, arch });
  const request: UpgradeOptions = {
    version: '2',
    arches: new Set(['x64']),
    isRollback: false,
    cellsAtOnce: 2,
  };
  const hosts = ['s1', 's2', 's3', 'c1', 'c2', 'c3'].map((name) => host(name));
  const servers = ['s1', 's2', 's3'];

  describe('orderUpgrade', () => {
    it('upgrades cells in batches, then servers one at a time, with the leader last', () => {
      const order = orderUpgrade(hosts, servers, 's1', request);
      expect(order.steps).toEqual([['c1', 'c2'], ['c3'], ['s2'], ['s3'], ['s1']]);
    });

    it('never upgrades two servers together, regardless of batch size', () => {
      const { steps } = orderUpgrade(hosts, servers, undefined, { ...request, cellsAtOnce: 100 });
      for (const step of steps) expect(step.filter((name) => servers.includes(name)).length).toBeLessThan(2);
      expect(steps.flat().sort()).toEqual(hosts.map(({ name }) => name).sort());
    });

    it('resumes by skipping hosts that already have the version', () => {
      const half = [host('c1', '2'), host('c2'), host('s1', '2')];
      const order = orderUpgrade(half, ['s1'], 's1', request);
      expect(order).toMatchObject({ steps: [['c2']], done: ['c1', 's1'] });
    });

    it('includes up-to-date hosts in an etcd upgrade', () => {
      const all = [host('c1', '2'), host('s1', '2')];
      expect(orderUpgrade(all, ['s1'], 's1', { ...request, isForAll: true }).steps).toEqual([['c1'], ['s1']]);
    });

    it('rolls back only hosts running the given version', () => {
      const half = [host('c1', '2'), host('c2'), host('s1', '2', 'arm64')];
      const order = orderUpgrade(half, ['s1'], 's1', { ...request, isRollback: true });
      expect(order.steps).toEqual([['c1'], ['s1']]);
    });

    it('lists hosts that cannot be upgraded', () => {
      const order = orderUpgrade([host('c1', '1', 'arm64')], ['s9'], 's9', request);
      expect(order).toMatchObject({ steps: [], foreign: [{ name: 'c1' }], unreachable: ['s9'] });
    });
  });

  describe('parseReleaseHeader', () => {
    const good = '#!/bin/sh\n#skep-release 1\n#version 0.2.0\n#release 0.2.0-abc\n#arch x64\n#node 24\n';

    it('reads the version, release and architecture', () => {
      expect(parseReleaseHeader(good)).toEqual({ version: '0.2.0', release: '0.2.0-abc', arch: 'x64' });
    });

    it('returns undefined for other files, unknown formats and invalid names', () => {
      expect(parseReleaseHeader('#!/bin/sh\necho\n')).toBeUndefined();
      expect(parseReleaseHeader(good.replace('release 1', 'release 2'))).toBeUndefined();
      expect(parseReleaseHeader(good.replace('0.2.0\n', '../../x\n'))).toBeUndefined();
    });
  });
});

describe('the outcome for instances after an upgrade', () => {
  type Change = Parameters<typeof buildActual>[0];
  const running = (change: Change = {}) =>
    buildActual({ state: 'RUNNING', cellId: 'a', instanceGuid: 'first', containerId: 'c1', ...change });
  const one = new Map([['web', 1]]);
  const fate = (after: InstancesSeen['after'], more: Partial<InstancesSeen> = {}) =>
    instancesOutcome({
      before: [running()],
      after,
      generationsBefore: one,
      generationsAfter: one,
      isDrained: false,
      ...more,
    });
  const left = { ranOn: 0, restarted: [], undecided: undefined };

  describe('an instance running before the upgrade', () => {
    it('kept running if it is still in the same container', () => {
      expect(fate([running()])).toEqual({ ...left, ranOn: 1 });
    });

    it.each([
      ['in another container', running({ containerId: 'c2' }), 'web/0 (its container was replaced)'],
      [
        'restarted locally while no server was reachable',
        running({ containerId: 'c2', crashReason: 'Exited with status 1' }),
        'web/0 (Exited with status 1)',
      ],
      [
        'crashed and running again',
        running({
          instanceGuid: 'second',
          containerId: 'c2',
          crashCount: 1,
          crashReason: 'container vanished',
        }),
        'web/0 (container vanished)',
      ],
      ['crashed', buildActual({ state: 'CRASHED', crashCount: 3, crashReason: 'gone' }), 'web/0 (gone)'],
      [
        'replaced',
        running({ instanceGuid: 'second', cellId: 'b' }),
        'web/0 (replaced by an instance on b: the host may have been unresponsive long enough to be marked as lost)',
      ],
      [
        'unschedulable',
        buildActual(),
        'web/0 (not scheduled yet: the host may have been unresponsive long enough to be marked as lost)',
      ],
    ])('is reported as restarted: %s', (_what, after, said) => {
      expect(fate([after])).toEqual({ ...left, restarted: [said] });
    });

    it('is undecided while suspect or starting', () => {
      const suspect = running({ presence: 'SUSPECT' });
      const replacement = buildActual({ state: 'CLAIMED', cellId: 'b' });
      expect(fate([suspect, replacement]).undecided).toBe('web/0 (suspect: its host was down)');
      expect(fate([running({ state: 'CLAIMED' })]).undecided).toBe('web/0 (claimed)');
    });

    it('is ignored if it was stopped, updated, removed or drained', () => {
      const elsewhere = [running({ instanceGuid: 'second', cellId: 'b' })];
      expect(fate([])).toEqual(left);
      expect(fate([running({ retire: { reason: 'scaled down', since: 0 } })])).toEqual(left);
      expect(fate([running({ presence: 'EVACUATING' }), ...elsewhere])).toEqual(left);
      expect(fate(elsewhere, { generationsAfter: new Map([['web', 2]]) })).toEqual(left);
      expect(fate(elsewhere, { generationsAfter: new Map() })).toEqual(left);
      expect(fate(elsewhere, { isDrained: true })).toEqual(left);
    });
  });
});

it('refuses to skip a release, and names the oldest member', () => {
  const members = ['0.5.0', '0.4.0', '0.3.1'].map((version, index) => ({ name: `h${index}`, version }));
  expect(() => refuseSkippedRelease(members, '0.6.0')).toThrow('h2 runs Skep 0.3.1');
  expect(() => refuseSkippedRelease(members.slice(0, 1), '0.6.0')).not.toThrow();
});

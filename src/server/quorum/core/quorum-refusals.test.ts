import { describe, expect, it } from 'vitest';
import { lastChangeLine, quorumLine } from '../../../wording/status/status-text.ts';
import { refuseAdding, refuseCuttingOff, refuseRemoving, refuseWhileChanging } from './quorum-refusals.ts';

const voters = (...answers: boolean[]) =>
  answers.map((isReachable, at) => ({ server: `h${at + 1}`, isReachable }));
const removal = { server: 'h1', isLearner: false, force: false, isCovered: false };

it('does not cut a server off from the mesh if its vote is needed to remove it', () => {
  for (const there of [voters(true, true), voters(true, true, true, false)])
    expect(() => refuseCuttingOff('h1', there)).toThrow('would lose quorum');
  for (const there of [voters(true, true, true), voters(false, true, true)])
    expect(() => refuseCuttingOff('h1', there)).not.toThrow();
});

describe('removing', () => {
  it.each([
    [
      'one of three',
      voters(true, true, true),
      /from 3 servers to 2 would reduce the number of tolerated failures from 1 to 0/,
    ],
    ['the only one', voters(true), /only server/],
    [
      'a healthy one while another is unresponsive',
      voters(true, true, false),
      /^\S+ is unresponsive or disconnected\. .* 1 of 2 servers would be healthy, but quorum requires 2/,
    ],
    [
      'one of only two that respond',
      voters(true, false),
      /0 of 1 servers would be healthy, but quorum requires 1/,
    ],
  ])('rejects removing a server: %s', (_what, there, message) => {
    expect(() => refuseRemoving({ ...removal, voters: there })).toThrow(message);
  });

  it.each([
    ['a dead server out of three', voters(false, true, true), {}],
    ['one of four', voters(true, true, true, true), {}],
    ['one of three with force', voters(true, true, true), { force: true }],
    ['one of three if a replacement host is available', voters(true, true, true), { isCovered: true }],
    ['a learner', voters(true, true, true), { isLearner: true }],
    ['one of two', voters(true, true), {}],
  ])('allows removing %s', (_what, there, more) => {
    expect(() => refuseRemoving({ ...removal, voters: there, ...more })).not.toThrow();
  });

  it('rejects a removal that would lose quorum, even with force', () => {
    const given = { ...removal, voters: voters(true, true, false), force: true, isCovered: true };
    expect(() => refuseRemoving(given)).toThrow(/quorum requires 2/);
  });
});

describe('adding', () => {
  const able = { isServer: false, serving: { can: true } };

  it.each([
    ['an existing server', { ...able, isServer: true }, 3, /already a server/],
    ['a host that is down', undefined, 3, /host h9 is not connected/],
    ['an ineligible host', { isServer: false, serving: { can: false, reason: 'no etcd' } }, 3, /no etcd/],
    ['a host with an older agent', { isServer: false, serving: undefined }, 3, /too old/],
    ['an eighth server', able, 7, /already has the maximum of 7 servers/],
  ])('rejects adding a server: %s', (_what, candidate, count, message) => {
    expect(() => refuseAdding('h9', candidate, count)).toThrow(message);
  });

  it('accepts an eligible host', () => expect(() => refuseAdding('h9', able, 3)).not.toThrow());
});

const change = { kind: 'add', server: 'h4', at: 0, by: 'automatic', reason: 'server 3 of 3' } as const;

it('changes one server at a time', () => {
  expect(() => refuseWhileChanging(change)).toThrow('server h4 is being added (automatic)');
  expect(() => refuseWhileChanging(undefined)).not.toThrow();
});

it('describes the current, next and last server change', () => {
  const next = { text: 'h4 replaces h2', at: 400_000 };
  expect(quorumLine({ next }, 40_000)).toBe('h4 replaces h2 in 6 min');
  expect(quorumLine({ next }, 400_001)).toBe('h4 replaces h2 now');
  expect(quorumLine({ next: { text: 'waits' } }, 0)).toBe('waits');
  expect(quorumLine({ change, next: { text: 'it starts' } }, 2_000)).toBe(
    'h4 is being promoted to server (server 3 of 3; automatic, for 2 s): it starts',
  );
  expect(quorumLine({}, 0)).toBeUndefined();
  const last = { ...change, endedAt: 1_000, isDone: false, outcome: 'no etcd' };
  expect(lastChangeLine({ last }, 61_000)).toBe('h4 was not added 1 min ago: no etcd');
  expect(lastChangeLine({ last: { ...last, isDone: true } }, 61_000)).toBe(
    'h4 was added 1 min ago: server 3 of 3',
  );
});

import { expect, test } from 'vitest';
import { buildCell } from '../../../test/kit/builders.ts';
import { testContext } from '../../../test/kit/server-context.ts';
import { memoryBbs } from '../../../test/kit/store/memory/memory-bbs.ts';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';
import { silentLog } from '../../base/log.ts';
import { encode } from '../../store/core/codec.ts';
import { leaderKey, presenceKey, serverKey } from '../../store/core/keys.ts';
import { createReplica } from '../../store/follow-replica.ts';
import type { Member, MemberStatus } from '../../store/members.ts';
import type { ApiContext } from '../context.ts';
import { status } from './status.ts';

const names = ['a', 'b', 'c'];

/** Returns the status with `a` as the recorded leader and member statuses from `ask`. */
async function answerOf(
  ask: ApiContext['memberStatuses'],
  reach?: ApiContext['reach'],
  more: {
    readonly cells?: readonly string[];
    readonly survives?: ApiContext['survives'];
    readonly members?: readonly Member[];
  } = {},
) {
  const clock = virtualClock();
  const stop = new AbortController();
  const bbs = memoryBbs({ clock });
  const puts = names.map((name) => ({
    key: serverKey(name),
    value: encode('server', {
      v: 1,
      server: name,
      apiAddress: '127.0.0.1:7400',
      memberId: name,
      version: '0',
      startedAt: 0,
    }),
  }));
  puts.push({ key: leaderKey, value: encode('leader', { v: 1, server: 'a', since: 0, raftTerm: 2 }) });
  for (const cellId of more.cells ?? []) {
    const cell = buildCell(cellId);
    puts.push({ key: presenceKey(cell.cellId), value: encode('presence', cell) });
  }
  await bbs.commit([{ compare: [], puts }], { signal: stop.signal });
  const replica = createReplica({ bbs, clock, log: silentLog });
  const following = replica.run(stop.signal);
  const context = testContext({
    replica,
    bbs,
    clock,
    memberStatuses: ask,
    ...(reach && { reach }),
    members: more.members && ({ list: async () => more.members } as unknown as ApiContext['members']),
    ...(more.survives && { survives: more.survives }),
    clusterId: 'c',
    server: 'a',
    version: '0',
  });
  const answer = status(context, {}, { actor: '', signal: stop.signal });
  await clock.advance(2_500);
  const { servers, leader, problems, survives } = await answer;
  stop.abort(new Error('over'));
  await following;
  return { healths: servers.map(({ health }) => health), leader: leader?.server, problems, survives };
}

const says = (leaders: Readonly<Record<string, string>>) => async () =>
  new Map(
    Object.entries(leaders).map(([memberId, leaderId]): [string, MemberStatus] => [
      memberId,
      { memberId, leaderId, raftTerm: 2, learner: false, dbSizeBytes: 0, raftIndex: 0 },
    ]),
  );

test("reports no leader when the leader's member has lost quorum", async () => {
  expect(await answerOf(says({ a: '0' }))).toEqual({
    healths: ['follower', 'unknown', 'unknown'],
    leader: undefined,
    problems: [
      expect.stringMatching(/^no leader/),
      expect.stringMatching(/^no quorum: etcd is not responding on b, c \(2 of 3 servers\)/),
      expect.stringMatching(/^no hosts are connected/),
    ],
  });
});

test('one unresponsive server out of three does not lose quorum', async () => {
  const { healths, leader, problems } = await answerOf(says({ a: 'a', c: 'a' }));
  expect({ healths, leader }).toEqual({ healths: ['leader', 'unknown', 'follower'], leader: 'a' });
  expect(problems.join()).toContain('etcd is not responding on b (1 of 3 servers): one more server failure');
});

const member = (server: string, learner = false): Member => ({
  id: server,
  server,
  peerUrls: [],
  clientUrls: [],
  learner,
});

test('a voter whose join failed is counted and named, although it has no record', async () => {
  const members = [...names, 'd'].map((name) => member(name));
  const { healths, problems } = await answerOf(says({ a: 'a', b: 'a', c: 'a' }), undefined, { members });
  expect(healths).toEqual(['leader', 'follower', 'follower', 'unknown']);
  expect(problems[0]).toBe(
    'etcd is not responding on d (1 of 4 servers): one more server failure would cause a loss of quorum. If d is permanently gone: skep server rm d',
  );
});

test('lists an unresponsive learner without counting it against quorum', async () => {
  const members = [...names.map((name) => member(name)), member('d', true)];
  const { healths, problems } = await answerOf(says({ a: 'a', b: 'a', c: 'a' }), undefined, { members });
  expect([healths.at(-1), problems.join()]).toEqual(['learner', expect.not.stringContaining('etcd')]);
});

test('does not count a responsive but partitioned server, even if it is the recorded leader', async () => {
  const all = await says({ a: 'a', b: 'b', c: 'b' })();
  const asked: unknown[] = [];
  const { healths, problems } = await answerOf(async (options) => {
    asked.push(options.checksVotes);
    return new Map([...all].map(([id, one]) => [id, { ...one, keepsUp: id !== 'a' }]));
  });
  expect([healths, asked]).toEqual([['unknown', 'follower', 'follower'], [true]]);
  expect(problems[0]).toContain(
    'a is isolated from the other servers (1 of 3 servers): one more server failure',
  );
});

test('does not suggest recovery when a quorum follows a slow leader', async () => {
  const all = await says({ b: 'a', c: 'a' })();
  const { problems } = await answerOf(
    async () => new Map([...all].map(([id, one]) => [id, { ...one, keepsUp: false }])),
  );
  expect(problems[0]).toMatch(/^the leader a is responding slowly/);
  expect(problems.join()).not.toMatch(/no quorum|recover/);
});

test('reports unknown health rather than lost quorum when the member query times out', async () => {
  const { problems } = await answerOf(() => new Promise<never>(() => undefined));
  expect(problems.join()).toContain('server health is unknown');
  expect(problems.join()).not.toContain('no quorum');
});

test('reports a stopped or hung agent even while its etcd member still votes', async () => {
  const all = says({ a: 'a', b: 'a', c: 'a' });
  const asked = new Set<string>();
  const refused = await answerOf(all, async (address) => {
    asked.add(address);
    return 'connection refused';
  });
  expect([...asked]).toEqual(['127.0.0.1:7400']);
  expect(refused.problems[0]).toEqual(
    expect.stringContaining('the agent on b (connection refused), c (connection refused) is not responding'),
  );
  const hanging = await answerOf(all, () => new Promise<string>(() => undefined));
  expect(hanging.problems[0]).toContain('b (no response within 1 s)');
  expect((await answerOf(all, async () => '')).problems).toEqual([
    'no hosts are connected, so nothing can run',
  ]);
  const silent = await answerOf(says({ a: 'a', b: 'a' }), async () => 'connection refused');
  expect(silent.problems.filter((problem) => problem.includes('the agent on c'))).toEqual([]);
});

test('omits a fault tolerance result computed before the first cell joined', async () => {
  const survives = () => ({
    revision: 1,
    cellCount: 0,
    zoneCount: 0,
    cell: false,
    worstCells: [],
    zone: false,
    worstZones: [],
  });
  const all = says({ a: 'a', b: 'a', c: 'a' });
  expect((await answerOf(all, undefined, { survives })).survives?.cellCount).toBe(0);
  expect((await answerOf(all, undefined, { survives, cells: ['one'] })).survives).toBeUndefined();
});

import { describe, expect, it } from 'vitest';
import { buildHost, buildMember } from '../../../test/kit/store/quorum-builders.ts';
import { defaults } from '../../model/defaults.ts';
import { emptyQuorum, type Quorum, quorumAwaiting, serversRejoinMs } from '../../model/quorum.ts';
import { type MemberView, planQuorum, type QuorumInput } from './quorum.ts';

const minute = 60_000;
const now = 10_000_000;

const silent = (server: string): MemberView => buildMember(server, { isReachable: false });
const settings = { autoServers: true, wantedServers: 3, serverReplaceAfterMs: 10 * minute } as const;
const plan = (given: Partial<QuorumInput>): Quorum =>
  planQuorum({ members: [buildMember('h1')], hosts: [], record: emptyQuorum, settings, now, ...given });

describe('growth', () => {
  const serving = buildHost('h1', { serves: true });

  it('promotes the first eligible host once two are available to reach three servers', () => {
    const { change } = plan({ hosts: [serving, buildHost('h2'), buildHost('h3')] });
    expect(change).toMatchObject({ kind: 'add', server: 'h2', by: 'automatic', reason: 'server 2 of 3' });
  });

  it('promotes none if only one host is available, because two servers tolerate no failure', () => {
    const planned = plan({ hosts: [serving, buildHost('h2')] });
    expect(planned.change).toBeUndefined();
    expect(planned.next).toEqual({ text: '1 of 3 servers: waiting for 2 more hosts that can be a server' });
  });

  it('promotes a host to make the server count odd again', () => {
    const { change } = plan({
      members: [buildMember('h1'), buildMember('h2')],
      hosts: [serving, buildHost('h3')],
    });
    expect(change).toMatchObject({ kind: 'add', server: 'h3' });
  });

  it('waits for the former servers after a restore, and reports the deadline', () => {
    const hosts = [serving, buildHost('h4'), buildHost('h5')];
    const record = quorumAwaiting(['h2', 'h3'], now);
    const until = now + serversRejoinMs;
    const waiting = plan({ hosts, record });
    expect(waiting.change).toBeUndefined();
    expect(waiting.next).toEqual({
      text: 'waiting for h2 and h3 to rejoin; otherwise h4 becomes a server',
      at: until,
    });
    const two = [buildMember('h1'), buildMember('h2')];
    expect(plan({ hosts, record, members: two })).toMatchObject({
      awaited: { servers: ['h3'] },
      next: { text: 'waiting for h3 to rejoin; otherwise h4 becomes a server', at: until },
    });
    const three = plan({ hosts, record, members: [...two, buildMember('h3')] });
    expect([three.awaited, three.change, three.next]).toEqual([undefined, undefined, undefined]);
    const [, ...few] = hosts;
    expect(plan({ hosts: few.slice(1), record }).next).toEqual({
      text: '1 of 3 servers: waiting for h2 and h3 to rejoin',
    });
    expect(plan({ hosts, record, now: until }).change).toMatchObject({ kind: 'add', server: 'h4' });
  });

  it('promotes former servers immediately when they rejoin as cells', () => {
    const hosts = ['h4', 'h5', 'h3', 'h2'].map((name) => buildHost(name));
    const { change } = plan({ hosts: [serving, ...hosts], record: quorumAwaiting(['h2', 'h3'], now) });
    expect(change).toMatchObject({ kind: 'add', server: 'h2' });
  });

  it('stops at the desired server count', () => {
    const three = [buildMember('h1'), buildMember('h2'), buildMember('h3')];
    expect(plan({ members: three, hosts: [buildHost('h4'), buildHost('h5')] }).change).toBeUndefined();
    const five = plan({
      members: three,
      hosts: [buildHost('h4'), buildHost('h5')],
      settings: { ...settings, wantedServers: 5 },
    });
    expect(five.change).toMatchObject({ kind: 'add', server: 'h4' });
    expect(
      plan({ hosts: [buildHost('h2'), buildHost('h3')], settings: { ...settings, wantedServers: 1 } }).change,
    ).toBe(undefined);
  });

  it('reports the promotion time while new hosts are settling', () => {
    const planned = plan({ hosts: [buildHost('h2'), buildHost('h3', { seenSince: now - 1 })] });
    expect(planned.change).toBeUndefined();
    expect(planned.next).toEqual({ text: 'h2 becomes a server', at: now - 1 + defaults.serverSettleMs });
  });

  it.each([
    ['cannot be a server', { canServe: false }],
    ['is already joining as a server', { serves: true }],
    ['is cordoned', { isCordoned: true }],
  ] as const)('skips a host that %s', (_why, more) => {
    expect(plan({ hosts: [buildHost('h2', more), buildHost('h3')] }).change).toBeUndefined();
  });

  it('skips an excluded host until the exclusion expires', () => {
    const passedOver = { h2: { until: now + 1, why: 'it could not be added' } };
    const hosts = [buildHost('h2'), buildHost('h3')];
    expect(plan({ hosts, record: { ...emptyQuorum, passedOver } }).change).toBeUndefined();
    const later = plan({ hosts, record: { ...emptyQuorum, passedOver }, now: now + 2 });
    expect(later).toMatchObject({ change: { server: 'h2' }, passedOver: {} });
  });

  it('spreads servers over zones, then prefers the host that has run the longest', () => {
    const hosts = [
      buildHost('h1', { zone: 'a', serves: true }),
      buildHost('h2', { zone: 'a', registeredAt: 1 }),
      buildHost('h3', { zone: 'b', registeredAt: 3 }),
      buildHost('h4', { zone: 'b', registeredAt: 2 }),
    ];
    expect(plan({ hosts }).change?.server).toBe('h4');
  });

  it('does nothing when autoServers is disabled', () => {
    const off = plan({
      hosts: [buildHost('h2'), buildHost('h3')],
      settings: { ...settings, autoServers: false },
    });
    expect(off).toEqual(emptyQuorum);
  });

  it('waits for any learner to finish joining', () => {
    const members = [buildMember('h1'), buildMember('h2', { isLearner: true })];
    const planned = plan({ members, hosts: [buildHost('h3'), buildHost('h4')] });
    expect(planned.change).toBeUndefined();
    expect(planned.next).toEqual({ text: 'h2 is joining' });
  });

  it('starts no change while another is in progress', () => {
    const change = { kind: 'add', server: 'h2', at: now, by: 'alice', reason: '' } as const;
    const planned = plan({ hosts: [buildHost('h3'), buildHost('h4')], record: { ...emptyQuorum, change } });
    expect(planned).toEqual({ ...emptyQuorum, change });
  });
});

describe('replacement', () => {
  const members = [buildMember('h1'), buildMember('h2'), silent('h3')];

  it('announces the replacement and its time as soon as a server is unresponsive', () => {
    const planned = plan({ members, hosts: [buildHost('h4')] });
    expect(planned).toMatchObject({
      silentSince: { h3: now },
      next: { text: 'h4 replaces h3', at: now + 10 * minute },
    });
    expect(planned.change).toBeUndefined();
  });

  it('removes the server after ten minutes, and not before', () => {
    const record = { ...emptyQuorum, silentSince: { h3: now - 10 * minute + 1 } };
    expect(plan({ members, hosts: [buildHost('h4')], record }).change).toBeUndefined();
    const { change } = plan({ members, hosts: [buildHost('h4')], record, now: now + 1 });
    expect(change).toMatchObject({
      kind: 'remove',
      server: 'h3',
      reason: 'unresponsive for 10 min; h4 replaces it',
    });
  });

  it('restarts the timer if the server responds in between', () => {
    const record = { ...emptyQuorum, silentSince: { h3: now - 9 * minute } };
    const answered = plan({ members: [buildMember('h1'), buildMember('h2'), buildMember('h3')], record });
    expect(answered.silentSince).toEqual({});
    const again = plan({ members, hosts: [buildHost('h4')], record: answered, now: now + 2 * minute });
    expect(again.change).toBeUndefined();
  });

  it('keeps the server if no host can replace it, and reports why', () => {
    const record = { ...emptyQuorum, silentSince: { h3: now - 60 * minute } };
    const planned = plan({ members, record });
    expect(planned.change).toBeUndefined();
    expect(planned.next).toEqual({
      text: 'h3 is unresponsive, and no other host can become a server. Bring h3 back, or add a host to replace it',
    });
  });

  it('removes an unresponsive surplus server without a replacement', () => {
    const record = { ...emptyQuorum, silentSince: { h4: now - 60 * minute } };
    const four = [buildMember('h1'), buildMember('h2'), buildMember('h3'), silent('h4')];
    expect(plan({ members: four, record }).change).toMatchObject({ kind: 'remove', server: 'h4' });
  });

  it('does not treat a learner as lost while its etcd may still be starting', () => {
    const members = [buildMember('h1'), buildMember('h4', { isLearner: true, isReachable: false })];
    const after = (ms: number) =>
      plan({ members, record: { ...emptyQuorum, silentSince: { h4: now - ms } } });
    expect(after(5_000).next).toEqual({ text: 'h4 is joining' });
    expect(after(minute).next).toMatchObject({ at: now + 9 * minute });
  });

  it('removes a learner that never started', () => {
    const learner = buildMember('h4', { isLearner: true, isReachable: false });
    const record = { ...emptyQuorum, silentSince: { h4: now - 10 * minute } };
    const { change } = plan({ members: [buildMember('h1'), learner], record });
    expect(change).toMatchObject({ kind: 'remove', server: 'h4' });
  });

  it('does nothing without quorum', () => {
    const record = { ...emptyQuorum, silentSince: { h2: now - 60 * minute, h3: now - 60 * minute } };
    const planned = plan({
      members: [buildMember('h1'), silent('h2'), silent('h3')],
      hosts: [buildHost('h4')],
      record,
    });
    expect(planned.change).toBeUndefined();
    expect(planned.next).toBeUndefined();
  });

  it('replaces the longest unresponsive server first', () => {
    const five = [buildMember('h1'), buildMember('h2'), buildMember('h3'), silent('h4'), silent('h5')];
    const record = { ...emptyQuorum, silentSince: { h4: now - 11 * minute, h5: now - 12 * minute } };
    const wanted = { ...settings, wantedServers: 5 } as const;
    expect(plan({ members: five, hosts: [buildHost('h6')], record, settings: wanted }).change?.server).toBe(
      'h5',
    );
  });
});

describe('in a mesh', () => {
  /** @param trips round-trip times of the direct paths, such as `{ 'h1 h2': 5 }` */
  const meshOf = (endpoints: string, trips: Record<string, number>): QuorumInput['mesh'] => ({
    hasEndpoint: (host) => endpoints.includes(host),
    directMs: (a, b) => trips[[a, b].sort().join(' ')],
  });
  const hosts = [buildHost('h1', { serves: true }), ...['h2', 'h3', 'h4'].map((name) => buildHost(name))];
  const all = { 'h1 h2': 5, 'h1 h3': 5, 'h1 h4': 5, 'h2 h3': 5, 'h2 h4': 5, 'h3 h4': 5 };

  it.each([
    ['a host with an endpoint, even if it is farther away', meshOf('h1 h4', { ...all, 'h1 h4': 90 }), 'h4'],
    ['the nearest host', meshOf('h1 h2 h3 h4', { ...all, 'h1 h2': 80, 'h1 h3': 45 }), 'h4'],
    ['the usual host if another is only slightly nearer', meshOf('h1', { ...all, 'h1 h3': 1 }), 'h2'],
    [
      'a host with a direct path to another candidate',
      meshOf('h1', { 'h1 h2': 5, 'h1 h3': 5, 'h1 h4': 5, 'h3 h4': 5 }),
      'h3',
    ],
    ['no host if every pair needs a relay', meshOf('h1', { 'h1 h2': 5, 'h1 h3': 5, 'h1 h4': 5 }), undefined],
    ['no host that reaches the server through a relay', meshOf('h1', { 'h1 h2': 5, 'h2 h3': 5 }), undefined],
  ])('promotes %s', (_what, mesh, server) => {
    expect(plan({ hosts, mesh }).change?.server).toBe(server);
  });

  it('replaces a lost server only by a host with a direct path to those that are left', () => {
    const members = [buildMember('h1'), silent('h2'), buildMember('h3')];
    const record = { ...emptyQuorum, silentSince: { h2: now - 11 * minute } };
    const next = (trips: Record<string, number>) =>
      plan({ hosts, members, record, mesh: meshOf('h1', trips) });
    expect(next({ 'h1 h4': 5 }).change).toBeUndefined();
    expect(next({ 'h1 h4': 5, 'h3 h4': 5 }).change).toMatchObject({ kind: 'remove', server: 'h2' });
  });
});

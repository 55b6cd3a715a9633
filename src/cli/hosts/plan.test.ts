/** Runs `skep plan` and the fault tolerance line of `skep status` in-process. */
import { beforeEach, describe, expect, test } from 'vitest';
import { buildActual, buildCell, buildDesired } from '../../../test/kit/builders.ts';
import { cliFixture } from '../../../test/kit/cli/cli-fixture.ts';
import type { Survives } from '../../api/status/plan-shapes.ts';
import { root } from '../../store/core/keys.ts';
import { survivesText } from '../../wording/status/status-text.ts';

const fixture = cliFixture();
const skep = (...args: string[]) => fixture.skep(args);
beforeEach(() =>
  fixture.seed({
    desired: [buildDesired({ guid: 'web', instances: 3, memoryMb: 400 })],
    actual: [running(0, 'host-1'), running(1, 'host-1'), running(2, 'host-2')],
    cells: [
      buildCell('host-1', { zone: 'a' }),
      buildCell('host-2', { zone: 'b' }),
      buildCell('host-3', { zone: 'b' }),
    ],
  }),
);

const running = (index: number, cellId: string) => buildActual({ index, cellId, state: 'RUNNING' });

describe('skep plan', () => {
  test('drain shows where instances would move', async () => {
    const { code, out, err } = await skep('host', 'drain', 'host-1', '--plan');
    expect({ code, err }).toEqual({ code: 0, err: '' });
    expect(out).toBe(
      [
        'draining host-1 would move 2 instances to 2 other hosts: everything fits',
        '',
        'INSTANCE  FROM    TO',
        'web/0     host-1  host-3',
        'web/1     host-1  host-2',
        '',
      ].join('\n'),
    );
  });

  test('scaling beyond capacity exits with 5 and lists what does not fit', async () => {
    const { code, out } = await skep('scale', 'web', '8', '--plan');
    expect(code).toBe(5);
    expect(out).toMatch(
      /^web would go from 3 to 8 instances; 3 would start on 2 hosts; 2 could not be scheduled/,
    );
    expect(out).toMatch(/^NO PLACE FOR +NEAREST +LACKS +WHY\nweb\/6 +host-\d +\d+ MiB memory +insufficient/m);
  });

  test('scaling down shows which instances would stop', async () => {
    const { code, out } = await skep('scale', 'web', '1', '--plan');
    expect(code).toBe(0);
    expect(out).toMatch(/WOULD STOP +ON\nweb\/1 +host-1\nweb\/2 +host-2\n/);
  });

  test('lose accepts cells or a zone', async () => {
    expect((await skep('plan', 'lose', 'host-1', 'host-2')).out).toMatch(
      /^losing host-1, host-2 would move 2 /,
    );
    const zone = await skep('plan', 'lose', 'b', '-o', 'json');
    expect(zone.code).toBe(5);
    expect(JSON.parse(zone.out)).toMatchObject({
      moves: [],
      unplaced: [{ guid: 'web', index: 2 }],
      tasks: 0,
    });
  });

  test('rebalance lists the moves, and supports -o name', async () => {
    const all = await skep('rebalance', '--plan');
    expect(all.out).toMatch(/^\d moves? would reduce the imbalance score from [\d.]+ to [\d.]+\n\nINSTANCE/);
    const one = await skep('rebalance', '--plan', '--max-moves', '1', '-o', 'name');
    expect(one).toEqual({ code: 0, out: 'web/1\n', err: '' });
  });

  test.each([
    [['host', 'drain', 'host-9', '--plan'], 3, /host "host-9" not found/],
    [['plan', 'lose', 'nowhere'], 3, /host or zone "nowhere" not found/],
    [['plan', 'lose', 'a', 'host-2'], 2, /"a" is a zone: specify either a single zone or a list of hosts/],
    [['scale', 'nope', '3', '--plan'], 3, /service "nope" not found/],
    [['scale', 'web', 'many', '--plan'], 2, /many/],
    [['rebalance', '--plan', '--max-moves', '0'], 2, /--max-moves/],
    [['plan', 'frob'], 2, /frob/],
  ])('rejects %j', async (args, status, message) => {
    const { code, err } = await skep(...args);
    expect(err).toMatch(message);
    expect(code).toBe(status);
  });

  test.each(['scale', 'drain', 'lose', 'rebalance'])('%s has help with an example', async (verb) => {
    const { code, out } = await skep('plan', verb, '--help');
    expect(code).toBe(0);
    expect(out).toMatch(/Examples?:\n[\s\S]*\$ skep plan/);
  });
});

describe('skep rebalance', () => {
  const stored = () => fixture.api.replica.state.rebalance?.value;

  test('stores the moves for the brain, unless --plan is given', async () => {
    const planned = await skep('rebalance', '--plan', '-o', 'json');
    expect(planned.code).toBe(0);
    expect(stored()).toBeUndefined();
    const { code, out, err } = await skep('rebalance', '--max-moves', '1');
    expect({ code, err }).toEqual({ code: 0, err: expect.stringMatching(/skep status/) });
    expect(out).toMatch(/^1 move would reduce the imbalance/);
    expect(stored()).toMatchObject({
      asked: 1,
      by: `uid ${process.getuid?.()} (unix socket)`,
      moves: [{ guid: 'web', index: 1, instanceGuid: 'i-web-1-host-1', from: 'host-1', to: 'host-3' }],
    });
    expect((await skep('status')).out).toMatch(
      /^Rebalance {2}1 of 1 move left, requested \d+s ago by uid \d/m,
    );
  });

  test('is rejected while another rebalance is in progress', async () => {
    await skep('rebalance', '--max-moves', '1');
    const { code, err } = await skep('rebalance');
    expect(code).toBe(4);
    expect(err).toMatch(/a rebalance is already in progress: 1 of 1 moves left\n {2}hint: .*skep status/);
  });

  test('--stop cancels and reports the remaining moves, and succeeds if no rebalance is running', async () => {
    await skep('rebalance', '--max-moves', '1');
    const { code, err } = await skep('rebalance', '--cancel');
    expect({ code, err }).toEqual({
      code: 0,
      err: 'Rebalance cancelled with 1 of 1 moves left. The remaining instances stay where they are.\n',
    });
    expect(stored()).toBeUndefined();
    expect(await skep('rebalance', '--cancel')).toMatchObject({
      code: 0,
      err: 'No rebalance is in progress.\n',
    });
    expect(JSON.parse((await skep('rebalance', '--cancel', '-o', 'json')).out)).toMatchObject({ left: 0 });
    expect((await skep('rebalance', '--cancel', '--plan')).code).toBe(2);
    expect((await skep('events')).out).toMatch(/rebalance cancelled with 1 of 1 moves left/);
    await skep('settings', 'autoRebalance=true');
    expect((await skep('rebalance', '--cancel')).err).toMatch(/To disable it: .*autoRebalance=false/);
  });

  test('writes nothing if the cells are balanced', async () => {
    await fixture.api.bbs.deleteRange(`${root}actual/`, `${root}actual/~`, { signal: fixture.api.signal });
    await fixture.api.replica.waitFor(fixture.api.bbs.store.revision, 5_000, fixture.api.signal);
    expect(await skep('rebalance')).toMatchObject({
      code: 0,
      err: '',
      out: expect.stringMatching(/^no move/),
    });
    expect(stored()).toBeUndefined();
  });
});

describe('skep status', () => {
  const survives: Survives = {
    revision: 7,
    cellCount: 3,
    zoneCount: 2,
    cell: true,
    worstCells: [],
    zone: false,
    worstZones: [{ name: 'b', unplaced: 12, reason: 'memory' }],
  };

  test('shows fault tolerance once it has been computed', async () => {
    fixture.api.survives = undefined;
    expect((await skep('status')).out).not.toMatch(/Tolerance/);
    fixture.api.survives = survives;
    expect((await skep('status')).out).toMatch(
      /^Tolerance {2}can lose any one host; single point of failure: zone b, where 12 instances could not be rescheduled \(memory\)$/m,
    );
    expect(JSON.parse((await skep('status', '-o', 'json')).out)).toMatchObject({ survives });
  });

  test.each([
    [['leader'], 'cannot lose s0 (needed for quorum);'],
    [['leader', 'follower'], 'cannot lose s0 or s1 (needed for quorum);'],
    [['leader', 'follower', 'follower'], 'can lose any one host;'],
    [['leader', 'follower', 'unknown'], 'cannot lose s0 or s1 (needed for quorum);'],
  ])('names the servers needed for quorum: %j', (healths, text) => {
    const servers = healths.map((health, at) => ({ server: `s${at}`, health }));
    expect(survivesText(survives, servers)).toContain(text);
  });

  test.each([
    ['a b c', 'unknown: could not check etcd connections from a'],
    ['a b c d e', 'can lose any one host'],
  ])('with the servers %s and one unchecked: %s', (names, text) => {
    const servers = names
      .split(' ')
      .map((server) => ({ server, health: 'follower', arePeersUnchecked: server === 'a' }));
    expect(survivesText(survives, servers)).toContain(text);
  });

  // A failed server still counts as a host until its lease expires.
  test.each([2, 3])('reports no fault tolerance with a server down and %i hosts counted', (cellCount) => {
    const servers = ['leader', 'unknown', 'follower'].map((health, at) => ({ server: `s${at}`, health }));
    expect(survivesText({ ...survives, cellCount, zone: true }, servers)).toBe(
      'cannot lose s0 or s2 (needed for quorum)',
    );
  });

  const loss = { name: 'c1', unplaced: 1, reason: 'disk' };
  test.each<[Partial<Survives>, string]>([
    [{ zone: true, worstZones: [] }, 'can lose any one host or zone'],
    [{ zoneCount: 1, worstZones: [] }, 'can lose any one host; only one zone'],
    [{ cellCount: 1, cell: false, zone: false }, 'none: there is only one host'],
    [{ cellCount: 0, cell: false, zone: false }, 'none: no hosts are connected'],
    [
      { cell: false, worstCells: [loss, { ...loss, name: 'c2' }] },
      'single point of failure: host c1 (and 1 more), where 1 instance could not be rescheduled (disk); single point of failure: zone b, where 12 instances could not be rescheduled (memory)',
    ],
  ])('%j', (change, text) => {
    expect(survivesText({ ...survives, ...change })).toBe(text);
  });
});

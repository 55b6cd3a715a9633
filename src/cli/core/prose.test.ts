import { describe, expect, test } from 'vitest';
import { buildActual } from '../../../test/kit/builders.ts';
import { atText } from '../../api/moments.ts';
import type { PlacementScores } from '../../api/status/placement-scores.ts';
import type { Status } from '../../api/status/status-shapes.ts';
import type { Why } from '../../api/status/why-shapes.ts';
import type { CellId } from '../../model/ids.ts';
import { firstLine } from '../../wording/status/first-line.ts';
import { painter } from './format.ts';
import { scoreLines, statusLines, whyLines } from './prose.ts';

const now = 1_700_000_100_000;
const plain = painter(false);

const server = (name: string, health: Status['servers'][number]['health']): Status['servers'][number] => ({
  v: 1,
  server: name,
  apiAddress: '127.0.0.1:7400',
  memberId: '1',
  version: '0.1.0',
  startedAt: now - 60_000,
  health,
});

const status = (change: Partial<Status>): Status => ({
  clusterId: 'c',
  server: 'a',
  version: '0.1.0',
  now,
  revision: 7,
  stale: '',
  servers: [server('a', 'leader'), server('bravo', 'unknown')],
  cells: { present: 1, engineDown: 0, lost: 0 },
  lrps: { desired: 0, instancesDesired: 0, instancesRunning: 0, unplaced: 0, crashed: 0, suspect: 0 },
  tasks: { pending: 0, running: 0, completed: 0 },
  corrupt: [],
  problems: [],
  problemList: [],
  verdict: firstLine([], []),
  ...change,
});

test('status prints each problem once and aligns the server list', () => {
  const stale = 'the watch ended';
  const text = `may be old: ${stale}`;
  const problemList = [
    { code: 'server.stale', subject: 'a', severity: 'error', short: text, text, hint: '' } as const,
  ];
  const lines = statusLines(status({ stale, problems: [text], problemList }), now, plain);
  expect(lines.filter((line) => line.includes(stale))).toEqual([`PROBLEM  may be old: ${stale}`]);
  expect(lines.slice(-2)).toEqual([
    '  a      leader   127.0.0.1:7400  0.1.0  up 1m',
    '  bravo  unknown  127.0.0.1:7400  0.1.0  -',
  ]);
});

test('status starts with the same headline as the terminal UI', () => {
  const items = [
    { level: 'bad', text: '3 LRPs down' },
    { level: 'bad', text: 'host-e lost', since: now - 130_000 },
    { level: 'warn', text: 'host-b disk 88%' },
  ] as const;
  const lists = { lrps: 'bad', cells: 'bad', tasks: 'ok' } as const;
  const lines = statusLines(status({ verdict: { level: 'bad', items, lists } }), now, plain);
  expect(lines.slice(0, 2)).toEqual(['✗ 3 LRPs down   ✗ host-e lost 2m   ! host-b disk 88%', '']);
});

test('omits the check mark for the impact of losing a host', () => {
  const items = ['all 2 LRPs run', 'losing a would stop db'].map((text) => ({ level: 'ok' as const, text }));
  const lists = { lrps: 'ok', cells: 'ok', tasks: 'ok' } as const;
  const [line] = statusLines(status({ verdict: { level: 'ok', items, lists } }), now, plain);
  expect(line).toBe('✓ all 2 LRPs run   losing a would stop db');
});

test('status shows the progress of each restart and why it stopped', () => {
  const web = { kind: 'restart', name: 'web', done: 2, of: 5, by: 'ann', at: now - 180_000 };
  const problem = 'the replacement of db/0 crashed';
  const db = { ...web, name: 'db', done: 0, of: 1, problem };
  const drain = { ...web, kind: 'drain', name: 'host-a' };
  const lines = statusLines(status({ changes: [web, drain, db] }), now, plain);
  expect(lines.filter((line) => line.includes('requested'))).toEqual([
    'Restart    web: 2 of 5 instances replaced, requested 3m ago by ann',
    `Restart    db: 0 of 1 instance replaced, requested 3m ago by ann; stopped: ${problem}`,
  ]);
});

const event = (message: string, ageMs: number): Why['events'][number] => ({
  v: 1,
  type: 'lrp.desired',
  at: now - ageMs,
  subject: 'web/0',
  message,
});

test("why prints an instance's summary once and its events newest first", () => {
  const actual = buildActual({ state: 'RUNNING', routable: true, cellId: 'a', since: now - 5_000 });
  const summary = 'has run on a for 5 s';
  const events = [event('first', 9_000), event('last', 1_000)];
  const lines = whyLines(
    { subject: 'web/0', summary, head: '', instances: [{ actual, summary }], events },
    now,
    plain,
    0,
  );
  expect(lines).toEqual([
    'web/0  running for 5s',
    `  ${summary}`,
    '',
    'Events, newest first',
    '       1s ago  lrp.desired  web/0: last',
    '       9s ago  lrp.desired  web/0: first',
  ]);
});

test('why measures the stopping time from the start of the stop', () => {
  const retire = { reason: 'replaced', since: now - 6_000 };
  const actual = buildActual({ state: 'RUNNING', cellId: 'a', since: now - 300_000, retire });
  const why = { subject: 'web/0', summary: '', head: '', instances: [{ actual, summary: '' }], events: [] };
  expect(whyLines(why, now, plain, 0)[0]).toBe('web/0  stopping for 6s');
});

test("why prints a service's ready count, then the reason under the affected instance", () => {
  const actual = buildActual({ state: 'CRASHED', since: now - 5_000 });
  const crashed = 'crashed 3 times, last: exited; next try';
  const summary = `${crashed} ${atText(now + 25_000)}`;
  const head = '0 of 1 ready';
  const why = {
    subject: 'web',
    summary: `${head}; web/0 ${summary}`,
    head,
    instances: [{ actual, summary }],
  };
  expect(whyLines({ ...why, events: [] }, now, plain, -60)).toEqual([
    'web',
    '  0 of 1 ready',
    '',
    'web/0  crashed for 5s',
    `  ${crashed} at ${new Date(now + 3_625_000).toISOString().slice(11, 19)}`,
  ]);
});

describe('scoreLines', () => {
  const plain = (_colour: string, text: string): string => text;
  const terms = { fill: 0.1, starting: 0.25, locality: 0, binPack: 0 };
  const standing: PlacementScores = {
    summary: 'no other host can run this instance',
    rules: ['tag gpu'],
    cells: 3,
    candidates: 1,
    ranking: [{ cellId: 'a' as CellId, zone: 'z\u001b[31m', isHere: true, inZone: 0, terms, score: 0.35 }],
  };

  test('prints the summary, requirements and scores, escaping text from the cluster', () => {
    const lines = scoreLines(standing, plain);
    expect(lines.slice(1, 5)).toEqual([
      'Placement',
      '  no other host can run this instance',
      '  Requirements: tag gpu',
      '  1 of 3 hosts eligible, ranked by lowest score:',
    ]);
    expect(lines.at(-1)).toMatch(/a \(here\) +0\.350 .* 0\.250 +0\.100$/);
    expect(lines.join('\n')).not.toContain('\u001b');
  });

  test.each([
    [{ inZone: 1 }, /by spread across zones, then lowest placement score:/],
    [
      { inZone: 1, label: 'r1', inLabel: 0 },
      /by spread across label values, then across zones, then lowest placement score:/,
    ],
  ])('lists the ranking criteria in order of precedence: %j', (change, order) => {
    const ranking = standing.ranking.map((row) => ({ ...row, ...change }));
    expect(scoreLines({ ...standing, ranking }, plain).join('\n')).toMatch(order);
  });

  test('adds label columns when instances are spread by label', () => {
    const [row] = standing.ranking;
    const ranking = row === undefined ? [] : [{ ...row, label: '', inLabel: 2 }];
    expect(scoreLines({ ...standing, ranking }, plain).join('\n')).toMatch(
      /LABEL +IN LABEL[\s\S]*\(none\) +2/,
    );
  });
});

test("why lists each host's shortfall and possible fixes for an unplaced instance", () => {
  const shortfall: Why['shortfall'] = {
    name: 'search/0',
    memoryMb: 14_336,
    diskMb: 0,
    cells: [
      { cellId: 'host-d' as CellId, freeMemoryMb: 12_288, missingMemoryMb: 2_048, also: '' },
      { cellId: 'host-e' as CellId, also: 'search/0 ran here', lostAt: now - 120_000 },
    ],
    more: 0,
    helps: [
      { code: 'back', cellId: 'host-e' as CellId },
      { code: 'ask', cellId: 'host-d' as CellId, memoryMb: 12_288 },
      { code: 'join', memoryMb: 14_336 },
      { code: 'of a later release' },
    ],
  };
  const why: Why = { subject: 'search', summary: '0 of 1 ready', instances: [], shortfall, events: [] };
  expect(whyLines(why, now, plain, 0).slice(3)).toEqual([
    '  CELL    FREE  LACKS',
    '  host-d   12G     2G  -',
    '  host-e     -      -  down for 2m; search/0 ran here',
    '',
    'Possible fixes',
    '  bring host-e back: search/0 runs there again',
    '  request 12G: it starts on host-d: skep update search -m 12288',
    '  add a larger host: it needs 14G free',
  ]);
});

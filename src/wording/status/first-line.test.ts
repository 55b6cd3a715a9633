import { expect, test } from 'vitest';
import { type FoundProblem, listedMax, problem, problemList } from '../../api/status/problem.ts';
import { type ProblemCode, problemKinds, type Severity } from '../../api/status/problem-codes.ts';
import { firstLine } from './first-line.ts';
import { problemGroups } from './problem-groups.ts';

const one = (code: ProblemCode, subject = '', severity?: Severity): FoundProblem =>
  problem(code, {
    subject,
    ...(severity && { severity }),
    short: `${code} ${subject}`.trim(),
    text: '',
    hint: '',
  });
const texts = (...found: FoundProblem[]): string[] =>
  firstLine(problemList(found), ['well']).items.map(({ text }) => text);
const codes = Object.keys(problemKinds) as ProblemCode[];

test('no two problems suppress each other and leave the headline green', () => {
  for (const a of codes)
    for (const b of codes) expect(firstLine([one(a), one(b)], ['well']).level, `${a}, ${b}`).not.toBe('ok');
});

test('coveredBy refers only to existing problem codes', () => {
  const covering = Object.values(problemKinds).flatMap(({ coveredBy = [] }) => coveredBy);
  expect(codes).toEqual(expect.arrayContaining(covering));
});

test('lists quorum loss first, so that truncation cannot hide it', () => {
  const down = [one('lrp.unhealthy', 'a'), one('lrp.unhealthy', 'b')];
  expect(texts(...down, one('leader.none'), one('quorum.lost'))).toEqual(['quorum.lost', '2 services down']);
});

test('orders a missing leader before a lost zone, and that before a corrupt record', () => {
  const found = [one('record.corrupt', 'k'), one('zone.lost', 'b'), one('leader.none')];
  expect(texts(...found)).toEqual(['leader.none', 'zone.lost b', 'record.corrupt k']);
});

test('lists a volume that needs a takeover before the service waiting for it', () => {
  const volumes = [one('volume.home', 'data'), one('volume.home', 'a'), one('volume.backup', 'b')];
  expect(texts(one('lrp.unhealthy', 'db'), ...volumes, one('volume.takeover', 'data'))).toEqual([
    'volume.takeover data',
    'lrp.unhealthy db',
    '2 volumes have problems',
  ]);
});

test('updates that need attention flag the LRP list', () => {
  const found = [one('update.failed', 'a'), one('update.failed', 'b'), one('update.waiting', 'web')];
  expect(texts(...found)).toEqual(['update.waiting web', '2 updates failed']);
  expect(firstLine(found, []).lists).toEqual({ lrps: 'warn', cells: 'ok', tasks: 'ok' });
});

test('deduplicates problems and counts those beyond the list limit', () => {
  const lost = Array.from({ length: listedMax + 20 }, (_, at) => one('cell.lost', `h${at}`));
  expect(problemList([...lost, ...lost])).toHaveLength(listedMax + 1);
  expect(texts(...lost, ...lost)).toEqual([`${listedMax + 20} hosts down`]);
});

test('orders the problem list like the headline', () => {
  const found = [one('disk.usage', 'a'), one('lrp.unhealthy', 'web')];
  expect(problemGroups(found).map(({ title }) => title)).toEqual(texts(...found));
});

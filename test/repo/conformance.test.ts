/** Checks that the Diego conformance table is complete and consistent with the markers in test titles. */
import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import type { Behaviour, Section } from '../../scripts/conformance/behaviour.ts';
import { findMarkers } from '../../scripts/conformance/markers.ts';
import { problemsOf, renderReport, withCounts } from '../../scripts/conformance/report.ts';
import { sections } from '../../scripts/conformance/sections.ts';
import { diegoPage, repositoryMarkers } from '../../scripts/conformance.ts';

const markers = repositoryMarkers();

test('lists all 366 behaviours without contradictions', () => {
  expect(problemsOf(sections, markers)).toEqual([]);
});

test('only the port forwarding and file copy rows may be unimplemented', () => {
  const rows = sections.flatMap(({ behaviours }) => Object.entries(behaviours));
  const missing = rows.flatMap(([number, { notYet, partly }]) => ((notYet ?? partly) ? Number(number) : []));
  expect(missing.filter((number) => number < 230 || number > 233)).toEqual([]);
});

test('the counts in docs/internals/diego.md are up to date (npm run conformance -- --write)', () => {
  const page = readFileSync(diegoPage, 'utf8');
  expect(withCounts(page, sections, markers)).toBe(page);
  const wrong = page.replace(/\d+ are the same/, '1 are the same');
  expect(withCounts(wrong, sections, markers)).not.toBe(wrong);
});

describe('markers', () => {
  const numbers = (text: string) => [...findMarkers([{ path: 'x.test.ts', text }]).tests.keys()];
  const problems = (text: string) => findMarkers([{ path: 'x.test.ts', text }]).problems;

  test.each([
    ["test('[diego 12] a', f);", [12]],
    ["test('[diego 12, 14] a', f);", [12, 14]],
    ['test.each(rows)(`[diego 12-14] %s`, f);', [12, 13, 14]],
    ["['[diego 1] [diego 366] a row', f],", [1, 366]],
    ["test('diego 12', f);", []],
  ])('are parsed from %s', (text, expected) => {
    expect(numbers(text)).toEqual(expected);
    expect(problems(text)).toEqual([]);
  });

  test.each([
    "test('[diego 0] a', f);",
    "test('[diego 367] a', f);",
    "test('[diego 9-3] a', f);",
    "test('[diego x] a', f);",
    'x = [diego 3];',
  ])('are reported when invalid: %s', (text) => {
    expect(numbers(text)).toEqual([]);
    expect(problems(text)).toHaveLength(1);
  });

  test('include the enclosing describe titles', () => {
    const text =
      "describe('a task', () => {\n  describe('that runs', () => {\n  });\n  test('[diego 5] ends', f);\n});";
    expect(findMarkers([{ path: 'x.test.ts', text }]).tests.get(5)).toEqual([
      { path: 'x.test.ts', name: 'a task › ends' },
    ]);
  });
});

describe('the table', () => {
  const whole = (change: Readonly<Record<number, Behaviour | undefined>>): Section[] => {
    const rows = Array.from({ length: 366 }, (_, at) => [at + 1, { does: 'x', differs: 'y' }] as const);
    const behaviours = Object.fromEntries(
      Object.entries({ ...Object.fromEntries(rows), ...change }).filter(([, row]) => row),
    );
    return [{ title: 't', behaviours: behaviours as Record<number, Behaviour> }];
  };
  const marked = findMarkers([{ path: 'x.test.ts', text: "test('[diego 7] it works', f);" }]);
  const faults = (change: Readonly<Record<number, Behaviour | undefined>>) =>
    problemsOf(whole(change), marked);

  test('is accepted when complete', () => expect(faults({ 7: { does: 'x' } })).toEqual([]));
  test.each([
    ['a missing row', { 3: undefined }],
    ['an extra row', { 367: { does: 'x', differs: 'y' } }],
    ['no test and no verdict', { 3: { does: 'x' } }],
    ['a test for a row marked as not implemented', { 7: { does: 'x', notYet: 'y' } }],
    ['a partial implementation without a test', { 3: { does: 'x', partly: 'y' } }],
    ['two verdicts', { 7: { does: 'x', differs: 'y', partly: 'y' } }],
    ['no reason', { 3: { does: 'x', differs: ' ' } }],
    ['an overlong description', { 3: { does: 'x'.repeat(121), differs: 'y' } }],
  ])('is rejected with %s', (_name, change) => expect(faults(change)).toHaveLength(1));

  test('is printed with the status, the reason, the test and the totals', () => {
    const report = renderReport(whole({ 7: { does: 'a', partly: 'b' } }), marked).split('\n');
    const at = report.indexOf('  7  in part  a');
    expect(report.slice(at + 1, at + 3).map((line) => line.trim())).toEqual(['b', 'x.test.ts: it works']);
    expect(report).toContain('1 are not there yet, 1 of them in part');
  });
});

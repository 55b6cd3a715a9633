/** Checks the list of Compose differences against the cases and the manual, and that the comparison can fail. */

import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { allCases, probesOf } from '../parity/cases.ts';
import { commandCases } from '../parity/commands.ts';
import { differences } from '../parity/differences.ts';
import { faultsOf } from '../parity/judge.ts';

const manual = readFileSync(new URL('../../docs/reference/compose.md', import.meta.url), 'utf8');
const probes = [...allCases.flatMap(probesOf), ...commandCases];

test('probe names are unique', () => expect(probes).toEqual([...new Set(probes)]));

test.each(differences)('"$fact" belongs to a probe and is documented in docs/reference/compose.md', (one) => {
  expect(probes).toContain(one.fact.split(',')[0]);
  expect(manual.includes(one.manual), one.manual).toBe(true);
});

const compose = { 'a, finished': 'yes', 'a, user': 'root', 'a, port': 'open' };
const listed = [{ fact: 'a, port', skep: 'closed', finding: 'is closed', manual: '' }];
const faults = (changes: object, said = 'it is\n  closed') =>
  faultsOf(['a'], compose, { facts: { ...compose, 'a, port': 'closed', ...changes }, said }, listed).join();

test('only a listed difference whose finding is printed passes', () => {
  expect(faults({})).toBe('');
  expect(faults({ 'a, user': 'nobody' })).toContain('not listed');
  expect(faults({ 'a, finished': undefined })).toContain('not listed');
  expect(faults({ 'a, port': 'open' })).toContain('is gone');
  expect(faults({ 'a, port': 'slow' })).toContain('The list has "closed"');
  expect(faults({}, '')).toContain('did not say');
  expect(faultsOf(['a'], {}, { facts: {}, said: '' }, [])).toEqual(['a did not finish under Compose']);
});

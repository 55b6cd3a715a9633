import { expect, test } from 'vitest';
import { type Knock, nameProblem } from './acme-text.ts';

const problem = (answers: Record<string, Knock['answer']>) =>
  nameProblem(
    'a.test',
    Object.entries(answers).map(([address, answer]) => ({ address, answer, detail: 'why' })),
    ['10.0.0.1'],
  );

test('a stale AAAA record blocks the order only if another server responds there', () => {
  expect(problem({ '192.0.2.1': 'edge', 'fd00::9': 'other' })).toMatch(
    /AAAA record .* fd00::9.* delete this record/,
  );
  expect(problem({ '192.0.2.1': 'edge', 'fd00::9': 'none' })).toBeUndefined();
});

test('suggests a specific fix for each DNS or reachability problem', () => {
  expect(problem({})).toContain('Add an A record');
  expect(problem({ '10.0.0.1': 'other' })).toContain('skep doctor');
  expect(problem({ '192.0.2.1': 'none' })).toContain('--nat-address 192.0.2.1');
});

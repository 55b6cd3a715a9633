import { expect, test } from 'vitest';
import { problem, problemList } from '../../api/status/problem.ts';
import { problemGroups } from '../../wording/status/problem-groups.ts';
import { groupLines } from './problem-prose.ts';

function linesOf(text: string, fixes: number): string[] {
  const ways = Array.from({ length: fixes }, (_, at) => ({ text: `fix ${at}` }));
  const problems = problemList([
    problem('task.failed', { subject: 'job', short: 'job failed', text, hint: '' }),
  ]);
  return problemGroups(problems).flatMap((group) => groupLines({ ...group, ways }, (_, plain) => plain));
}

test.each([
  [13, '1 more option: skep ui'],
  [14, '2 more options: skep ui'],
])('a list of %i fixes ends with "%s"', (fixes, last) => {
  expect(linesOf('job failed', fixes).at(-1)?.trim()).toBe(last);
});

test('a long traceback keeps its start and its error', () => {
  const [line] = linesOf(`Traceback ${'File app.py '.repeat(45)}KeyError`, 0);
  expect(line).toMatch(/^PROBLEM {2}Traceback .{1,260}KeyError$/);
});

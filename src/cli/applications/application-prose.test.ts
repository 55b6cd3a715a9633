import { expect, test } from 'vitest';
import { stepLines } from './application-prose.ts';

type Step = Parameters<typeof stepLines>[0][number];

test('a service that reloads a file is not shown as unchanged', () => {
  const step = (name: string, action: Step['action']) =>
    ({ kind: 'service', name, action, state: 'done', text: '' }) as Step;
  const lines = stepLines([step('db', 'keep'), step('web', 'keep'), step('api', 'update')], ['web', 'api']);
  expect(lines.map((line) => line.trim().split(/ +/))).toEqual([
    ['db', 'unchanged'],
    ['web', 'reloads'],
    ['api', 'updated'],
  ]);
});

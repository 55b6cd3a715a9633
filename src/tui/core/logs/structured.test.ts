import { expect, test } from 'vitest';
import { expressionOf } from '../../../base/core/expression.ts';
import { plainText } from '../../../base/core/log-text.ts';
import { patternOf } from './log-selection.ts';
import { briefLine } from './structured.ts';

test.each([
  ['{"level":50,"time":1,"msg":"no\\nway","pid":7}', 'ERROR no way pid=7'],
  ['{"message":"up"}', 'up'],
  ['ts=1 level=warn msg="a \\"slow\\" one" err=timeout', 'WARN  a "slow" one: timeout'],
])('formats %s as %s', (line, brief) => expect(plainText(briefLine(line))).toBe(brief));

test.each([
  '{"a":1}',
  '{"msg":{"a":1}}',
  '{"msg":"cut',
  'level=info msg=hello and more words',
  'a=1 b=2',
  '',
])('leaves %j unchanged', (line) => expect(briefLine(line)).toBe(line));

test.each([
  ['level:error', '{"level": "ERROR","msg":"x"}', true],
  ['level:error', '{"level":50,"msg":"x"}', true],
  ['level:error', 'level=error msg=x', true],
  ['level:error', '{"level":"info","msg":"error"}', false],
  ['order=97', '{"msg":"x","order":97}', true],
  ['!order=97', '{"msg":"x","order":97}', false],
  ['order=97', '{"msg":"x","order":1,"ms":97}', false],
  ['db:5432', 'cannot reach db:5432', true],
])('matching %s against %s returns %s, both locally and on hosts', (filter, line, matches) => {
  const pattern = patternOf(filter);
  const { grep = '', invert } = pattern?.search ?? {};
  expect([pattern?.matches(line), expressionOf(grep, undefined).test(line) !== invert]).toEqual([
    matches,
    matches,
  ]);
});

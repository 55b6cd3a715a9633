import { expect, test } from 'vitest';
import { plainText } from '../../../base/core/log-text.ts';
import { briefLine } from './structured.ts';

test.each([
  ['{"level":50,"time":1,"msg":"no\\nway","pid":7}', 'ERROR no way (+1)'],
  ['{"message":"up"}', 'up'],
  ['ts=1 level=warn msg="a \\"slow\\" one" err=timeout', 'WARN  a "slow" one: timeout'],
])('%s reads %s', (line, brief) => expect(plainText(briefLine(line))).toBe(brief));

test.each([
  '{"a":1}',
  '{"msg":{"a":1}}',
  '{"msg":"cut',
  'level=info msg=hello and more words',
  'a=1 b=2',
  '',
])('%j stays as it is', (line) => expect(briefLine(line)).toBe(line));

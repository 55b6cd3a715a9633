import { expect, test } from 'vitest';
import { highestTag } from '../../model/image-series.ts';
import { withoutNewsText } from './watch-text.ts';

test.each([
  ['1.27.1', '1.27.0 1.27.1 1.28.0-rc1', 'up to date'],
  ['latest', '1.0', 'up to date'],
  ['1.27.1', '1.28.0 2.0.0', '2.0.0 is also available'],
  ['1.2.3-alpine3.19', '1.2.4-alpine3.21', '1.2.4-alpine3.21 is also available'],
  ['1.2.3-ubuntu1', '1.2.3-ubuntu2', 'not checked'],
  ['RELEASE.2024-01-05T22-17-24Z', 'RELEASE.2025-04-03T14-56-28Z', 'not checked'],
])('describes tag %s among %s as: %s', (tag, tags, text) => {
  expect(withoutNewsText(`app:${tag}`, highestTag(tag, tags.split(' ')))).toContain(text);
});

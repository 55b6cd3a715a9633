import { expect, test } from 'vitest';
import { socketPair } from '../../test/kit/socket-pair.ts';
import type { StreamOptions } from './urls.ts';
import { openWithArguments } from './urls.ts';

test('short arguments go into the URL', async () => {
  const asked: object[] = [];
  const query: StreamOptions = { kind: 'exec', target: 'web/0', arg: ['date'] };
  await openWithArguments(query, async (one) => {
    asked.push(one);
    return socketPair().left;
  });
  expect(asked).toEqual([query]);
});

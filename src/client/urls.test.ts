import { expect, test } from 'vitest';
import { socketPair } from '../../test/kit/socket-pair.ts';
import { SkepError } from '../base/core/errors.ts';
import type { StreamOptions } from './urls.ts';
import { openWithArguments } from './urls.ts';

const long = ['sh', '-c', '\n'.repeat(5_500)];

test('short arguments go into the URL', async () => {
  const asked: object[] = [];
  const query: StreamOptions = { kind: 'exec', target: 'web/0', arg: ['date'] };
  await openWithArguments(query, async (one) => {
    asked.push(one);
    return socketPair().left;
  });
  expect(asked).toEqual([query]);
});

test('suggests an upgrade or stdin if the server does not support long arguments', async () => {
  const refusal = new SkepError('InvalidRequest', 'argsFollow: is not a field here', { field: 'argsFollow' });
  const opening = openWithArguments({ kind: 'exec', arg: long }, () => Promise.reject(refusal));
  await expect(opening).rejects.toMatchObject({
    code: 'TooLarge',
    hint: expect.stringMatching(/Upgrade it, or .*exec -i/),
  });
});

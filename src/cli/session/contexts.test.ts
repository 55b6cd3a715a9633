import { expect, test } from 'vitest';
import type { ContextFiles } from '../terminal/io.ts';
import { chosenContext, contextVariable } from './contexts.ts';

const contexts = { current: 'runner', read: () => undefined, list: () => [] } as unknown as ContextFiles;

test.each(['', '\n'])(
  "rejects the empty variable %j instead of falling back to the runner's context",
  async (data) => {
    await expect(chosenContext({}, { env: { [contextVariable]: data }, contexts })).rejects.toMatchObject({
      code: 'InvalidConfig',
      message: 'SKEP_CONTEXT_DATA is set, but empty',
    });
  },
);

test('an explicit context takes precedence over an empty variable', async () => {
  const chosen = chosenContext({ context: 'prod' }, { env: { [contextVariable]: '' }, contexts });
  await expect(chosen).rejects.toMatchObject({ message: 'context prod not found' });
});

test('a truncated value gets a hint to provide the full line', async () => {
  const chosen = chosenContext({}, { env: { [contextVariable]: btoa('{"servers":[') }, contexts });
  await expect(chosen).rejects.toMatchObject({ hint: expect.stringContaining('the full line') });
});

/** Tests the order in which servers are tried, and which response wins. */
import { expect, test } from 'vitest';
import { inTurn, type Turn } from './in-turn.ts';

interface Script {
  readonly turn: Turn<string>;
  answer(text: string): void;
  fail(text: string): void;
  fallSilent(): void;
}

const asked: string[] = [];

function script(name: string): Script {
  const result = Promise.withResolvers<string>();
  const silence = Promise.withResolvers<void>();
  const ask = (): Promise<string> => {
    asked.push(name);
    return result.promise;
  };
  return {
    turn: { ask, silence: () => silence.promise },
    answer: result.resolve,
    fail: (text) => result.reject(new Error(text)),
    fallSilent: silence.resolve,
  };
}

function begin(names: string) {
  asked.length = 0;
  const scripts = names.split('').map(script) as [Script, ...Script[]];
  const [first, ...others] = scripts.map(({ turn }) => turn) as [Turn<string>, ...Turn<string>[]];
  const isFinal = (error: unknown): boolean => String(error).includes('final');
  return { scripts, over: inTurn([first, ...others], isFinal) };
}

const turns = async (): Promise<void> => {
  for (let turn = 0; turn < 10; turn++) await Promise.resolve();
};

test('tries the next server only after the previous one fails', async () => {
  const { scripts, over } = begin('abc');
  await turns();
  expect(asked).toEqual(['a']);
  scripts[0].fail('away');
  await turns();
  expect(asked).toEqual(['a', 'b']);
  scripts[1]?.answer('from b');
  await expect(over).resolves.toBe('from b');
  expect(asked).toEqual(['a', 'b']);
});

test("accepts a slow server's response while trying the next", async () => {
  const { scripts, over } = begin('ab');
  scripts[0].fallSilent();
  await turns();
  expect(asked).toEqual(['a', 'b']);
  scripts[0].answer('from a');
  await expect(over).resolves.toBe('from a');
});

test('rejects on a final error even while another request is pending', async () => {
  const { scripts, over } = begin('abc');
  scripts[0].fallSilent();
  await turns();
  scripts[1]?.fail('final');
  await expect(over).rejects.toThrow('final');
  expect(asked).toEqual(['a', 'b']);
});

test('rejects with the last error when all servers fail', async () => {
  const { scripts, over } = begin('ab');
  scripts[0].fail('a is away');
  await turns();
  scripts[1]?.fail('b is away');
  await expect(over).rejects.toThrow('b is away');
});

test('does not wait for an unresponsive server once the others have failed', async () => {
  const { scripts, over } = begin('abc');
  scripts[0].fallSilent();
  await turns();
  scripts[1]?.fail('b is away');
  await turns();
  expect(asked).toEqual(['a', 'b', 'c']);
  scripts[2]?.fail('c is away');
  await expect(over).rejects.toThrow('c is away');
});

test('does not wait for an unresponsive last server if an earlier one failed', async () => {
  const { scripts, over } = begin('ab');
  scripts[0].fail('a is away');
  await turns();
  scripts[1]?.fallSilent();
  await expect(over).rejects.toThrow('a is away');
});

test('keeps waiting for the only server, even if it is unresponsive', async () => {
  const { scripts, over } = begin('a');
  scripts[0].fallSilent();
  await turns();
  scripts[0].answer('late');
  await expect(over).resolves.toBe('late');
});

test('cancels the silence timer when the response arrives', async () => {
  const ends: boolean[] = [];
  const first: Turn<string> = {
    ask: async () => 'at once',
    silence: (signal) =>
      new Promise((resolve) => {
        signal.addEventListener('abort', () => {
          ends.push(true);
          resolve();
        });
      }),
  };
  await expect(inTurn([first, first], () => false)).resolves.toBe('at once');
  expect(ends).toEqual([true]);
});

import { expect, test } from 'vitest';
import { captureConsole } from './capture-console.ts';

test('console output goes to the listener until the UI closes', async () => {
  const original = console;
  const stop = new AbortController();
  const text = new Promise((resolve) => captureConsole(resolve, stop.signal));

  globalThis.console.warn('queue exceeded its deadline by %dms', 21);
  stop.abort();
  expect(await text).toBe('queue exceeded its deadline by 21ms');
  expect(console).toBe(original);
});

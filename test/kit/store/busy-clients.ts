/** Keeps calls in flight while a test disrupts etcd. */
import { expect } from 'vitest';
import { errorBodyOf } from '../../../src/base/core/errors.ts';
import { eventually } from '../wait.ts';

const clients = 16;
const rounds = 6;

/**
 * Runs `disrupt` several times while clients repeat `call`. Returns every error except `Unavailable`, which callers
 * retry.
 */
export async function permanentErrorsDuring(
  disrupt: () => Promise<void>,
  call: () => Promise<unknown>,
): Promise<string[]> {
  const errors = new Set<string>();
  const finished = new AbortController();
  const working = new Set<number>();

  const loops = Array.from({ length: clients }, async (_, client) => {
    while (!finished.signal.aborted) {
      try {
        await call();
        working.add(client);
      } catch (error) {
        const { code, message } = errorBodyOf(error);
        if (code !== 'Unavailable') errors.add(`${code}: ${message}`);
      }
    }
  });

  try {
    for (let round = 0; round < rounds; round++) {
      working.clear();
      await eventually('every client is working', () => expect(working.size).toBe(clients));
      await disrupt();
    }
  } finally {
    finished.abort();
    await Promise.all(loops);
  }
  return [...errors];
}

/** Captures a promise's rejection for tests to inspect. */
import { SkepError } from '../../src/base/core/errors.ts';

/** Throws if the promise resolves, or rejects with anything but a `SkepError`. */
export async function refusal(promise: Promise<unknown>): Promise<SkepError> {
  try {
    await promise;
  } catch (error) {
    if (error instanceof SkepError) return error;
    throw error;
  }
  throw new Error('it was accepted');
}

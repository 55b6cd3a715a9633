/** The error for a container that writes to another directory than the one that Skep would copy. */
import { SkepError } from '../../base/core/errors.ts';

const consequence = 'so a copy would miss its writes';

export const strayWritesError = (service: string, actual: string, expected: string): SkepError =>
  new SkepError(
    'InvalidStateTransition',
    `${service} writes to ${actual} instead of ${expected}, ${consequence}`,
    {
      hint: `move the directory that has the current data to ${expected}. Do not restart ${service} until then`,
    },
  );

/** Goes by the text, because 0.5.0 servers would reject a new error code. */
export const isStrayWrites = (error: unknown): boolean =>
  error instanceof SkepError && error.message.includes(consequence);

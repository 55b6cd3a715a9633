/** Turns busybox mkdir and tar errors into one sentence with a suggested fix. */
import { StepError } from './step-error.ts';

/** @param stranger the user of the step, if it could not write to the directory before */
export function withRemedy(error: unknown, to: string, stranger: string | undefined): unknown {
  if (!(error instanceof StepError)) return error;
  if (error.message.includes('Read-only file system'))
    return new StepError(`${to} is read-only: mount a tmpfs or a volume there, such as --tmpfs ${to}:exec`);
  if (stranger !== undefined && error.message.includes('Permission denied'))
    return new StepError(
      `user ${stranger} cannot write to ${to}: unpack into a new directory outside any mount, or run the step as another user`,
    );
  return error;
}

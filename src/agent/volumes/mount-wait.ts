/** The error that makes a container wait for its mounts. */
import { SkepError } from '../../base/core/errors.ts';

/** The container cannot have its mounts now. That is not its fault, so it waits. */
export class MountWait extends SkepError {
  constructor(reason: string) {
    super('Unavailable', reason);
  }
}

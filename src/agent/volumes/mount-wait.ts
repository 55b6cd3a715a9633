/** The error that makes a container wait for its mounts. */
import { SkepError } from '../../base/core/errors.ts';

/** The mounts are not available yet. The container is not at fault, so it waits. */
export class MountWait extends SkepError {
  constructor(reason: string) {
    super('Unavailable', reason);
  }
}

/** Proves our identity to the server on the local socket, by creating a file that only this user can create. */
import { closeSync, constants, openSync, writeSync } from 'node:fs';
import { messageOf, SkepError } from '../core/errors.ts';

/** Throws `Unauthenticated` when it cannot create the file, because this user is not in the socket's group. */
export function proveUser(file: string, text: string): void {
  try {
    const flags = constants.O_WRONLY | constants.O_CREAT | constants.O_EXCL | constants.O_NOFOLLOW;
    const descriptor = openSync(file, flags, 0o600);
    try {
      writeSync(descriptor, text);
    } finally {
      closeSync(descriptor);
    }
  } catch (error) {
    throw new SkepError('Unauthenticated', `cannot authenticate the local user: ${messageOf(error)}`, {
      hint: 'run the command with sudo, or join the skep group and log in again',
      cause: error,
    });
  }
}

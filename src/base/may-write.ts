import { accessSync, constants } from 'node:fs';

/** False for a path that is missing, too. */
export function mayWrite(path: string): boolean {
  try {
    accessSync(path, constants.W_OK);
    return true;
  } catch {
    return false;
  }
}

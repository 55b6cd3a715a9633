import { accessSync, constants } from 'node:fs';

/** Whether the path is writable. Returns false if it does not exist. */
export function mayWrite(path: string): boolean {
  try {
    accessSync(path, constants.W_OK);
    return true;
  } catch {
    return false;
  }
}

/** Reads the file that a flag names. */

import { messageOf, SkepError } from '../../base/core/errors.ts';
import { readText } from '../../base/read-text.ts';
import type { Cli } from './cli.ts';

export function readFile(io: Cli['io'], path: string, flag: string): string {
  try {
    return readText(path, io.readBytes);
  } catch (cause) {
    const hint = cause instanceof SkepError ? cause.hint : undefined;
    throw new SkepError('InvalidRequest', `${flag}: ${messageOf(cause)}`, {
      field: flag,
      hint,
      cause,
    });
  }
}

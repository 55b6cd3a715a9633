/** Warns that routes deny all requests once their forward auth service stops. */

import { lostLoginTexts } from '../../wording/routes/route-text.ts';
import type { Cli } from '../session/cli.ts';
import { warnAll } from './outcome.ts';

/**
 * Best effort: server errors do not fail the command.
 * @param guids the LRPs being stopped or removed
 */
export async function tellLostLogins(cli: Cli, guids: readonly string[]): Promise<void> {
  const { rows } = await cli.client.call('listRoutes', { query: {} }, cli).catch(() => ({ rows: [] }));
  warnAll(cli, lostLoginTexts(rows, guids));
}

/** Lets the original containers of a migrated application mount their Docker volumes again. */

import { messageOf } from '../../base/core/errors.ts';
import { unlessNotFound } from '../names/find-application.ts';
import type { Cli } from '../session/cli.ts';

const deadlineMs = 120_000;

/** A 0.5.0 server has no such endpoint, and has not renamed any data either. */
const release = (cli: Cli, name: string, isRollback: boolean) =>
  unlessNotFound(
    cli.client.call('releaseVolumes', { params: { name }, body: { isRollback } }, { ...cli, deadlineMs }),
  );

/** Records that Compose has the current data again. Call it before the original containers restart. */
export async function returnToCompose(cli: Cli, name: string): Promise<void> {
  await release(cli, name, true);
}

/** A migration that did not go through the agent is reversed with `skep down` and Docker's own commands. */
export async function releaseAfterDown(cli: Cli, name: string): Promise<void> {
  await release(cli, name, false).catch((error: unknown) => {
    cli.signal.throwIfAborted();
    cli.warn(`Warning: Docker cannot mount the adopted volumes of ${name} yet: ${messageOf(error)}`);
  });
}

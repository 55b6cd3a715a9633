/** Waits until a server has been added or removed. */

import { messageOf, SkepError } from '../../base/core/errors.ts';
import { defaults } from '../../model/defaults.ts';
import type { QuorumChange } from '../../model/quorum.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { follow, whenChanged } from '../progress/follow.ts';
import { type Cli, isMachineOutput, printData } from '../session/cli.ts';
import { deadAfterMs, dueRestarts, silentBefore } from './restarts.ts';

const lookEveryMs = 500;
/** How long to wait for the change. Exceeds the leader's own timeout. */
const patienceMs = defaults.serverChangeDeadlineMs + 60_000;

type Result = QuorumChange & { readonly isDone: boolean; readonly outcome: string };

interface Progress {
  readonly isOver?: boolean;
  /** What the change waits for. */
  readonly why?: string | undefined;
  /** The connection error from a server that removed itself. */
  readonly silence?: string;
}

/** Returns the exit status. A server that removes itself stops responding, which is reported but is not a failure. */
export async function followChange(cli: Cli, change: QuorumChange): Promise<number> {
  const { client, signal } = cli;
  const { kind, server, at } = change;
  cli.note(
    `${kind === 'add' ? 'Adding' : 'Removing'} ${server}. You can also track progress with 'skep server ls'.`,
  );
  // Remember the result, since the next change may overwrite it before the restarts finish.
  let result: Result | undefined;
  const ask = async (): Promise<Progress> => {
    try {
      const servers = await client.call('listServers', {}, { signal });
      const { last, next, change: current } = servers.quorum;
      if (last?.at === at && last.server === server) result = last;
      if (result === undefined) return { why: current?.at === at ? next?.text : undefined };

      const isRemoved = kind === 'remove' && result.isDone;
      const [restart] = isRemoved ? dueRestarts(servers, silentBefore(servers.rows, at - deadAfterMs)) : [];
      return restart === undefined ? { isOver: true } : { why: restart };
    } catch (error) {
      const isAway = error instanceof SkepError && error.code === 'Unavailable';
      if (kind === 'remove' && isAway && !(await answers(cli))) return { silence: messageOf(error) };
      throw error;
    }
  };
  const { silence = '' } = await follow(cli, {
    what: 'the server membership change',
    howToWatch: 'skep server ls',
    timeoutMs: patienceMs,
    // The change itself may cause a temporary loss of quorum.
    patienceMs,
    everyMs: lookEveryMs,
    ask,
    isDone: (now) => now.isOver === true || now.silence !== undefined,
    news: whenChanged(({ why }) => (why === undefined ? '' : `${server}: ${why}`)),
  });
  if (result !== undefined) return await ended(cli, result);
  cli.warn(`This server stopped responding (${silence}).`);
  cli.warn('To check the result on another server: skep --server HOST:7400 server ls');
  return exitCodes.done;
}

async function answers({ client, signal }: Cli): Promise<boolean> {
  try {
    await client.call('version', {}, { signal });
    return true;
  } catch {
    // Treat any error as no response.
    signal.throwIfAborted();
    return false;
  }
}

async function ended(cli: Cli, last: Result): Promise<number> {
  if (isMachineOutput(cli)) await printData(cli, last);
  const { kind, server, isDone, outcome } = last;
  if (!isDone) {
    const what = kind === 'add' ? 'was not promoted to server' : 'is still a server';
    throw new SkepError('ResourceConflict', `${server} ${what}: ${outcome}`, {
      hint: "for details, run 'skep events' and 'skep server ls'",
    });
  }
  cli.note(kind === 'add' ? `${server} is now a server.` : `${server} is no longer a server.`);
  return exitCodes.done;
}

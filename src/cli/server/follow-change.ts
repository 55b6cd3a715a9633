/** Waits until a server has been added or removed. */

import { messageOf, SkepError } from '../../base/core/errors.ts';
import { defaults } from '../../model/defaults.ts';
import type { QuorumChange } from '../../model/quorum.ts';
import { type Cli, isData, printData } from '../cli.ts';
import { escapeText } from '../core/escape.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { follow, whenChanged } from '../follow.ts';

const lookEveryMs = 500;
/** Longer than the leader's own deadline. */
const patienceMs = defaults.serverChangeDeadlineMs + 60_000;

/** Returns the exit status. A server that removes itself stops answering: that is reported, but is not a failure. */
export async function followChange(cli: Cli, change: QuorumChange): Promise<number> {
  const { client, signal } = cli;
  const { kind, server, at } = change;
  cli.note(`${kind === 'add' ? 'Adding' : 'Removing'} ${escapeText(server)}; skep server ls shows it too.`);
  const ask = async () => {
    try {
      const { last, next, change: current } = (await client.call('listServers', {}, { signal })).quorum;
      const why = current?.at === at ? next?.text : undefined;
      return { end: last?.at === at && last.server === server ? last : undefined, why };
    } catch (error) {
      const isAway = error instanceof SkepError && error.code === 'Unavailable';
      if (kind === 'remove' && isAway && !(await answers(cli))) return { silence: messageOf(error) };
      throw error;
    }
  };
  const { end, silence = '' } = await follow(cli, {
    what: 'the change of servers',
    howToWatch: 'skep server ls',
    timeoutMs: patienceMs,
    // The change itself may take the majority away for a while.
    patienceMs,
    everyMs: lookEveryMs,
    ask,
    isDone: (now) => now.end !== undefined || now.silence !== undefined,
    news: whenChanged(({ why }) => (why === undefined ? '' : escapeText(`${server}: ${why}`))),
  });
  if (end !== undefined) return await ended(cli, end);
  cli.warn(`This server no longer answers (${escapeText(silence)}).`);
  cli.warn('To see the result, ask another server: skep --server HOST:7400 server ls');
  return exitCodes.done;
}

async function answers({ client, signal }: Cli): Promise<boolean> {
  try {
    await client.call('version', {}, { signal });
    return true;
  } catch {
    // Any error means that it does not answer.
    signal.throwIfAborted();
    return false;
  }
}

async function ended(
  cli: Cli,
  last: QuorumChange & { readonly isDone: boolean; readonly outcome: string },
): Promise<number> {
  if (isData(cli)) await printData(cli, last);
  const { kind, server, isDone, outcome } = last;
  if (!isDone) {
    const what = kind === 'add' ? 'was not made a server' : 'is still a server';
    throw new SkepError('ResourceConflict', `${server} ${what}: ${outcome}`, {
      hint: 'skep events; skep server ls',
    });
  }
  cli.note(
    kind === 'add'
      ? `${escapeText(server)} is now a server.`
      : `${escapeText(server)} is no longer a server.`,
  );
  return exitCodes.done;
}

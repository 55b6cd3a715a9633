/**
 * Looks up other resource kinds when a command such as `skep logs h1` finds no LRP. As a fallback, it adds no cost to
 * the common case.
 */

import { partsOfName } from '../../api/names.ts';
import { type SkepError } from '../../base/core/errors.ts';
import { commandFor, takesAnyName } from '../core/by-kind.ts';
import { isUnclearName, namedIfAny } from '../names/named.ts';
import { type Command } from '../parsing/command.ts';
import { commandWords } from '../parsing/usage.ts';
import { runCli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';

/** Delegates to the right command if another kind of object has the name. Otherwise rethrows `error`. */
export async function tryOtherKind(host: CliProcess, command: Command, error: SkepError): Promise<void> {
  const verb = commandWords(command);
  const [typed, ...more]: unknown[] = command.processedArgs.flat();
  const { app, lrp, host: cell } = command.opts();
  if (!isUnclearName(error) || !['name', 'index', 'sidecar'].includes(error.field ?? '')) throw error;
  if (
    !takesAnyName(verb) ||
    typeof typed !== 'string' ||
    more.length > 0 ||
    (app ?? lrp ?? cell) !== undefined
  )
    throw error;
  await runCli(
    host,
    command,
    async (cli) => {
      const named = await namedIfAny(cli, typed);
      const wasTried =
        partsOfName(typed).kind === undefined && (named?.kind === 'lrp' || named?.kind === 'app');
      if (named === undefined || wasTried) throw error;
      return { words: commandFor(verb, named) };
    },
    { moreFormats: ['jsonl'] },
  );
}

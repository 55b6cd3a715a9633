/** `skep logs h1` has found no LRP. This looks what else has the name, so a command about an LRP pays nothing for it. */
import type { Command } from 'commander';
import { partsOfName } from '../../api/names.ts';
import { runCli } from '../cli.ts';
import { commandFor, takesAnyName } from '../core/by-kind.ts';
import type { Host } from '../io.ts';
import { isUnclearName, namedIfAny } from '../named.ts';
import { wordsOf } from '../usage.ts';
import { Instead } from './instead.ts';

/** Throws `Instead` or a better refusal if another thing has the name. */
export async function tryOtherKind(host: Host, command: Command, error: unknown): Promise<void> {
  const verb = wordsOf(command);
  const [typed, ...more]: unknown[] = command.processedArgs.flat();
  const { app, lrp, cell } = command.opts();
  if (!isUnclearName(error) || !['name', 'index', 'sidecar'].includes(error.field ?? '')) return;
  if (
    !takesAnyName(verb) ||
    typeof typed !== 'string' ||
    more.length > 0 ||
    (app ?? lrp ?? cell) !== undefined
  )
    return;
  await runCli(
    host,
    command,
    async (cli) => {
      const named = await namedIfAny(cli, typed);
      const wasTried =
        partsOfName(typed).kind === undefined && (named?.kind === 'lrp' || named?.kind === 'app');
      if (named !== undefined && !wasTried) throw new Instead(commandFor(verb, named));
      return undefined;
    },
    { moreFormats: ['jsonl'] },
  );
}

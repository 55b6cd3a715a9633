/** Describes the `skep` commands to the terminal UI and runs each in its own pseudo-terminal. */

import { silentLog } from '../../base/log.ts';
import type { ShellLanguage } from '../../tui/core/app/shell-language.ts';
import type { RunProgram } from '../../tui/program-link.ts';
import { commandAliases, type Verb } from '../command-list/verbs.ts';
import { parseTime } from '../core/period.ts';
import { type Command } from '../parsing/command.ts';
import { subcommandOf } from '../parsing/usage.ts';
import type { Cli } from '../session/cli.ts';
import type { Io } from '../terminal/io.ts';
import { buildProgram, sortWords } from './program.ts';

/** A command's flags are loaded lazily when the user types its name. */
export function shellLanguage(io: Io, verbs: readonly Verb[]): ShellLanguage {
  const known = new Map<string, readonly string[] | undefined>();
  return {
    verbs: withOtherNames(verbs),
    parseTime,
    flagsOf(words) {
      const name = words.join(' ');
      if (!known.has(name)) {
        known.set(name, undefined);
        readFlags(io, verbs, sortWords(verbs, words).words).then(
          (flags) => known.set(name, flags),
          // If loading fails, skip completion. Running the command reports the error.
          () => undefined,
        );
      }
      return known.get(name);
    },
  };
}

/** All top-level command names, including aliases. */
const withOtherNames = (verbs: readonly Verb[]) => [
  ...verbs,
  ...[...commandAliases(verbs)].map(([name, words]) => ({
    ...(words.endsWith(' ls') ? { reads: true as const } : verbs.find((verb) => verb.name === words)),
    name,
  })),
];

async function readFlags(
  io: Io,
  verbs: readonly Verb[],
  words: readonly string[],
): Promise<readonly string[]> {
  const host = { io, setExit: () => undefined };
  let command: Command | undefined = await buildProgram(host, verbs, words.slice(0, 1));
  for (const word of words) command = command && subcommandOf(command, word);
  return (command?.options ?? []).flatMap((option) =>
    option.hidden ? [] : (option.long ?? option.short ?? []),
  );
}

/** Environment variables that point a child `skep` at the same cluster. */
export function clusterEnv({ flags }: Cli): Readonly<Record<string, string>> {
  const { server, context } = flags;
  if (context === undefined) return server === undefined ? {} : { SKEP_SERVER: server };
  // With a scheme, the certificate of the context is used for every address.
  const address = server === undefined || /^(https?:|unix:|\/)/.test(server) ? server : `https://${server}`;
  return { SKEP_CONTEXT: context, SKEP_SERVER: address ?? '' };
}

/** @param env overrides for the current environment */
export const programs =
  (io: Io, env: Readonly<Record<string, string>> = {}): RunProgram =>
  async (args, { size, signal }) => {
    const { ptyShell } = await import('../../agent/host/pty-shell.ts');
    const own = Object.entries(io.env).filter((pair): pair is [string, string] => pair[1] !== undefined);
    const command = {
      file: process.execPath,
      args: [...process.execArgv, '--', process.argv[1] ?? '', ...args],
      env: { ...Object.fromEntries(own), ...env, TERM: 'xterm-256color' },
      folder: process.cwd(),
    };
    const start = ptyShell({ clock: io.clock, log: silentLog, commandOf: () => command });
    return await start({ session: '', size, signal });
  };

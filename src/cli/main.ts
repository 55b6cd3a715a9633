/**
 * `skep`: loads only the module of the command that was typed, runs it, and turns an error into one line, a hint and
 * an exit status. Only this file knows the process; everything else gets `Io`.
 */

import { existsSync, fstatSync } from 'node:fs';
import { Command, CommanderError } from 'commander';
import { messageOf, SkepError } from '../base/core/errors.ts';
import { didYouMean } from '../base/core/words.ts';
import { writeDurablySync } from '../base/durable.ts';
import { proveUser } from '../base/node/prove-user.ts';
import { systemClock } from '../base/node/system-clock.ts';
import { version } from '../base/node/version.ts';
import { readText } from '../base/read-text.ts';
import type { Dial } from '../base/socket.ts';
import { requestToLookUp } from '../client/request.ts';
import { mayHaveApplication } from './applications/here.ts';
import { isProjectFlag, type ProjectFlags, wayForCommand, withProjectFlag } from './core/compose-words.ts';
import { escapeLines } from './core/escape.ts';
import { exitCodeOf, exitCodes, exitMeanings } from './core/exit-codes.ts';
import { namePlaces } from './core/short-names.ts';
import { plainGlobals, valuedGlobals } from './flags.ts';
import type { Host, Io, OutStream } from './io.ts';
import { verbs } from './run/all-verbs.ts';
import { contextFiles } from './run/context-files.ts';
import { pathOf, usageOf, wrongUse } from './usage.ts';
import { otherNames } from './verbs.ts';

const manual = `
NAME is an LRP or a task, NAME/INDEX one instance of an LRP. To look at something, the
beginning of its name is enough. To change something, type the whole name.
In the directory of a Compose file, the name of a service is enough, and logs, stop,
start, restart and down without a name mean its application.
For more about a command, with examples: skep COMMAND --help

Exit status:
${exitMeanings.map(([code, meaning]) => `  ${code.padEnd(6)}  ${meaning}`).join('\n')}

Environment:
  SKEP_CONTEXT     the context to use, as 'skep ctx ls' lists them
  SKEP_CONTEXT_DATA  a whole context, as 'skep user add NAME --app APP' prints it
  SKEP_SERVER      address of the cluster's API: HOST:PORT or the path of a socket
  SKEP_NO_INPUT    1: never ask anything
  SKEP_REQUEST_ID  the id of this command in events and in the logs of the agents
  NO_COLOR         1: no colours
  FORCE_COLOR      1: colours even without a terminal

Example:
  $ skep run hello nginx:1.27 -n 3 -p 80 --check http:80/
  $ skep ps hello
  $ skep logs -f hello`;

/** Runs one command line, without the program's name. Returns the exit status. */
export async function main(argv: readonly string[], io: Io): Promise<number> {
  let exit = 0;
  try {
    const { words, project } = hoistGlobals(argv);
    const host: Host = {
      io,
      project,
      setExit(code) {
        exit = code;
      },
    };
    const args = withUi(words, io);
    checkVerb(args[0]);
    const program = await buildProgram(host, args[0] === 'help' ? args[1] : args[0]);
    await program.parseAsync(args, { from: 'user' });
    return exit;
  } catch (error) {
    return report(error, io);
  }
}

/** Without a command, skep opens the terminal UI. Without a terminal it prints the help. */
function withUi(args: string[], io: Io): string[] {
  const [first] = args;
  const none = first === undefined || (first.startsWith('-') && !args.some((arg) => ownFlags.includes(arg)));
  return none && io.stdin.isTTY === true && io.stdout.isTTY === true ? ['ui', ...args] : args;
}

/** Flags that work without a command. */
const ownFlags: readonly string[] = ['-h', '--help', '-V', '--version'];

function checkVerb(verb: string | undefined): void {
  const names = [...verbs.map(({ name }) => name), 'help'];
  if (verb === undefined || verb.startsWith('-') || names.includes(verb)) return;
  const hint =
    wayForCommand(verb) ?? `${didYouMean(verb, names) ?? ''} 'skep --help' lists the commands`.trim();
  throw new SkepError('InvalidRequest', `there is no command "${verb}"`, { hint });
}

async function buildProgram(host: Host, wanted: string | undefined): Promise<Command> {
  const { io } = host;
  const program = new Command('skep')
    .description('Turns a set of Linux hosts into one cluster that you run from a terminal.')
    .usage('COMMAND [OPTIONS]')
    .version(io.version, '-V, --version', 'print the version of this program')
    // Otherwise a command would take the options of its subcommands.
    .enablePositionalOptions()
    .addHelpText('after', manual);
  for (const verb of verbs) {
    const command =
      verb.name === wanted ? (await verb.load())(host) : new Command(verb.name).summary(verb.summary);
    program.addCommand(command.helpGroup(verb.group));
  }
  configure(program, io);
  program.hook('preAction', (_program, command) => completeShortNames(host, command));
  program.helpCommand('help [command]', 'show the help of a command').action(() => program.outputHelp());
  return program;
}

async function completeShortNames(host: Host, command: Command): Promise<void> {
  const places = namePlaces[pathOf(command).slice('skep '.length)];
  const flags = command.opts();
  const hasName = command.args.length > 0 || places?.flags?.some((flag) => flags[flag] !== undefined);
  if (places === undefined || !hasName || flags['app'] !== undefined || !mayHaveApplication(host)) return;
  const { completeNames } = await import('./short-names.ts');
  await completeNames(host, command, places);
}

/** No command may end the process, or print without `io`. */
function configure(command: Command, io: Io): void {
  command
    .exitOverride((error) => {
      throw wrongUse(command, error);
    })
    .configureOutput({
      writeOut: (text) => void io.stdout.write(text),
      writeErr: (text) => void io.stderr.write(text),
      getOutHelpWidth: () => io.stdout.columns ?? 100,
      getErrHelpWidth: () => io.stderr.columns ?? 100,
      // `report` prints this error like every other.
      outputError: () => undefined,
    })
    .configureHelp({ commandUsage: usageOf, subcommandTerm: (sub) => sub.name() });
  for (const sub of command.commands) configure(sub, io);
}

/** Flags of every command may stand before the verb, too. This moves them behind it, and takes Compose's out. */
function hoistGlobals(argv: readonly string[]): { words: string[]; project: ProjectFlags | undefined } {
  const leading: string[] = [];
  let project: ProjectFlags | undefined;
  let at = 0;
  for (; at < argv.length; at++) {
    const arg = argv[at] ?? '';
    const [flag = '', value] = arg.split(/=(.*)/s);
    if ((plainGlobals as readonly string[]).includes(arg)) {
      leading.push(arg);
    } else if ((valuedGlobals as readonly string[]).includes(arg)) {
      leading.push(...argv.slice(at, at + 2));
      at += 1;
    } else if (valuedGlobals.some((name) => name.startsWith('--') && arg.startsWith(`${name}=`))) {
      leading.push(arg);
    } else if (isProjectFlag(flag) && (value ?? argv[at + 1]) !== undefined) {
      project = withProjectFlag(project, flag, value ?? argv[++at] ?? '');
    } else {
      break;
    }
  }
  const rest = argv.slice(at).map((arg, place) => (place === 0 ? (otherNames.get(arg) ?? arg) : arg));
  const verbLength = isNested(rest[0], rest[1]) ? 2 : 1;
  return { words: [...rest.slice(0, verbLength), ...leading, ...rest.slice(verbLength)], project };
}

function isNested(verb = '', next = '-'): boolean {
  const commands = verbs.find(({ name }) => name === verb)?.commands;
  // Behind `console` there may be a name instead.
  return commands !== undefined && (verb === 'console' ? commands.includes(next) : !next.startsWith('-'));
}

/** Prints one line that says what went wrong, and one that says what to do. */
function report(error: unknown, io: Io): number {
  if (error instanceof CommanderError) return error.exitCode === 0 ? exitCodes.done : exitCodes.usage;
  if (!(error instanceof SkepError)) {
    io.stderr.write(`skep: ${escapeLines(messageOf(error))}\n`);
    return exitCodes.failed;
  }
  io.stderr.write(`skep: ${escapeLines(error.message)}\n`);
  if (error.hint !== undefined) io.stderr.write(`  hint: ${escapeLines(error.hint)}\n`);
  const id = requestToLookUp(error);
  if (id !== undefined)
    io.stderr.write(
      escapeLines(`  request: ${id}; see skep events --request ${id}, and journalctl -u skep -g ${id}\n`),
    );
  return exitCodeOf(error.code);
}

/** A serial console, `docker exec -t` and some CI systems give a terminal of 0 by 0. */
export function withSize<T extends OutStream>(stream: T): T {
  if (stream.isTTY !== true) return stream;
  return Object.assign(stream, { columns: stream.columns || 80, rows: stream.rows || 24 });
}

function processIo(): Io {
  return {
    stdout: withSize(process.stdout),
    stderr: withSize(process.stderr),
    // Only for commands that read input: opening it takes a moment.
    get stdin() {
      return process.stdin;
    },
    hasPipedInput: () => !fstatSync(0).isCharacterDevice(),
    env: process.env,
    onSignal(name, run) {
      process.on(name, run);
      return () => process.off(name, run);
    },
    exists: existsSync,
    readFile: readText,
    clock: systemClock,
    dial,
    // It protects nothing, and loading `node:crypto` would slow every command down.
    newRequestId: () =>
      Array.from({ length: 16 }, () => Math.floor(Math.random() * 16).toString(16)).join(''),
    version: version(),
    prove: proveUser,
    contexts: contextFiles(process.env),
    async makeRequest(name) {
      const { x509Maker } = await import('../base/node/x509-maker.ts');
      return await x509Maker.request(name);
    },
    writeSecret: (path, text) => writeDurablySync(path, text, { isNew: true }),
    // Loaded here, since few commands need it. Without stty it is as before: most programs say where they write.
    passNewlines() {
      const { spawnSync } = process.getBuiltinModule('node:child_process');
      spawnSync('stty', ['-opost'], { stdio: ['inherit', 'ignore', 'ignore'] });
    },
    openImages: async (from, signal) => (await import('./run/open-images.ts')).openImages(from, signal),
    localEngine: async (signal) => (await import('./run/local-engine.ts')).localEngine(signal),
    offsetMinutes: (at) => new Date(at).getTimezoneOffset(),
  };
}

/** Only commands that stream load `ws`. */
const dial: Dial = async (url, options) => {
  const { wsDial } = await import('../base/node/ws-socket.ts');
  return await wsDial(url, options);
};

/**
 * It is no error when a reader goes away, as `| head` does. But `skep agent` and `skep dev` must live on: Ctrl-C in
 * `skep dev | tee log` ends tee first, and skep must still stop the cluster.
 */
function surviveClosedPipe(verb: string | undefined): void {
  const goesOn = verb === 'dev' || verb === 'agent';
  for (const stream of [process.stdout, process.stderr]) {
    stream.on('error', (error: NodeJS.ErrnoException) => {
      if (!goesOn) process.exit(error.code === 'EPIPE' ? 0 : 1);
    });
  }
}

if (import.meta.main) {
  surviveClosedPipe(process.argv[2]);
  const code = await main(process.argv.slice(2), processIo());
  if (code !== 0) process.exitCode = code;
}

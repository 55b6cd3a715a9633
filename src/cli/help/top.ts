/** The help text for `skep -h` and `skep --help`. */
import { exitMeanings } from '../core/exit-codes.ts';

export const topExamples = [
  '  $ skep host add root@host-1   # set up a host over SSH',
  '  $ skep up                     # deploy the Compose file in this directory',
  '  $ skep status                 # show problems and how to fix them',
  "  $ skep logs -f web            # follow a service's logs",
  '  $ skep                        # open the terminal UI',
];

export const topShort = `Examples:
${topExamples.join('\n')}

Usage: skep VERB NAME
  inspect   ps, show, why, logs, top, history, events
  deploy    up, build, run, update, edit, rollback, down, rm
  connect   shell, exec, cp, forward
  control   scale, restart, stop, start, pause, resume, cancel
  data      backup, restore, move, drill

Usage: skep NOUN ls|show|add|set|rm [NAME]      Short for ls: skep hosts
  workloads app, volume, route, https, secret, file, task, schedule, image
  cluster   host, server, address, alert, sink
  access    user, token, ctx, registry, cert

Help for a command: skep COMMAND -h
All commands: skep --help
`;

export const topManual = `Most resource commands have ls, show, add, set and rm subcommands. The plural is short for
ls, as in 'skep hosts'. Add -w to any list to watch for changes.

NAME can be an application, service, task, schedule, volume, route or host, and NAME/INDEX
selects one instance. If a name is ambiguous, use KIND:NAME, such as app:shop or host:h1.
Read-only commands accept a prefix of a service name, but changes require the full name.

In a Compose project directory, you can use the service names from the file. There, logs,
stop, start, restart and down default to the whole application.

Run 'skep COMMAND -h' for examples, or 'skep COMMAND --help' for full details.
The manual is in /opt/skep/current/docs on each host, and in dist/docs in the npm package.

Exit status:
${exitMeanings.map(([code, meaning]) => `  ${code.padEnd(6)}  ${meaning}`).join('\n')}

Environment:
  SKEP_CONTEXT       context to use, as listed by 'skep ctx ls'
  SKEP_CONTEXT_DATA  inline context for CI, as printed by 'skep user add NAME --app APP'
  SKEP_SERVER        API address, as HOST:PORT or a socket path
  SKEP_NO_INPUT      set to 1 to disable prompts
  SKEP_REQUEST_ID    ID that identifies this command in events and agent logs
  NO_COLOR           set to 1 to disable colour
  FORCE_COLOR        set to 1 to use colour even without a terminal`;
